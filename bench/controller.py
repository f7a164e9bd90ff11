"""The case `controller`: it assigns all addresses, restarts, and assigns single ones.

CPU time and writes are measured until the controller is idle. Rejected writes count too.
"""

import asyncio
from typing import Final

from bench.cluster import Cluster, running_cluster
from bench.latency import measure_latency, watching
from bench.objects import service_name
from bench.programs import BenchError, Program
from bench.trial import Trial

_DEADLINE_S: Final = 600.0


async def measure(trial: Trial) -> None:
    async with running_cluster(trial) as cluster:
        await cluster.create_services(trial.sizes.services)
        before = await cluster.writes()
        with cluster.controller(is_metallb=trial.is_metallb) as controller:
            all_s = await until_assigned(cluster, controller) - controller.started
            await controller.until_idle()
            cost, writes = controller.cost(), await cluster.writes() - before
        trial.record(
            all_s=all_s, all_cpu_s=cost.cpu_s, all_writes=writes, peak_rss_mb=cost.peak_rss_mb
        )
        before = await cluster.writes()
        with cluster.controller(is_metallb=trial.is_metallb) as controller:
            await controller.until_idle()
            writes = await cluster.writes() - before
            trial.record(restart_cpu_s=controller.cost().cpu_s, restart_writes=writes)
            await measure_latency(trial, cluster, controller)


async def until_assigned(cluster: Cluster, controller: Program) -> float:
    """Wait until every Service has an address; return when a watch showed the last one."""
    async with watching(cluster, since=cluster.created_version) as addresses:
        seen = asyncio.gather(*(addresses.expect(service_name(n)) for n in cluster.alive))
        for _ in range(int(_DEADLINE_S)):
            controller.check()
            if (await asyncio.wait([seen], timeout=1))[0]:
                return max(seen.result())
    raise BenchError(f"some Services have no address after {_DEADLINE_S:.0f} s")
