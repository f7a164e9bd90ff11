"""The BFD process follows changed devices, and does not outlive a working speaker."""

import socket
import subprocess
import sys

import msgspec
import pytest
from tests.support.netns import new_world

from ferrolb.platform.bfd.messages import Order

NEW_DEVICE = """
import subprocess, time
from ferrolb.model import BfdProfile
from ferrolb.platform.net import BfdPath
from ferrolb.platform.bfd.driver import Driver
from ferrolb.platform.bfd.receiver import Receiver

def drivers(device, addresses):
    paths = (BfdPath(address=one, device=device) for one in addresses)
    return [Driver(path, profile, receiver=receiver, changed=lambda: None) for path in paths]

def cable():
    lines = ["link add node type veth peer router"]
    for name, address in (("node", "fe80::1"), ("router", "fe80::2")):
        lines += [f"link set {name} addrgenmode none", f"link set {name} up"]
        lines += [f"address add {address}/64 dev {name} nodad"]
    for line in lines:
        subprocess.run(["ip", *line.split()], check=True)

profile, receiver = BfdProfile(name="p"), Receiver()
ours = drivers("node", ["fe80::2", "fe80::3"])
cable()
for one in ours:
    one.configure(profile, now=0)
subprocess.run(["ip", "link", "delete", "node"], check=True)
cable()
both = ours + drivers("router", ["fe80::1"])
end_at = time.monotonic() + 30
while not ours[0].report().status.is_up and (now := time.monotonic()) < end_at:
    for one in both:
        one.configure(profile, now=now)
        one.on_deadline(read_until=now, now=now)
    receiver.read(wait_s=0.1)
print(ours[0].report().status.state)
"""


def test_sessions_that_share_a_port_recover_when_their_device_is_created_again():
    """A cable stands for a VRF with two routers, because not every kernel has VRFs."""
    with new_world() as world:
        assert world.run(sys.executable, "-c", NEW_DEVICE) == "Up\n"


DELAYED_READ = """
import socket, sys, time
from ferrolb.platform.net import BfdPath
from ferrolb.platform.bfd.receiver import Receiver
from ferrolb.platform.bfd.sockets import find_route

address, port, wait_s, delay_s = sys.argv[1], int(sys.argv[2]), *map(float, sys.argv[3:])
receiver, arrivals = Receiver(), []
udp = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM)
route = find_route(BfdPath(address=address))
with receiver.listen(route, port, discriminator=1, handler=lambda *got: arrivals.append(got[-1])):
    for _ in range(3):  # the kernel begins to stamp a moment after it was asked to
        udp.sendto(b"packet", (address, port))
        due = time.monotonic() + min(wait_s, delay_s)
        receiver.read(wait_s=wait_s, delay_s=delay_s)
        print(time.monotonic() >= due, arrivals[-1] < due)
"""


@pytest.mark.parametrize("address", ["127.0.0.1", "::1"])
@pytest.mark.parametrize(("port", "wait_s", "is_delayed"), [(3784, 0.2, True), (3785, 999, False)])
def test_only_control_packets_are_read_late_and_count_from_their_arrival(
    address, port, wait_s, is_delayed
):
    with new_world() as world:
        lines = world.run(
            sys.executable, "-c", DELAYED_READ, address, f"{port}", f"{wait_s}", "999"
        )
    assert f"{is_delayed} True" in lines


RESTARTING_DAEMON = """
import socket
from ferrolb.platform.net import BfdPath
from ferrolb.platform.bfd.ports import Ports
from ferrolb.platform.bfd.sockets import find_route

def holding(address):
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.bind((address, 3784))
    return udp

def attempt(number):
    try:
        ports.open(find_route(BfdPath(address="127.0.0.1")), number).close()
        print("taken")
    except OSError as error:
        print("held" if "is in use" in error.strerror else "reserved")

ports = Ports()
with holding("0.0.0.0"):
    attempt(3784)
    attempt(4784)
attempt(3784)
attempt(4784)
with holding("127.0.0.2"):
    attempt(3784)
"""


@pytest.mark.rule("BFD-4")
def test_no_port_is_taken_while_a_daemon_that_held_one_is_away():
    with new_world() as world:
        results = world.run(sys.executable, "-c", RESTARTING_DAEMON).split()
    assert results == ["held", "taken", "reserved", "reserved", "reserved"]


@pytest.mark.rule("BFD-3")
@pytest.mark.parametrize("speaker", ["hangs", "dies"])
def test_the_process_ends_when_the_speaker(speaker):
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    with (
        subprocess.Popen([sys.executable, "-m", "ferrolb.platform.bfd"], stdin=theirs) as child,
        ours,
    ):
        theirs.close()
        ours.send(
            msgspec.json.encode(Order(sessions=[], valid_s=0.1 if speaker == "hangs" else 999))
        )
        assert ours.recv(100) == b"[]"
        if speaker == "dies":
            ours.close()
        assert child.wait(60) == 0


def test_the_process_loads_neither_asyncio_nor_the_speakers_packages():
    script = "import sys, ferrolb.platform.bfd.__main__; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", script], text=True).split()
    assert not {"asyncio", "ferrolb.decisions", "ferrolb.platform.net"}.intersection(loaded)
