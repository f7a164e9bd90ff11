"""`ferrolb vip` and the kernel, other hosts and a router. No API server runs here."""

import signal

import pytest
from tests.support.repetitions import variants
from tests.support.vip_lab import CLIENT, FERROLB, NODES, PATIENCE_S, VIP, VIP6, vip_lab

BIRD = f"""
router id {CLIENT};
protocol device {{}}
protocol kernel {{ ipv4 {{ export all; }}; }}
protocol bgp n1 {{
  local as 64500; neighbor {NODES["n1"]} as 64501; passive; password "secret";
  error wait time 1, 1; ipv4 {{ import all; export none; }};
}}
"""


@pytest.fixture
def lab(tmp_path):
    with vip_lab(tmp_path) as up:
        yield up


def test_the_address_is_no_source_and_ends_with_its_lifetime(lab):
    lab.start_vip("n1", "--restart-grace=600")
    lab.wait("n1 has it", lambda: lab.holders() == lab.holders(VIP6) == ["n1"])
    for ip, own in {"10.99.0.101": NODES["n1"], "fd00:99::101": "fd00:99::11"}.items():
        assert f" src {own} " in lab.world.run("ip", "route", "get", ip, at="n1")
    metrics = lab.page("n1", "/metrics")
    for name, value in {"held": 1, "ready": 0, "absent_peers": 2}.items():
        assert f'ferrolb_vip_{name}{{ip="{VIP}"}} {value}' in metrics
    assert f"{VIP}, {VIP6}" in lab.world.run(*FERROLB, "vip", "status", at="n1")
    lab.kill("vip", "n1", signal.SIGTERM)
    assert lab.programs["vip", "n1"].returncode == 0
    lab.start_vip("n1", "--restart-grace=3")
    lab.wait("it has started", lambda: "API server" in lab.page("n1", "/readyz"))
    lab.kill("vip", "n1")
    lab.wait("it has expired", lambda: lab.holders() == lab.holders(VIP6) == [])


def test_it_waits_for_the_vip_that_it_replaces_but_not_for_ever(lab):
    lab.start_vip("n1", "--restart-grace=600")
    lab.wait("n1 has it", lambda: lab.holders() == ["n1"])
    lab.start_vip("n1", "--restart-grace=600", "--wait-for-ports=600", name="vip-new")
    lab.wait("it waits", lambda: "waiting for ports" in (lab.folder / "vip-new-n1.log").read_text())

    lab.start_vip("n1", "--listen=127.0.0.1:7476", "--wait-for-ports=1", name="vip-hasty")
    assert lab.programs["vip-hasty", "n1"].wait(PATIENCE_S) == 1
    waiting, *_, error = (lab.folder / "vip-hasty-n1.log").read_text().splitlines()
    assert "[7948]" in waiting
    assert "set --gossip-port" in error

    lab.kill("vip", "n1", signal.SIGTERM)
    lab.wait("the new one has it", lambda: f'held{{ip="{VIP}"}} 1' in lab.page("n1", "/metrics"))


@pytest.mark.parametrize("length", variants(24, long=[32]))
def test_it_takes_over_from_another_program(lab, length):
    address = (f"{VIP}/{length}", "dev", "eth0")
    lab.world.run("ip", "address", "add", *address, at="n1")
    lab.start_vip("n2", "--restart-grace=600", addresses=[VIP])
    lab.wait("n2 says why", lambda: f"{VIP} is in use by the host" in lab.page("n2", "/readyz"))
    assert lab.holders() == ["n1"]
    lab.kill("vip", "n2")
    lab.start_vip("n1", "--restart-grace=600", addresses=[VIP])
    lab.wait("n1 renews it", lambda: "deprecated" in lab.world.run("ip", "address", at="n1"))
    lab.world.run("ip", "address", "delete", *address, at="n1")
    lab.wait("n1 has it again", lambda: lab.holders() == ["n1"])


def test_a_router_gets_the_route_and_keeps_it_through_a_restart(lab):
    (lab.folder / "bird.conf").write_text(BIRD)
    (lab.folder / "password").write_text("secret\n")
    lab.start("bird", "client", "bird", "-f", "-c", "bird.conf", "-s", "/run/bird.ctl")
    flags = (f"--bgp-peer={CLIENT}", "--bgp-asn=64501", "--bgp-peer-asn=64500")
    flags += ("--bgp-password-file=password", "--restart-grace=600")
    lab.start_vip("n1", *flags, addresses=["10.98.0.1"])
    lab.wait("the route", lambda: lab.world.run("ip", "route", "show", "10.98.0.1", at="client"))
    lab.kill("vip", "n1", signal.SIGTERM)
    show = ("birdc", "-s", "/run/bird.ctl", "show", "protocols", "all", "n1")
    lab.wait("the router waits", lambda: "graceful restart active" in lab.world.run(*show))
    lab.world.run("ping", "-c1", "10.98.0.1", at="client")


@pytest.mark.parametrize(
    ("flags", "dropped", "sentence"),
    [
        ((), "net_admin", "the capability NET_ADMIN is missing: "),
        ((), "net_raw", "the capability NET_RAW is missing: "),
        (("--key-file=none",), "", "write the output of `ferrolb vip key`"),
        (("--key-file=ca.crt",), "", "holds no key: "),
        (("--address=fd00:99::11",), "", "is this node's own address: "),
        (("--interface=eth9",), "", "there is no interface 'eth9': "),
    ],
)
def test_it_does_not_start_and_says_why_in_one_line(lab, flags, dropped, sentence):
    before = ("setpriv", f"--bounding-set=-{dropped}", "--inh-caps=-all") if dropped else ()
    lab.start_vip("n1", *flags, addresses=[VIP], before=before)
    assert lab.programs["vip", "n1"].wait(PATIENCE_S) == 1
    (line,) = (lab.folder / "vip-n1.log").read_text().splitlines()
    assert sentence in line
