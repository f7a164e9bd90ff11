"""Opens a connection to an API server every 10 ms until its input ends; prints the longest gap.

Arguments: the address and the authority's file. A connection counts when its TLS handshake is done.
"""

import asyncio
import ssl
import sys
import time
from contextlib import suppress
from itertools import pairwise


async def main(address, ca_file):
    context, times, ended = ssl.create_default_context(cafile=ca_file), [], asyncio.Event()
    asyncio.get_running_loop().add_reader(sys.stdin, ended.set)

    async def connect():
        with suppress(OSError):
            async with asyncio.timeout(0.5):
                _, writer = await asyncio.open_connection(address, 6443, ssl=context)
            writer.transport.abort()
            times.append(time.monotonic())
            if len(times) == 1:
                sys.stdout.write("connected\n")
                sys.stdout.flush()

    async with asyncio.TaskGroup() as group:
        while not ended.is_set():
            group.create_task(connect())
            await asyncio.sleep(0.01 - time.monotonic() % 0.01)
        times.append(time.monotonic())
    sys.stdout.write(f"{max(later - at for at, later in pairwise(times))}\n")


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
