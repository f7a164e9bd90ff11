"""A lab as its users see it: kubectl from outside, arping and curl from the client.

`FERROLB_TEST_API=real` makes it one of a real API server and a real kube-proxy.
"""

import json
import os
import sys
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv6Address, ip_address
from pathlib import Path
from typing import Any, Final

from tests.support.api_server import Kind, wanted_kind
from tests.support.cluster import Kubectl, wait_until
from tests.support.lab_report import frame_lines

from ferrolb.model import MacAddress
from ferrolb.sandbox import START_S
from ferrolb.sandbox.envtest import find_binaries
from ferrolb.sandbox.lab import ApiKind, Judge, Lab, LabError, LabOptions, ProxyKind
from ferrolb.sandbox.lab.judging.frames import question, read_frame

FAILOVER_S: Final = 10.0
"""The failover bound with three nodes: gossip alone detects a crash."""

SHORT_GRACE: Final = ("--restart-grace=2s",)
"""Speaker arguments for a test that waits for an absent speaker's addresses to move. The default
grace is as long as such a wait may be."""

ASKING_S: Final = 0.04
"""A judge's interval for many addresses: every speaker reads each question."""

_ASK: Final = Path(__file__).with_name("lab_ask.py")

_ASKER: Final = MacAddress(b"\x02\xfe\x00\x00\xee\x01")
"""No host has this address, so that no kernel takes part."""

_AROUND_S: Final = 3.0
"""Frames are shown from so long before a violation until so long after it."""

_REACT_S: Final = 0.5
"""For speakers to react to the test's last step: "no node answers" would mean nothing before."""


def lab_options(**fields: Any) -> LabOptions:
    """Return the options of a lab of the kind that this run is about."""
    if wanted_kind() is Kind.DEV:
        return LabOptions(**fields)
    return real_options(**fields)


def real_options(**fields: Any) -> LabOptions:
    """Return the options of a lab that is real throughout, unless the fields say otherwise."""
    chosen: dict[str, Any] = {"api": ApiKind.REAL, "kube_proxy": ProxyKind.REAL, **fields}
    if chosen["kube_proxy"] is ProxyKind.REAL:
        chosen["kube_proxy_path"] = find_binaries(os.environ).kube_proxy
    return LabOptions(**chosen)


