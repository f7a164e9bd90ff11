"""Reads from the API every 50 ms, each time by a new connection, until its input ends.

Arguments: the address, and the folder with `ca.crt` and `admin.pem`. For each answer it prints when
it asked and when the answer came, on the monotonic clock. An answer needs etcd's quorum.
"""

import asyncio
import ssl
import sys
import time
from contextlib import suppress

EVERY_S = 0.05
PATIENCE_S = 2.0


async def main(address, folder):
    context, ended = ssl.create_default_context(cafile=f"{folder}/ca.crt"), asyncio.Event()
    context.load_cert_chain(f"{folder}/admin.pem")
    asyncio.get_running_loop().add_reader(sys.stdin, ended.set)

    async def read():
        asked = time.monotonic()
        with suppress(OSError):
            async with asyncio.timeout(PATIENCE_S):
                reader, writer = await asyncio.open_connection(address, 6443, ssl=context)
                try:
                    writer.write(b"GET /api/v1/namespaces/default HTTP/1.0\r\n\r\n")
                    if b" 200 " in await reader.readline():
                        sys.stdout.write(f"{asked} {time.monotonic()}\n")
                        sys.stdout.flush()
                finally:
                    writer.transport.abort()

    async with asyncio.TaskGroup() as group:
        while not ended.is_set():
            group.create_task(read())
            await asyncio.sleep(EVERY_S)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
