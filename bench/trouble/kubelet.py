"""A script that answers at the ports of kubelet and service proxy, until its input ends.

Each line of input is the HTTP status of the following answers.
"""

import select
import socket
import sys
import threading
from contextlib import suppress
from http import HTTPStatus


def _answer(connection: socket.socket, status: HTTPStatus) -> None:
    with connection, suppress(OSError):
        if connection.recv(4096):
            head = f"HTTP/1.0 {status.value} {status.phrase}\r\nContent-Length: 0\r\n\r\n"
            connection.sendall(head.encode())


def _main() -> None:
    listeners = [socket.create_server(("", port)) for port in (10250, 10256)]
    sys.stdout.write("ready\n")
    sys.stdout.flush()
    status = HTTPStatus.OK
    while True:
        for readable in select.select([sys.stdin, *listeners], [], [])[0]:
            if readable is not sys.stdin:
                connection, _ = readable.accept()
                threading.Thread(target=_answer, args=(connection, status), daemon=True).start()
            elif line := sys.stdin.readline():
                status = HTTPStatus(int(line))
            else:
                return


if __name__ == "__main__":
    _main()
