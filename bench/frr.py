"""FRR as the router of a lab, asked so often that its own command line would be too slow."""

import json
import socket
import time
from collections.abc import Callable
from pathlib import Path
from typing import Final

from bench.programs import BenchError
from ferrolb.sandbox.demo.routers import await_true, find_router
from ferrolb.sandbox.lab import Lab

_ANSWER_S: Final = 300.0
"""For anything to happen."""
_POLL_S: Final = 0.001


class Frr:
    """FRR on a lab's router, which takes routes from every host and puts them into its kernel."""

    def __init__(self, lab: Lab) -> None:
        """Start it.

        Raises:
            DemoError: it does not start.
        """
        find_router("FRR").start(lab)
        self._control = socket.socket(socket.AF_UNIX)
        self._control.settimeout(_ANSWER_S)
        view = Path("/proc", str(lab.supervisor_pid), "root")  # the files that the lab sees
        self._control.connect(str(view / "run/frr/bgpd.vty"))
        self._ask("enable")

    def routes_of(self, address: str) -> int | None:
        """Return how many routes a host has announced; None: it has no session."""
        summary = json.loads(self._ask("show bgp ipv4 unicast summary json"))
        found = summary.get("peers", {}).get(address, {})
        return int(found["pfxRcd"]) if found.get("state") == "Established" else None

    def close(self) -> None:
        """Ask no more; FRR ends with the lab."""
        self._control.close()

    def _ask(self, command: str) -> bytes:
        """Return the answer to a command of `vtysh`."""
        self._control.sendall(command.encode() + b"\0")
        answer = b""
        while not answer[:-1].endswith(b"\0\0\0"):  # and the status behind it
            if not (part := self._control.recv(1 << 20)):
                raise BenchError("FRR's bgpd has ended")
            answer += part
        return answer[:-4]


def moment(what: str, is_so: Callable[[], bool], *, poll_s: float = _POLL_S) -> float:
    """Look again and again until it is so; return when that was, as `time.monotonic` has it.

    Raises:
        DemoError: it takes too long.
    """
    await_true(what, is_so, poll_s=poll_s, within_s=_ANSWER_S)
    return time.monotonic()
