"""BGP with BFD from a VRF, judged by BIRD on the client."""

import re

from tests.kernel.hosts import become, ip, run, wait_for
from tests.kernel.network import NUMBERS, addresses, cable, configure, plug

IPS = ("203.0.113.7", "fd00:100::7")

BIRD = """
router id 10.99.20.1;
protocol device {}
protocol kernel { ipv4 { export all; }; }
protocol kernel { ipv6 { export all; }; }
protocol bfd { interface "*" { interval 1000 ms; multiplier 5; }; }
template bgp node { local as 64513; password "secret"; bfd on; error wait time 1, 2; }
protocol bgp from node { neighbor 10.99.20.11 as 64512; ipv4 { import all; export none; }; }
protocol bgp from node { neighbor fd00:20::11 as 64512; ipv6 { import all; export none; }; }
"""


def add_vrf() -> None:
    ip(
        "n1",
        "link add red up type vrf table 20",
        "link add blue link eno1 master red type vlan id 20",
    )
    configure("n1", "blue", 20)


def routes() -> dict[str, str]:
    text = ip("client", "route show table all proto bird")
    return dict(re.findall(r"^(\S+) via (\S+)", text, re.MULTILINE))


def test_routes_come_from_a_vrf_also_from_a_new_one_and_bfd_ends_them(network, tmp_path):
    plug(cable("n1", "eno1"))
    configure("n1", "eno1")
    add_vrf()
    config, control = tmp_path / "bird.conf", "-s/run/bird.ctl"
    config.write_text(BIRD)
    network.start("client", become, "bird", "-f", f"-c{config}", control)
    network.add_service(IPS)
    network.api.create("BGPAdvertisement", "all", spec={})
    timers = {"receiveInterval": 1000, "transmitInterval": 1000, "detectMultiplier": 5}
    network.api.create("BFDProfile", "slow", spec=timers)
    peer = {"myASN": 64512, "peerASN": 64513, "password": "secret", "holdTime": "240s"}
    for name, address in zip(("ipv4", "ipv6"), addresses(20, 1), strict=True):
        spec = peer | {"peerAddress": address, "vrf": "red", "bfdProfile": "slow"}
        network.api.create("BGPPeer", name, spec=spec)

    def wait_up(when: str) -> None:
        wait_for(when, routes, dict(zip(IPS, addresses(20, NUMBERS["n1"]), strict=True)))
        wait_for(
            when, lambda: run("client", "birdc", control, "show bfd sessions").count(" Up "), 2
        )

    network.start_speakers("n1")
    wait_up("at first")
    ip("n1", "link delete blue", "link delete red")
    wait_for("long before the hold time", routes, {})
    add_vrf()
    wait_up("in the new VRF")
