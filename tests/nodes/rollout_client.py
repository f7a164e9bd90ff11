"""Asks an address until its input ends, and prints what was lost: rollout_client.py ADDRESS.

It opens 50 connections a second for one request each, and holds ten. When a held one breaks, it
asks that Pod directly whether it still accepts others. Each input line is a Pod's name and IP.
"""

import asyncio
import json
import sys
from collections import Counter

REQUEST = b"GET / HTTP/1.1\r\nHost: lab\r\n\r\n"
PATIENCE_S = 0.9
"""A request is lost if TCP has to repeat its SYN."""
ERRORS = (OSError, EOFError)

counts, pod_ips = Counter(sent=0, lost=0, cut=0), {}


async def ask(reader, writer):
    writer.write(REQUEST)
    return json.loads((await reader.readuntil(b"}\n")).rpartition(b"\r\n")[2])["pod"]


async def answers(address, port):
    async def once():
        reader, writer = await asyncio.open_connection(address, port)
        await ask(reader, writer)
        writer.close()

    try:
        await asyncio.wait_for(once(), PATIENCE_S)
    except ERRORS:
        return False
    return True


async def request(address):
    counts.update(lost=not await answers(address, 80), sent=1)


async def hold(address):
    while True:
        pod = None
        try:
            stream = await asyncio.wait_for(asyncio.open_connection(address, 80), PATIENCE_S)
            while True:
                pod = await asyncio.wait_for(ask(*stream), 3)
                await asyncio.sleep(0.2)
        except ERRORS:
            await asyncio.sleep(0.05)
            counts.update(cut=bool(pod) and await answers(pod_ips[pod], 8080))


def read_pods():
    for line in sys.stdin:
        name, _, ip = line.strip().partition(" ")
        pod_ips[name] = ip or pod_ips.get(name)


async def main(address):
    end = asyncio.get_running_loop().run_in_executor(None, read_pods)
    async with asyncio.TaskGroup() as group:
        held = [group.create_task(hold(address)) for _ in range(10)]
        sys.stdout.write("asking\n")
        sys.stdout.flush()
        while not end.done():
            group.create_task(request(address))
            await asyncio.sleep(0.02)
        for task in held:
            task.cancel()
    json.dump(counts, sys.stdout)


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1]))
