"""Echoes, gateways, and the kernel's answer to a probe, in network namespaces of the test's own."""

import sys
from contextlib import ExitStack

import pytest
from tests.support.netns import new_world

NETWORK = """
ip netns add peer
ip link add eth0 index 77 address 02:00:00:00:00:01 up type veth \
  peer name eth0 address 02:00:00:00:00:02 netns peer
ip -n peer link set eth0 up
ip address add 192.0.2.1/24 dev eth0
ip address add 2001:db8::1/64 dev eth0 nodad
ip -n peer address add 192.0.2.2/24 dev eth0
ip -n peer address add 2001:db8::2/64 dev eth0 nodad
"""

ECHOES = """
from ipaddress import ip_address
from select import select
from ferrolb.platform.net import Echoes

opened = []
own, other = Echoes(opened.append), Echoes()
for living, dead, unrouted in (
    ("192.0.2.2", "192.0.2.3", "198.51.100.1"), ("2001:db8::2", "2001:db8::3", "2001:db8:1::1")
):
    other.send(ip_address(dead))
    for _ in range(2):
        for text in (*[dead] * 100, unrouted, living):
            own.send(ip_address(text))
        select(opened, [], [], 30)
        print(*own.take_replies(), *other.take_replies())
own.close()
print(*(sock.fileno() for sock in opened))
"""

GATEWAYS = """
import subprocess
from ferrolb.platform.net import default_gateways

for route in (
    "198.51.100.0/24 via 192.0.2.9",
    "default dev eth0",
    "default via fe80::2 dev eth0",
    "default via 192.0.2.2",
):
    subprocess.run(["ip", "route", "replace", *route.split()], check=True)
    print({index: str(ip) for index, ip in default_gateways().items()})
"""

VETO = """
import socket
from ipaddress import ip_address
from types import SimpleNamespace
from ferrolb.protocols.arp_ndp import Announcer, Interface

own, peer, heard = bytes.fromhex("020000000001"), bytes.fromhex("020000000002"), {}
announcer = Announcer(refresh_s=0)
card = Interface(
    index=77, name="eth0", mac=own, link_local=ip_address("fe80::1"), has_arp=True, has_ndp=True
)
announcer.set_interfaces({77: card}, now=0)
announcer.set_listener(
    SimpleNamespace(on_frame=lambda _, ip, mac, is_answer, now: heard.update({ip: is_answer}))
)
with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as sock:
    sock.bind(("eth0", 3))
    sock.settimeout(0.1)
    for ip in map(ip_address, ("192.0.2.2", "2001:db8::2")):
        for _ in range(300):
            sock.send(announcer.probes_through("eth0", ip, peer, is_ordinary=False)[0].frame)
            try:
                while ip not in heard:
                    announcer.on_frame(77, sock.recv(2000), now=0)
                break
            except TimeoutError:
                pass
        print("answer" if heard[ip] else "claim")
"""


@pytest.fixture
def lines_of():
    with ExitStack() as stack:
        try:
            world = stack.enter_context(new_world())
        except AssertionError as error:
            pytest.skip(str(error))
        world.run("sh", "-ec", NETWORK)
        yield lambda program: world.run(sys.executable, "-c", program).splitlines()


def test_only_a_living_host_replies_and_only_to_the_sender(lines_of):
    assert lines_of(ECHOES) == [*["192.0.2.2"] * 2, *["2001:db8::2"] * 2, "-1 -1"]


def test_a_gateway_is_that_of_a_default_route_and_of_ipv4_if_there_are_two(lines_of):
    assert lines_of(GATEWAYS) == ["{}", "{}", "{77: 'fe80::2'}", "{77: '192.0.2.2'}"]


@pytest.mark.rule("C-6")
def test_a_kernel_that_has_an_address_cannot_give_its_speakers_veto(lines_of):
    """In IPVS mode, kube-proxy gives every node the addresses of all Services."""
    assert lines_of(VETO) == ["answer", "answer"]
