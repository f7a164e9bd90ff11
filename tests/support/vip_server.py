"""Stands in for an API server: answers every request with status 200 and an empty JSON object.

Arguments: the address to listen on, the port, and the folder with `server.crt` and `server.key`.
After SIGUSR1 it does what a real server does while its node shuts down: connections stay open, the
status is 500, and a request that needs etcd waits.
"""

import asyncio
import signal
import socket
import ssl
import sys
from contextlib import closing, suppress

IS_ENDING = asyncio.Event()


async def answer(reader, writer):
    with closing(writer), suppress(OSError, EOFError):
        while request := await reader.readuntil(b"\r\n\r\n"):
            status = 500 if IS_ENDING.is_set() else 200
            if IS_ENDING.is_set() and b"exclude=etcd" not in request:
                await asyncio.Event().wait()
            writer.write(b"HTTP/1.1 %d X\r\nContent-Length: 3\r\n\r\n{}\n" % status)


async def main(host, port="6443", folder="."):
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, IS_ENDING.set)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(f"{folder}/server.crt", f"{folder}/server.key")
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    listener = socket.create_server((host, int(port)), family=family, dualstack_ipv6=host == "::")
    await (await asyncio.start_server(answer, sock=listener, ssl=context)).serve_forever()


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
