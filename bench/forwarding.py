"""The case `forwarding`: the check's times with 500 addresses, and its cost at rest."""

import asyncio
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from ipaddress import IPv4Network
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, Final

import click

from bench.labs import lab_of
from bench.objects import POOL_NAMESPACE, advertisement_object, pool_object
from bench.programs import BenchError
from bench.trial import Trial
from ferrolb.platform.kube import IP_ADDRESS_POOLS, L2_ADVERTISEMENTS, SERVICES, connect
from ferrolb.sandbox.lab import Lab, LabOptions

if TYPE_CHECKING:
    from ferrolb.model import JsonObject

_POOL: Final = IPv4Network("10.200.0.0/22")
_SETTLE_S: Final = 15
_REST_S: Final = 120
_ADDRESSES: Final = 500
_FAULTS: Final = {"no-forwarding": "off_s", "forward-drop": "dropped_s"}
"""Each with its figure."""

_CLIENT: Final = """
import socket, sys, time
waiting = sys.argv[1:]
while waiting:
    sockets = {ip: socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK) for ip in waiting}
    for ip, sock in sockets.items():
        sock.connect_ex((ip, 80))
    time.sleep(0.25)
    waiting = [ip for ip, sock in sockets.items() if sock.connect_ex((ip, 80))]
"""
"""Ends when each address has accepted a connection."""


def measure(trial: Trial) -> None:
    """Record the outage of each fault, and the CPU with and without the check."""
    for fault, figure in _FAULTS.items():
        trial.record(**{figure: _outage_s(fault, _ADDRESSES)})
    used, base = _shares_at_rest(trial.sizes.seconds)
    trial.record(cpu_share=100 * used, unchecked_cpu_share=100 * base)


@contextmanager
def _serving(count: int, mode: str = "move") -> Iterator[Lab]:
    """Yield a lab in which n1 forwards so many addresses to a Pod on n2."""
    with tempfile.TemporaryDirectory(prefix="ferrolb-bench-") as root:
        flags = (f"--forwarding-check={mode}",)
        options = LabOptions(root=Path(root), service_networks=(_POOL,), speaker_arguments=flags)
        with lab_of(options, is_metallb=False) as lab:
            lab.add_pod("web", "n2", labels={"app": "web"})
            asyncio.run(_create(lab, count))
            _await_service(lab, count)
            time.sleep(_SETTLE_S)
            yield lab


async def _create(lab: Lab, count: int) -> None:
    pool = pool_object() | {"spec": {"addresses": [f"{_POOL[1]}-{_POOL[count]}"]}}
    first = {"weight": 1, "preference": {"matchLabels": {"kubernetes.io/hostname": "n1"}}}
    advertisement = advertisement_object() | {"spec": {"preferredNodeSelectors": [first]}}
    ports = [{"port": 80, "targetPort": 8080}]
    spec = {"type": "LoadBalancer", "selector": {"app": "web"}, "ports": ports}
    service: JsonObject = {"apiVersion": "v1", "kind": "Service", "spec": spec}
    async with connect(lab.kubeconfig) as api:
        await api.create(IP_ADDRESS_POOLS.path(POOL_NAMESPACE), pool)
        await api.create(L2_ADVERTISEMENTS.path(POOL_NAMESPACE), advertisement)
        for number in range(count):
            await api.create(
                SERVICES.path("default"), service | {"metadata": {"name": f"s{number}"}}
            )


def _await_service(lab: Lab, count: int) -> None:
    ips = (str(_POOL[number + 1]) for number in range(count))
    if lab.exec("client", [sys.executable, "-ISc", _CLIENT, *ips], timeout_s=180).returncode:
        raise BenchError("some addresses are not served")


def _outage_s(fault: str, count: int) -> float:
    with _serving(count) as lab:
        began = lab.fault(fault, "n1").at
        _await_service(lab, count)
        return time.monotonic() - began


def _shares_at_rest(seconds: float) -> list[float]:
    """Return a speaker's share of a core, with and without the check."""
    with _serving(1) as on, _serving(1, "off") as off:
        before = {lab: _watchers_cpu_s(lab) for lab in (on, off)}
        time.sleep(seconds)
        return [(_watchers_cpu_s(lab) - before[lab]) / seconds for lab in (on, off)]


def _watchers_cpu_s(lab: Lab) -> float:
    pids = (each.pid for each in lab.status().programs if each.name in ("speaker-n2", "speaker-n3"))
    lines = lab.exec("n2", ["cat", *(f"/proc/{pid}/schedstat" for pid in pids)]).stdout.splitlines()
    return sum(int(line.split()[0]) for line in lines) / len(lines) / 1e9


@click.command(help=__doc__)
@click.argument("parts", nargs=-1, type=click.Choice(["many", "rest"]))
@click.option("--runs", default=3, show_default=True)
def main(parts: tuple[str, ...], runs: int) -> None:
    for fault in _FAULTS if parts != ("rest",) else ():
        times = [_outage_s(fault, _ADDRESSES) for _ in range(runs)]
        click.echo(f"500 addresses, {fault}: p50 {median(times):.1f} s, max {max(times):.1f} s")
    if parts != ("many",):
        used, base = _shares_at_rest(_REST_S)
        click.echo(f"at rest: {used:.2%} of a core, {base:.2%} without; ratio {used / base:.2f}")


if __name__ == "__main__":
    main()
