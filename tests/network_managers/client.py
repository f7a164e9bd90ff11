"""A client of some URLs, until its input ends. Then it prints what it has seen of each, as JSON.

To each URL it keeps one connection open and in use, and opens another one every 50 ms.
"""

import asyncio
import json
import ssl
import sys
import time
from contextlib import suppress
from itertools import pairwise
from urllib.parse import urlsplit

_PAUSE_S = 0.05
_ANSWER_S = 15.0
_REQUEST = b"GET / HTTP/1.1\r\nHost: lab\r\nConnection: keep-alive\r\n\r\n"


async def _open(url):
    context = None
    if url.scheme == "https":
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    async with asyncio.timeout(_ANSWER_S):
        return await asyncio.open_connection(url.hostname, url.port, ssl=context)


async def _survives(stream, end):
    """Return whether every request is answered. The last one follows the end."""
    (reader, writer), is_last = stream, False
    try:
        while not is_last:
            is_last = end.done()
            writer.write(_REQUEST)
            async with asyncio.timeout(_ANSWER_S):
                await reader.readuntil(b"}\n")
            await asyncio.sleep(_PAUSE_S)
    except OSError, EOFError:
        return False
    return True


async def _longest_gap(url, end):
    """Return the longest time between two new connections. The last one follows the end."""
    times = [time.monotonic()]

    async def connect():
        with suppress(OSError):
            async with asyncio.timeout(0.5):
                _, writer = await asyncio.open_connection(url.hostname, url.port)
            writer.close()
            times.append(time.monotonic())

    async with asyncio.TaskGroup() as group:
        while not end.done():
            group.create_task(connect())
            await asyncio.sleep(_PAUSE_S)
        ended = time.monotonic()
        while times[-1] < ended and time.monotonic() < ended + _ANSWER_S:
            group.create_task(connect())
            await asyncio.sleep(_PAUSE_S)
        times.append(time.monotonic())
    return round(max(later - at for at, later in pairwise(times)), 2)


async def main(*texts):
    urls = [*map(urlsplit, texts)]
    streams = [await _open(url) for url in urls]
    sys.stdout.write("open\n")
    sys.stdout.flush()
    end = asyncio.get_running_loop().run_in_executor(None, sys.stdin.read)
    seen = await asyncio.gather(
        *(
            asyncio.gather(_longest_gap(url, end), _survives(stream, end))
            for url, stream in zip(urls, streams, strict=True)
        )
    )
    json.dump({url.hostname: one for url, one in zip(urls, seen, strict=True)}, sys.stdout)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
