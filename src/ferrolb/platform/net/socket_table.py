"""TCP sockets of other programs in this network namespace, from `/proc/net`."""

from __future__ import annotations

import asyncio
import struct
from contextlib import suppress
from dataclasses import dataclass
from ipaddress import IPv6Address, ip_address
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from ferrolb.model import IPAddress

MAX_SOCKETS: Final = 100_000
"""The most lines read from a TCP table in `/proc/net`; further sockets are missed."""

_PIECE: Final = 100
"""After so many lines of a socket table, other tasks get their turn."""

_ESTABLISHED: Final = "01"
_LISTEN: Final = "0A"


@dataclass(frozen=True, slots=True)
class ForeignSocket:
    """Another program's TCP listener or established connection on this node."""

    local_port: int
    remote: IPAddress | None
    """The peer's address; None for a listener."""


async def foreign_sockets(ports: Collection[int]) -> frozenset[ForeignSocket]:
    """Return the sockets with one of these ports at either end.

    The kernel walks its whole table for this, which takes milliseconds: call it rarely.
    """
    endings = tuple(f":{port:04X}" for port in ports)
    own = set(_own_files())
    found: dict[str, ForeignSocket] = {}
    for number, (_, local, remote, state, _, _, _, _, _, inode, *_) in enumerate(_rows()):
        has_port = local.endswith(endings) or remote.endswith(endings)
        # a connection that is not accepted yet has no inode, and may be ours
        if has_port and state in (_ESTABLISHED, _LISTEN) and inode != "0":
            address = None if state == _LISTEN else _address(remote)
            found[f"socket:[{inode}]"] = ForeignSocket(int(local[-4:], 16), address)
        if number % _PIECE == _PIECE - 1:
            await asyncio.sleep(0)
    own.update(_own_files())
    return frozenset(sock for file, sock in found.items() if own and file not in own)


def _rows() -> Iterator[list[str]]:
    for name in ("tcp", "tcp6"):
        with suppress(OSError), Path("/proc/net", name).open(encoding="ascii") as table:
            yield from map(str.split, islice(table, 1, MAX_SOCKETS))


def _own_files() -> Iterator[str]:
    with suppress(OSError):
        for descriptor in Path("/proc/self/fd").iterdir():
            with suppress(OSError):
                yield str(descriptor.readlink())


def _address(text: str) -> IPAddress:
    """Decode `ADDRESS:PORT`, in which the address is 32-bit words in the machine's byte order."""
    words = struct.iter_unpack(">I", bytes.fromhex(text.partition(":")[0]))
    ip = ip_address(b"".join(struct.pack("=I", word) for (word,) in words))
    return (ip.ipv4_mapped or ip) if isinstance(ip, IPv6Address) else ip
