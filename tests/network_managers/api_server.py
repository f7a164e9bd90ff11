"""Stands in for a node's API server: every request gets the status 200 and the node's name.

Arguments: the node's name, the port, and a file with certificate and key.
"""

import asyncio
import json
import socket
import ssl
import sys
from contextlib import closing, suppress


async def main(node, port, identity):
    body = json.dumps({"node": node}) + "\n"
    answer = f"HTTP/1.1 200 OK\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()

    async def serve(reader, writer):
        with closing(writer), suppress(OSError, EOFError):
            while await reader.readuntil(b"\r\n\r\n"):
                writer.write(answer)

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(identity)
    listener = socket.create_server(("", int(port)), family=socket.AF_INET6, dualstack_ipv6=True)
    await (await asyncio.start_server(serve, sock=listener, ssl=context)).serve_forever()


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
