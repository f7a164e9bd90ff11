"""Takes the connections that routers open, and hands each to the session with that router."""

from __future__ import annotations

import asyncio
import errno
from functools import partial
from typing import TYPE_CHECKING, override

from ferrolb.platform.net.address import socket_address
from ferrolb.platform.net.bgp_socket import BgpSocketError, open_bgp_listener, sign

if TYPE_CHECKING:
    import socket
    from collections.abc import Callable, Mapping

    from ferrolb.model import IPAddress
    from ferrolb.platform.net.bgp import BgpSession


class BgpListener:
    """Accepts BGP connections on one TCP port, on all of this node's addresses.

    Connections from hosts that are not configured peers are closed unread.
    """

    def __init__(self, port: int, *, find: Callable[[IPAddress], BgpSession | None]) -> None:
        """Create the listener for incoming BGP connections, and bind its sockets.

        Args:
            port: the TCP port to listen on, normally 179.
            find: returns the BGP session for a router's address, or None if there is none.

        Raises:
            OSError: the port cannot be bound.
        """
        self._find = find
        self._passwords: Mapping[IPAddress, str] = {}
        self._unsigned: set[IPAddress] = set()
        """Peers whose TCP MD5 password could not be set; their incoming connections are closed.

        The error is not reported here, since the outgoing connection to the peer reports it.
        """
        self._sockets = _open(port)

    def set_passwords(self, passwords: Mapping[IPAddress, str]) -> None:
        """Set these peers' TCP MD5 passwords on the listening sockets, and remove all others."""
        before, self._passwords = self._passwords, passwords
        for peer in before.keys() | passwords.keys():
            tcp = self._sockets.get(peer.version)
            password = passwords.get(peer, "")
            if tcp is None or before.get(peer, "") == password:
                continue
            had_none = peer in self._unsigned or not before.get(peer)
            self._unsigned.discard(peer)
            if had_none and not password:
                continue  # the kernel has no key to remove
            try:
                sign(tcp, peer, password)
            except BgpSocketError:
                self._unsigned.add(peer)

    async def run(self) -> None:
        """Listen until cancelled.

        Raises:
            OSError: the port is in use.
        """
        loop = asyncio.get_running_loop()
        servers: list[asyncio.Server] = []
        try:
            for tcp in self._sockets.values():
                caller = partial(_Caller, self._session_of)
                servers.append(await loop.create_server(caller, sock=tcp))
            await loop.create_future()
        finally:
            for server in servers:
                server.close()
            for tcp in self._sockets.values():
                tcp.close()

    def _session_of(self, peer: IPAddress) -> BgpSession | None:
        return None if peer in self._unsigned else self._find(peer)


class _Caller(asyncio.Protocol):
    """Hands an incoming TCP connection to its peer's BGP session, or aborts it if there is none."""

    def __init__(self, find: Callable[[IPAddress], BgpSession | None]) -> None:
        self._find = find

    @override
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        if not isinstance(transport, asyncio.Transport):
            raise TypeError("a stream has a stream's transport")
        peer = transport.get_extra_info("peername")
        session = self._find(socket_address(peer).ip) if peer else None
        if session is None:
            transport.abort()
        else:
            session.accept(transport)


def _open(port: int) -> dict[int, socket.socket]:
    """Open BGP listening sockets for IPv4 and, if available, IPv6; return them by IP version."""
    found: dict[int, socket.socket] = {}
    try:
        for version in (4, 6):
            found[version] = open_bgp_listener(version, port)
    except OSError as error:
        if found and error.errno in (errno.EAFNOSUPPORT, errno.EADDRNOTAVAIL):
            return found
        for tcp in found.values():
            tcp.close()
        raise
    return found
