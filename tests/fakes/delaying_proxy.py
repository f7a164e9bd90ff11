"""One controller's path to the API server, on which a test delays writes and cuts the network."""

import re
import select
import socket
import ssl
import threading
from contextlib import suppress
from typing import override

from tests.roles.recording import RequestRecorder, Upstream, _decrypted


class DelayingProxy(RequestRecorder):
    """Reads the requests of a controller, which speaks HTTP/1.1 over TLS to it."""

    def __init__(self, upstream: Upstream) -> None:
        super().__init__(upstream)
        self.holds_writes = False
        """Writes of addresses go to `held`, and are never answered."""
        self.held: dict[str, bytes] = {}
        """By the name of the Service."""
        self.may_lead = True
        """False: writes of the Lease fail, so that a slow machine causes no takeover."""
        self.connected = threading.Event()
        self.connected.set()
        self._watches: set[socket.socket] = set()
        self._stalled: set[socket.socket] = set()

    def stall_watches(self) -> None:
        """Let the open watches of Services and pools deliver nothing more."""
        self._stalled = set(self._watches)

    def forget_watches(self) -> None:
        self._watches.clear()

    def is_watching(self) -> bool:
        """Return whether both of those watches have been opened."""
        return len(self._watches) >= 2

    def deliver(self) -> list[int]:
        """Send the held writes, also if their sender has died; return the status codes."""
        up, codes = self._upstream, []
        while self.held:
            with (
                socket.create_connection((up.host, up.port)) as raw,
                up.tls.wrap_socket(raw, server_hostname=up.host) as server,
            ):
                server.sendall(self.held.popitem()[1])
                codes.append(int(server.recv(65536)[9:12]))
        return codes

    @override
    def stop(self) -> None:
        self.connected.set()
        super().stop()

    @override
    def _pass_on(self, account: str, client: ssl.SSLSocket, server: ssl.SSLSocket) -> None:
        for side in (client, server):
            side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with suppress(EOFError):
            while True:
                ready = [server] if server.pending() else select.select([client, server], [], [])[0]
                self.connected.wait()
                if client in ready:
                    self._forward(client, server)
                elif (answer := _decrypted(server)) == b"":
                    return
                elif answer and client not in self._stalled:
                    client.sendall(answer)

    def _forward(self, client: ssl.SSLSocket, server: ssl.SSLSocket) -> None:
        request = _read_request(client)
        if not self.may_lead and re.match(rb"(PUT|POST) \S+/leases", request):
            raise EOFError
        if re.match(rb"GET \S+(/services|system/ipaddresspools)\?watch", request):
            self._watches.add(client)
        write = re.match(rb"PATCH \S+/services/([^/]+)/status", request)
        if self.holds_writes and write and b'"ingress"' in request:
            self.held[write[1].decode()] = request
        else:
            server.sendall(request)
        if re.match(rb"PUT \S+/leases", request):
            # a stopping controller waits only 1 s, and its disconnect would cancel the release
            client.sendall(server.recv(65536))


def _read_request(client: ssl.SSLSocket) -> bytes:
    request = b""
    while data := client.recv(65536):
        request += data
        head, end, body = request.partition(b"\r\n\r\n")
        length = re.search(rb"(?i)content-length: (\d+)", head)
        if end and len(body) >= (int(length[1]) if length else 0):
            return request
    raise EOFError
