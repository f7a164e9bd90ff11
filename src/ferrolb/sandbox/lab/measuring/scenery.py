"""What measurements need in a lab's API; made by a process, so that a lab's client stays small."""

from __future__ import annotations

import subprocess
import sys
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from ipaddress import IPv4Address, IPv6Address
from typing import TYPE_CHECKING, Final

from ferrolb.sandbox.lab.errors import LabError
from ferrolb.sandbox.lab.folders import NODE_KUBECONFIG

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from ferrolb.sandbox.lab.client import Lab

SERVICE: Final = "measured"
PORT: Final = 80
"""Of the Service, over TCP and UDP."""
POD_PORT: Final = 8080
IPV4: Final = IPv4Address("203.0.113.5")
IPV6: Final = IPv6Address("fd00:100::5")
_END_S: Final = 20.0


def prepare(kubeconfig: Path) -> None:
    """Create pool, advertisement and one Service of both families; wait for its addresses.

    Raises:
        LabError: it has none in time, or the API refused something.
    """
    _run("prepare", kubeconfig)


def annotate(kubeconfig: Path, node: str, *, is_maintained: bool) -> None:
    """Mark a Node for maintenance, or end that.

    Raises:
        LabError: the API refused it.
    """
    _run("annotate", kubeconfig, node, str(is_maintained).lower())


@contextmanager
def changing(lab: Lab, host: str, *, rate: float, seconds: float) -> Iterator[Future[float]]:
    """Change the Service so many times a second for so long, from a program of the lab.

    One of the lab's, since priorities count within a session only: a process from outside would
    take the CPU from what is measured, whatever its scheduling class.

    Yields:
        How many changes a second there were, once they are over.
    """
    argv = _argv("change", lab.folder / NODE_KUBECONFIG, str(rate), str(seconds))

    def change() -> float:
        done = lab.exec(host, argv, timeout_s=seconds + _END_S)
        if done.returncode:
            raise LabError(f"the Service cannot be changed: {done.stderr.strip()}")
        return float(done.stdout)

    with ThreadPoolExecutor(1) as pool:
        yield pool.submit(change)


def _run(command: str, kubeconfig: Path, *words: str) -> None:
    argv = _argv(command, kubeconfig, *words)
    done = subprocess.run(argv, capture_output=True, text=True, check=False)
    if done.returncode:
        raise LabError(f"{command}: {done.stderr.strip()}")


def _argv(command: str, kubeconfig: Path, *words: str) -> list[str]:
    return [
        sys.executable,
        "-m",
        "ferrolb.sandbox.lab.measuring.staging",
        command,
        str(kubeconfig),
        *words,
    ]
