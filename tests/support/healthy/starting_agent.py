"""A script that answers 503 on the service proxy's health port, for its argument's seconds."""

import asyncio
import sys
from contextlib import closing, suppress


async def _answer(reader, writer):
    with closing(writer), suppress(OSError):
        if await reader.read(4096):
            writer.write(b"HTTP/1.0 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n")


async def _main(seconds):
    with closing(await asyncio.start_server(_answer, "127.0.0.1", 10256)):
        await asyncio.sleep(seconds)


if __name__ == "__main__":
    asyncio.run(_main(float(sys.argv[1])))
