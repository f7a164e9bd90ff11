"""The case `takeover`: from the leader's SIGTERM to its successor's first assignment.

No Service requests an address or a pool; such requests would make the takeover slower.
"""

import asyncio
import time
from contextlib import AsyncExitStack
from typing import Final

from bench.cluster import Cluster, running_cluster
from bench.controller import until_assigned
from bench.objects import NAMESPACE
from bench.programs import BenchError, Program
from bench.trial import Trial
from ferrolb.platform.kube import SERVICES

_DEADLINE_S: Final = 120.0
_POLL_S: Final = 0.01


async def measure(trial: Trial) -> None:
    """Let one standby after the other take over."""
    async with running_cluster(trial) as cluster, AsyncExitStack() as programs:
        await cluster.create_services(trial.sizes.standby_services)
        leader = programs.enter_context(cluster.controller())
        await until_assigned(cluster, leader)
        for _ in range(trial.sizes.repeats):
            await leader.until_idle()
            standby = programs.enter_context(cluster.controller())
            await standby.until_idle()
            began, before = time.monotonic(), standby.cost()
            leader.popen.terminate()
            await _assign_one(cluster, standby)
            trial.record(
                takeover_s=time.monotonic() - began, cpu_s=standby.cost().cpu_s - before.cpu_s
            )
            leader = standby


async def _assign_one(cluster: Cluster, standby: Program) -> None:
    path = SERVICES.path(NAMESPACE, cluster.next_name())
    try:
        async with asyncio.timeout(_DEADLINE_S):
            while not standby.has_printed("became leader"):
                standby.check()
                await asyncio.sleep(_POLL_S)
            await cluster.create_service()
            while b'"ingress"' not in await cluster.client.get(path):
                standby.check()
                await asyncio.sleep(2 * _POLL_S)
    except TimeoutError as error:
        raise BenchError(f"the standby assigned nothing within {_DEADLINE_S:.0f} s") from error
