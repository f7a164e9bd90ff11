"""Runs the lab's backend in a Pod's own network namespace: pod.py NAME IP..."""

import asyncio
import sys

from ferrolb.sandbox.lab.status import PodStatus
from ferrolb.sandbox.lab.workloads.backend import Backend


async def serve(name: str, *ips: str) -> None:
    pod = PodStatus(namespace="default", name=name, node=name, ips=ips)
    await Backend(pod, [("TCP", 8080)]).open()
    await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(serve(*sys.argv[1:]))