@dataclass(kw_only=True)
class LabCluster(Kubectl):
    """One lab and what tests ask of it."""

    lab: Lab

    def wait_members(self) -> None:
        """Wait until every speaker knows all the others; until then elections may differ."""
        names = [node.name for node in self.lab.status().nodes]
        line = f"ferrolb_gossip_members {len(names)}.0"

        def check() -> bool:
            argv = ["curl", "-sS", "http://127.0.0.1:9120/metrics"]
            return all(line in self.lab.exec(name, argv).stdout for name in names)

        wait_until("every speaker knows all the others", check, deadline_s=START_S)

    def assert_answering(self, ip: str, *nodes: str) -> None:
        """These nodes answer one question, even seconds late, and no others do."""
        assert self.nodes_answering(ip, at_least=len(nodes)) == set(nodes)

    def nodes_answering(self, ip: str, *, within_s: float = 0.15, at_least: int = 0) -> set[str]:
        """Return the nodes that answer one ARP request, or neighbor solicitation.

        The time counts from when `at_least` answers have come.
        A sender that is no node is named by its MAC address.
        """
        by_mac = {node.mac: node.name for node in self.lab.status().nodes}
        asked = ip_address(ip)
        frame = question(
            asked, mac=_ASKER, sender4=IPv4Address("10.99.0.254"), sender6=IPv6Address("fe80::ee")
        )
        time.sleep(_REACT_S)
        argv = [sys.executable, "-IS", str(_ASK), frame.hex(), str(within_s), str(at_least)]
        done = self.lab.exec("client", argv)
        assert done.returncode == 0, done.stderr
        seen = [one for line in done.stdout.split() for one in read_frame(bytes.fromhex(line))]
        macs = {one.mac.hex(":") for one in seen if one.ip == asked and one.kind.is_answer}
        return {by_mac.get(mac, mac) for mac in macs}

    def wait_owner(self, ip: str, *, among: Iterable[str] = ("n1", "n2", "n3")) -> str:
        """Wait until exactly one node answers, and return it."""
        allowed = set(among)

        def check() -> str:
            found = self.nodes_answering(ip)
            assert found <= allowed, f"{found} answer for {ip}, allowed are {allowed}"
            return found.pop() if len(found) == 1 else ""

        return str(wait_until(f"one of {sorted(allowed)} answers for {ip}", check))

    def wait_back(self, node: str, *ips: str) -> None:
        """Wait until the addresses have returned to a node: that is later than it is ready."""
        wait_until(
            f"{node} has {', '.join(ips)} back",
            lambda: all(self.nodes_answering(ip) == {node} for ip in ips),
        )

    def wait_silent(self, ip: str) -> None:
        """Wait until nobody answers."""
        wait_until(f"nobody answers for {ip}", lambda: not self.nodes_answering(ip))

    def curl(self, ip: str, *, port: int = 80) -> Any:
        """Return what the pod behind an address says of itself and of its client.

        A connection that was begun before the proxy knew the address never comes to anything, so
        it is tried again: kube-proxy writes its rules once a second.
        """
        host = f"[{ip}]" if ":" in ip else ip
        url = f"http://{host}:{port}/"
        patience = ("--connect-timeout", "1", "--retry", "5", "--retry-all-errors")
        argv = ["curl", "-sS", "--max-time", "5", *patience, "--retry-delay", "1", url]
        done = self.lab.exec("client", argv)
        assert done.returncode == 0, f"curl {url}: {done.stderr}"
        return json.loads(done.stdout)

    def ask_by_udp(self, ip: str, *, port: int = 80) -> Any:
        """Return what the pod behind an address answers to a datagram."""
        source = (
            "import socket, sys\n"
            "family, _, _, _, to = socket.getaddrinfo(sys.argv[1], int(sys.argv[2]))[0]\n"
            "with socket.socket(family, socket.SOCK_DGRAM) as udp:\n"
            "    udp.settimeout(5)\n"
            "    udp.sendto(b'hello', to)\n"
            "    sys.stdout.write(udp.recv(4096).decode())\n"
        )
        done = self.lab.exec("client", [sys.executable, "-c", source, ip, str(port)])
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    def statuses(self, service: str) -> list[dict[str, Any]]:
        """Return the `status` of each ServiceL2Status of a Service."""
        found = self.get(
            "servicel2statuses",
            "-n=metallb-system",
            "-l",
            f"metallb.io/service-name={service},metallb.io/service-namespace=default",
        )
        return [item.get("status", {}) for item in found["items"]]

    def wait_status(self, service: str, node: str) -> dict[str, Any]:
        """Wait until exactly one ServiceL2Status names the node, and return it."""

        def check() -> Any:
            found = self.statuses(service)
            return found if [one.get("node") for one in found] == [node] else None

        [status] = wait_until(f"one ServiceL2Status of {service} names {node}", check)
        assert isinstance(status, dict)
        return status

    def metrics(self, node: str) -> str:
        """Return what a speaker exposes."""
        done = self.lab.exec(node, ["curl", "-sS", "http://127.0.0.1:9120/metrics"])
        assert done.returncode == 0, done.stderr
        return done.stdout


@contextmanager
def restricting(judge: Judge, nodes: Iterable[str], *ips: object) -> Iterator[None]:
    """After this block only these nodes may announce: kubectl's time is not the speakers'."""
    addresses = [ip_address(str(ip)) for ip in ips]
    for ip in addresses:
        judge.expect(ip)
    yield
    for ip in addresses:
        judge.expect(ip, nodes)


def assert_kept(judge: Judge) -> None:
    """Nothing on the wire may have broken an invariant; say all that did, with the frames."""
    found = judge.verdict()
    lines = [f"{one.at:.2f} {one.invariant} {one.ip}: {one.text}" for one in found]
    if found:
        lines.append(f"frames, faults and logs: {judge.keep_records(found)}")
        at, ip = found[0].at, found[0].ip
        with suppress(LabError):  # the witness was paused
            seen = judge.witness.claims(at - _AROUND_S, ip)
            lines += frame_lines([frame for frame in seen if frame.t < at + _AROUND_S])
    assert not found, "\n".join(lines)
