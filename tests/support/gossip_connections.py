"""TCP for the gossip network in memory: bytes and FIN in order, retransmissions, resets."""

import functools
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ferrolb.protocols.gossip import StreamId, StreamRequest, StreamWrite

if TYPE_CHECKING:
    from tests.support.gossip_network import GossipNetwork, Host

RETRANSMIT_S = 0.2
GIVE_UP_S = 30.0
"""After this time without an answer to data or keepalives, the kernel reports an error."""


@dataclass(eq=False)
class Socket:
    """One end of a connection. It belongs to one process: a restart makes a new `Host`."""

    name: str
    host: Host
    stream: StreamId | None = None
    peer: Socket | None = None
    unsent: bytes = b""
    is_closed: bool = False
    is_dropped: bool = False
    """A firewall has forgotten the connection, and drops its packets."""


class Connections:
    """The TCP of all kernels, and the firewalls between them."""

    def __init__(self, network: GossipNetwork) -> None:
        self._network = network
        self.rejecting: set[str] = set()
        """Hosts whose firewall answers new connections with a reset, in both directions."""
        self.attempts = 0

    def connect(self, name: str, request: StreamRequest) -> None:
        network = self._network
        host = network.hosts[name]
        socket = host.sockets[request.stream] = Socket(name, host, request.stream)
        self.attempts += 1
        network._later(network.latency, lambda: self._on_syn(socket, request))

    def write(self, name: str, write: StreamWrite) -> None:
        socket = self._network.hosts[name].sockets.get(write.stream)
        if socket is not None:
            socket.unsent += write.data
            if write.close:
                self._release(socket)
            self._send_after(socket, self._network.latency)

    def close(self, socket: Socket, *, after_s: float) -> None:
        """Close it as the kernel does for a dead process; the FIN takes that long."""
        self._release(socket)
        self._send_after(socket, after_s)

    def reset(self, socket: Socket) -> None:
        """Let it receive a reset, or time out; its peer learns nothing."""
        self._run(socket, self._on_error)

    def inject_fin(self, socket: Socket) -> None:
        """Let it receive a FIN that its peer has not sent."""
        self._run(socket, self._on_fin)

    def forget(self, socket: Socket, *, noticed_s: float) -> None:
        """Lose its conntrack entry: nothing passes, until the keepalives end it."""
        for end in filter(None, (socket, socket.peer)):
            end.is_dropped = True
            self._network._later(noticed_s, functools.partial(self.reset, end))

    def _on_syn(self, socket: Socket, request: StreamRequest) -> None:
        network = self._network
        other = network._reach(socket.name, request.to)
        if other is None or socket.is_closed:
            return  # as a packet filter that drops: the machine's own deadline ends it
        if self.rejecting & {socket.name, other}:
            self.reset(socket)
            return
        # the kernel of a frozen host accepts in its place
        socket.peer = Socket(other, network.hosts[other], peer=socket)
        self._run(socket.peer, self._on_accepted)
        self._run(socket, self._on_opened)

    def _send_after(self, socket: Socket, delay_s: float) -> None:
        until = self._network.now + GIVE_UP_S
        self._network._later(delay_s, lambda: self._send(socket, until))

    def _send(self, socket: Socket, until: float) -> None:
        network, peer = self._network, socket.peer
        if peer is None or socket.is_dropped or not socket.host.has_power:
            return
        if (socket.name, peer.name) in network._cuts or not network.hosts[peer.name].has_power:
            if network.now < until:
                network._later(RETRANSMIT_S, lambda: self._send(socket, until))
            else:
                self.reset(socket)
            return
        if not peer.host.is_up:
            self.reset(socket)
            return
        data, socket.unsent = socket.unsent, b""
        for at in range(0, len(data), network.slice):
            self._run(peer, functools.partial(self._on_bytes, data=data[at : at + network.slice]))
        if socket.is_closed:
            self._run(peer, self._on_fin)

    def _run(self, socket: Socket, handler) -> None:
        """Call the handler once the socket's process runs, if it still has the socket."""

        def call() -> None:
            if socket.host.is_up and not socket.is_closed:
                events = handler(socket)
                self._network._note(socket.name, events)

        self._network._at(socket.name, call)

    def _on_accepted(self, socket: Socket) -> list:
        source = socket.peer.host.address
        socket.stream = socket.host.membership.on_stream_accepted(source, now=self._network.now)
        if socket.stream is None:
            self.close(socket, after_s=0)
        else:
            socket.host.sockets[socket.stream] = socket
        return []

    def _on_opened(self, socket: Socket) -> list:
        return socket.host.membership.on_stream_opened(socket.stream, now=self._network.now)

    def _on_bytes(self, socket: Socket, data: bytes) -> list:
        return socket.host.membership.on_stream_bytes(socket.stream, data, now=self._network.now)

    def _on_fin(self, socket: Socket) -> list:
        """As asyncio: the machine may write once more, then the socket is closed."""
        network = self._network
        events = socket.host.membership.on_stream_ended(socket.stream, now=network.now)
        network._flush(socket.name)
        self.close(socket, after_s=network.latency)
        return events

    def _on_error(self, socket: Socket) -> list:
        self._release(socket)
        socket.is_dropped = True  # no FIN follows an error
        return socket.host.membership.on_stream_closed(socket.stream, now=self._network.now)

    def _release(self, socket: Socket) -> None:
        socket.is_closed = True
        socket.host.sockets.pop(socket.stream, None)
