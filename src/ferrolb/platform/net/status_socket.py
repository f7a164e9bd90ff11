"""Serves a program's status to commands on the same node, by an abstract Unix socket.

Such a socket belongs to the network namespace and has no file (unix(7)). So it works in a Pod with
a read-only file system, and a killed program leaves nothing behind. It has no permissions either,
so both ends check the peer's credentials.
"""

from __future__ import annotations

import asyncio
import os
import socket
import struct
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ferrolb.platform.net_errors import NetError
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

ANSWER_S: Final = 10.0
"""Time limit for one client to read the whole status; the next client waits meanwhile."""

_NAME: Final = "\0ferrolb-speaker"
_CREDENTIALS: Final = struct.Struct("iII")
"""The layout of SO_PEERCRED: process, user and group at the Unix socket's other end."""
_PAUSE_S: Final = 1.0
"""The pause after `accept` has failed, as when no file descriptor is left."""


class NoStatusError(NetError):
    """No status could be read from the local Unix socket; the message says why."""


async def serve_status(pieces: Callable[[], Iterable[bytes]]) -> None:
    """Serve this program's status on a Unix socket, to root and its own user, until cancelled.

    `pieces` yields the status in chunks. Other tasks run only between two chunks, so each chunk
    should be quick to produce.
    """
    with socket.socket(socket.AF_UNIX) as listener:
        try:
            listener.bind(_NAME)
            listener.listen()
        except OSError as error:
            get_logger().info("`ferrolb bgp` shows another speaker here", reason=str(error))
            return
        listener.settimeout(0)
        while True:
            await _answer_one(listener, pieces)


def read_status() -> bytes:
    """Return the whole status that this node's speaker serves on its Unix socket.

    Raises:
        NoStatusError: there is none, or it does not answer this user.
    """
    with socket.socket(socket.AF_UNIX) as client:
        client.settimeout(ANSWER_S)
        try:
            client.connect(_NAME)
        except OSError as error:
            text = "no speaker runs on this node, or it is still starting"
            raise NoStatusError(text) from error
        found = bytearray()
        if _is_trusted(client):
            with suppress(ConnectionError):  # it refuses to answer
                while data := client.recv(1 << 16):
                    found += data
    if not found:
        raise NoStatusError("the speaker runs as another user: ask as that one, or as root")
    return bytes(found)


def _is_trusted(connection: socket.socket) -> bool:
    """Return whether the other end is root or the own user."""
    size = _CREDENTIALS.size
    told = connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, size)
    _, user, _ = _CREDENTIALS.unpack(told)
    return user in {0, os.geteuid()}


async def _answer_one(listener: socket.socket, pieces: Callable[[], Iterable[bytes]]) -> None:
    loop = asyncio.get_running_loop()
    is_called = asyncio.Event()
    loop.add_reader(listener, is_called.set)
    try:
        await is_called.wait()
    finally:
        loop.remove_reader(listener)
    try:
        client, _ = listener.accept()  # loop.sock_accept() leaves it open if cancelled right then
    except OSError:
        await asyncio.sleep(_PAUSE_S)
        return
    with client, suppress(OSError):  # also a time-out
        client.settimeout(0)
        if not _is_trusted(client):
            return
        async with asyncio.timeout(ANSWER_S):
            for piece in pieces():
                await loop.sock_sendall(client, piece)
                await asyncio.sleep(0)
