"""A candidate's name, and the proof that an earlier process of the same Pod has ended.

Each process binds an abstract Unix socket, which the kernel frees when the process ends, but not
while it is frozen. Such names belong to a network namespace, and a restarted container keeps that
of its Pod. Nothing listens on the socket.
"""

from __future__ import annotations

import hashlib
import secrets
import socket
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator


@contextmanager
def hold_identity(pod_name: str) -> Iterator[str]:
    """Yield this process's name in the leader election: `<Pod>_<network namespace>-<random>`.

    Within the block a Unix socket is bound, by which `has_ended` sees that the process lives.
    """
    name = pod_name or socket.gethostname()
    process = secrets.token_hex(4)
    with ExitStack() as stack:
        try:
            identity = f"{name}_{_network_namespace()}-{process}"
            stack.enter_context(socket.socket(socket.AF_UNIX)).bind(_address(identity))
        except OSError:  # without the proof, a successor waits until the Lease expires
            identity = f"{name}_{secrets.token_hex(6)}-{process}"
        yield identity


def has_ended(holder: str, *, own: str) -> bool:
    """Return whether the process that holds the Lease has provably ended."""
    if holder.rpartition("-")[0] != own.rpartition("-")[0]:
        return False
    try:
        with socket.socket(socket.AF_UNIX) as probe:
            probe.bind(_address(holder))
    except OSError:
        return False
    return True


def _network_namespace() -> str:
    boot = Path("/proc/sys/kernel/random/boot_id").read_text(encoding="ascii")
    return _digest(f"{boot}{Path('/proc/self/ns/net').stat().st_ino}")[:12]


def _address(identity: str) -> str:
    return f"\0ferrolb-{_digest(identity)}"


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()
