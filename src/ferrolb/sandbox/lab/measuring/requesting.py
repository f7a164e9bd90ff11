"""A client with a request every millisecond, each a datagram from a port of its own.

`python -m ferrolb.sandbox.lab.measuring.requesting ADDRESS PORT FILE` runs in the client's
namespace for as long as FILE exists, which it makes itself. It prints how many requests it made,
how many of them got no answer, and how many a late one.
"""

from __future__ import annotations

import contextlib
import resource
import select
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ferrolb.sandbox.lab.errors import LabError
from ferrolb.sandbox.lab.measuring.scenery import IPV4, POD_PORT, PORT

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.sandbox.lab.client import Lab

EVERY_S: Final = 0.001
ANSWER_S: Final = 1.0
"""An answer that takes longer is late."""
GIVE_UP_S: Final = 8.0
"""A request without an answer for so long has none. The Pods' receive buffers last as long."""
_ANSWER_BYTES: Final = 1_024
_LONGEST_S: Final = 120.0
_POLL_S: Final = 0.02


class Requests:
    """What became of the requests that a lab's client has made so far."""

    def __init__(self) -> None:
        self.made = 0
        self.lost = 0
        """Those without an answer, except the unread ones."""
        self.late = 0
        """Answered, but after `ANSWER_S`: the Pods or the client may have had no CPU."""
        self.unread = 0
        """They reached a Pod whose receive buffer was full: the lab's fault, not a speaker's."""

    @contextlib.contextmanager
    def go_on(self, lab: Lab) -> Iterator[None]:
        """Let the client make requests to the measured Service meanwhile.

        Raises:
            LabError: it cannot.
        """
        running = lab.folder / "requests"
        words = [
            "-m",
            "ferrolb.sandbox.lab.measuring.requesting",
            str(IPV4),
            str(PORT),
            str(running),
        ]
        dropped_before = _dropped_by_pods(lab)
        with ThreadPoolExecutor(1) as pool:
            client = pool.submit(lab.exec, "client", [sys.executable, *words], timeout_s=_LONGEST_S)
            try:
                while not running.exists() and not client.done():
                    time.sleep(_POLL_S)
                yield
            finally:
                running.unlink(missing_ok=True)
            done = client.result()
        if done.returncode:
            raise LabError(f"the client cannot make requests: {done.stderr.strip()}")
        made, unanswered, late = map(int, done.stdout.split())
        unread = _dropped_by_pods(lab) - dropped_before
        self.made += made
        self.lost += unanswered - unread
        self.late += late
        self.unread += unread


def _dropped_by_pods(lab: Lab) -> int:
    """Return how many datagrams the kernel has dropped at the Pods' sockets so far."""
    tables = (lab.exec(node.name, ["cat", "/proc/net/udp"]).stdout for node in lab.status().nodes)
    rows = (line.split() for table in tables for line in table.splitlines())
    return sum(int(drops) for _, local, *_, drops in rows if local.endswith(f":{POD_PORT:04X}"))


def make_requests(
    address: str, port: int, running: Path, *, give_up_s: float = GIVE_UP_S
) -> tuple[int, int, int]:
    """Make requests while the file exists; return how many: all, unanswered ones, late ones."""
    waiting: dict[int, tuple[socket.socket, float]] = {}
    made = unanswered = late = 0
    running.touch()
    due = time.monotonic()
    with select.epoll() as answers:
        while (is_on := running.exists()) or waiting:
            now = time.monotonic()
            if is_on and now >= due:
                sock = _ask(address, port)
                waiting[sock.fileno()] = (sock, now)
                answers.register(sock, select.EPOLLIN)
                made += 1
                due += EVERY_S
            for number, _ in answers.poll(max(0.0, due - now) if is_on else EVERY_S):
                sock, asked_at = waiting.pop(number)
                if _is_answered(sock):
                    late += now - asked_at > ANSWER_S
                else:
                    unanswered += 1
            while waiting and (first := next(iter(waiting.items())))[1][1] < now - give_up_s:
                waiting.pop(first[0])[0].close()
                unanswered += 1
    return made, unanswered, late


def _ask(address: str, port: int) -> socket.socket:
    sock = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    sock.settimeout(0.0)
    sock.connect((address, port))
    with contextlib.suppress(OSError):  # then it has no answer either
        sock.send(b"?")
    return sock


def _is_answered(sock: socket.socket) -> bool:
    with sock:
        try:
            return bool(sock.recv(_ANSWER_BYTES))
        except OSError:  # refused
            return False


def _main(address: str, port: str, running: str) -> None:
    _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))  # should every request be lost
    made, unanswered, late = make_requests(address, int(port), Path(running))
    sys.stdout.write(f"{made} {unanswered} {late}\n")


if __name__ == "__main__":
    _main(*sys.argv[1:])
