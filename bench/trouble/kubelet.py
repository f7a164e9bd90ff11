"""A script that answers at the ports of kubelet and service proxy, until its input ends."""

import select
import socket
import sys
import threading
from contextlib import suppress


def _answer(connection: socket.socket) -> None:
    with connection, suppress(OSError):
        if connection.recv(4096):
            connection.sendall(b"HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n")


def _main() -> None:
    listeners = [socket.create_server(("", port)) for port in (10250, 10256)]
    sys.stdout.write("ready\n")
    sys.stdout.flush()
    while sys.stdin not in (readable := select.select([sys.stdin, *listeners], [], [])[0]):
        for listener in readable:
            threading.Thread(target=_answer, args=listener.accept()[:1], daemon=True).start()


if __name__ == "__main__":
    _main()
