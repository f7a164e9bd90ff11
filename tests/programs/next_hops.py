"""Where the router sends the traffic, by the best routes that it has."""

import asyncio

from tests.programs.objects import IP


def next_hops_now(cluster, prefix=f"{IP}/32"):
    return " ".join(sorted(cluster.router.next_hops(prefix)))


async def next_hops_during(cluster, seconds):
    """Return each set of next hops that the router has, also by graceful restart."""
    seen = set()
    for _ in range(round(seconds / 0.1)):
        await asyncio.sleep(0.1)
        seen.add(next_hops_now(cluster))
    return seen
