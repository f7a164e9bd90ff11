"""What each program asks the API for: a proxy between both that writes down every request.

It speaks HTTP/1.1 over its own TLS to the programs, and the API server's TLS to the other side, so
that it works alike with every server; bodies and streams pass as they come.
"""

import base64
import select
import socket
import ssl
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Final
from urllib.parse import parse_qsl, urlsplit

import yaml

from ferrolb.model.rbac import Right, right_of
from ferrolb.platform.pki import make_authority, make_server_pair, server_context

START_S: Final = 10.0


@dataclass(frozen=True)
class Made:
    """One request and what was answered."""

    account: str
    line: str
    right: Right | None
    code: int


@dataclass(frozen=True)
class Upstream:
    """The API server behind the proxy."""

    host: str
    port: int
    tls: ssl.SSLContext

    @classmethod
    def of(cls, kubeconfig: Path) -> Upstream:
        cluster = yaml.safe_load(kubeconfig.read_text())["clusters"][0]["cluster"]
        authority = base64.b64decode(cluster["certificate-authority-data"]).decode("ascii")
        url = urlsplit(cluster["server"])
        assert url.hostname is not None
        assert url.port is not None
        return cls(url.hostname, url.port, ssl.create_default_context(cadata=authority))


class RequestRecorder:
    """Use `recording()`. Everything here may be called from any thread."""

    def __init__(self, upstream: Upstream) -> None:
        self._upstream = upstream
        now = datetime.now(UTC)
        self._authority = make_authority(now=now)
        self._tls = server_context(make_server_pair(self._authority, ["127.0.0.1"], now=now))
        self._listeners: list[socket.socket] = []
        self._clients: set[socket.socket] = set()
        self._accepting: list[threading.Thread] = []
        self._serving: list[threading.Thread] = []
        self.made: list[Made] = []

    def rights(self, account: str, *, code: int | None = None) -> set[Right]:
        """Return what an account asked for; with `code` only what was answered so."""
        return {
            one.right
            for one in list(self.made)
            if one.account == account
            and one.right is not None
            and (one.code == code if code is not None else one.code != 403)
        }

    def cluster_at(self, url: str) -> dict[str, str]:
        """Return the entry of a kubeconfig's cluster that reaches this proxy by `url`."""
        authority = base64.b64encode(self._authority.certificate_pem).decode()
        return {"server": url, "certificate-authority-data": authority}

    def listen_tcp(self, account: str) -> str:
        """Return the URL that is `account`'s way to the server."""
        listener = socket.create_server(("127.0.0.1", 0))
        self._listen(account, listener)
        return f"https://127.0.0.1:{listener.getsockname()[1]}"

    def listen_unix(self, account: str, path: Path) -> None:
        """The same by a socket in the file system."""
        listener = socket.socket(socket.AF_UNIX)
        listener.bind(str(path))
        listener.listen()
        self._listen(account, listener)

    def stop(self) -> None:
        """Close every connection and wait for its thread."""
        _end(self._listeners, self._accepting)
        _end(list(self._clients), self._serving)

    def _listen(self, account: str, listener: socket.socket) -> None:
        self._listeners.append(listener)
        self._accepting.append(_start(self._accept, account, listener))

    def _accept(self, account: str, listener: socket.socket) -> None:
        with listener, suppress(OSError):  # until it is shut down
            while True:
                client = self._tls.wrap_socket(
                    listener.accept()[0], server_side=True, do_handshake_on_connect=False
                )
                self._clients.add(client)
                self._serving.append(_start(self._serve, account, client))

    def _serve(self, account: str, client: ssl.SSLSocket) -> None:
        up = self._upstream
        # where the server is not there, the program sees it by the closed connection
        with (
            client,
            suppress(OSError),
            socket.create_connection((up.host, up.port)) as raw,
            up.tls.wrap_socket(raw, server_hostname=up.host) as server,
        ):
            client.do_handshake()
            self._pass_on(account, client, server)
        self._clients.discard(client)

    def _pass_on(self, account: str, client: ssl.SSLSocket, server: ssl.SSLSocket) -> None:
        """Pass everything both ways until either side ends."""
        requests = Requests()
        while True:
            # what has been decrypted already does not make the socket readable
            ready = [end for end in (client, server) if end.pending()]
            ready = ready or select.select([client, server], [], [])[0]
            if client in ready and (data := _decrypted(client)) is not None:
                if not data:
                    return
                requests.feed(data)
                server.sendall(data)
            if server in ready:
                answer = _decrypted(server)
                if answer is None:
                    continue
                if not answer:
                    return
                if requests.lines:
                    # a client asks again only after it has read the answer, so this begins one
                    self._note(account, requests.lines.pop(0), int(answer[9:12]))
                client.sendall(answer)

    def _note(self, account: str, line: str, code: int) -> None:
        method, target, _ = line.split(" ")
        url = urlsplit(target)
        right = right_of(method, url.path, dict(parse_qsl(url.query)))
        self.made.append(Made(account, line, right, code))


def _decrypted(end: ssl.SSLSocket) -> bytes | None:
    """Return what the other side has sent; None: it was for TLS itself."""
    end.setblocking(False)
    try:
        return end.recv(65536)
    except ssl.SSLWantReadError:
        return None
    finally:
        end.setblocking(True)


def _start(
    work: Callable[[str, socket.socket], None], account: str, sock: socket.socket
) -> threading.Thread:
    thread = threading.Thread(target=work, args=(account, sock), daemon=True)
    thread.start()
    return thread


def _end(sockets: list[socket.socket], threads: list[threading.Thread]) -> None:
    """Let the threads that wait for the sockets see their end, and wait for them."""
    for sock in sockets:
        with suppress(OSError):  # the other side was faster
            socket.socket.shutdown(sock, socket.SHUT_RDWR)  # below the TLS that a thread uses
    for thread in threads:
        thread.join(START_S)
        assert not thread.is_alive()


class Requests:
    """Finds the first line of each request in a stream of them."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self._rest = b""
        self._body = 0

    def feed(self, data: bytes) -> None:
        """Take what came next."""
        self._rest += data
        while True:
            skipped = min(self._body, len(self._rest))
            self._rest, self._body = self._rest[skipped:], self._body - skipped
            head, end, rest = self._rest.partition(b"\r\n\r\n")
            if self._body or not end:
                return
            line, *fields = head.decode("latin-1").split("\r\n")
            lengths = [one[15:] for one in fields if one.lower().startswith("content-length:")]
            self.lines.append(line)
            self._rest, self._body = rest, int(lengths[0]) if lengths else 0


@contextmanager
def recording(kubeconfig: Path) -> Iterator[RequestRecorder]:
    """Record what passes to the server of a kubeconfig."""
    recorder = RequestRecorder(Upstream.of(kubeconfig))
    try:
        yield recorder
    finally:
        recorder.stop()
