"""The case `reservations`: what it costs the controller if half of the Services have one.

Each run has a new cluster, and starts with all Services pending. Every second run has reservations.
"""

from dataclasses import replace

from bench.cluster import running_cluster
from bench.controller import until_assigned
from bench.objects import NAMESPACE, POOL_NAME, POOL_NAMESPACE, address_text, service_name
from bench.programs import BenchError
from bench.trial import Trial
from ferrolb.platform.kube import IP_ADDRESS_POOLS, SERVICES


async def measure(trial: Trial) -> None:
    """Assign all addresses in new clusters, by turns without and with reservations."""
    for turn in range(trial.sizes.repeats):
        plain_s, plain_cpu_s = await _assign(trial, f"plain-{turn}", reserved=range(0))
        every_second = range(0, trial.sizes.services, 2)
        all_s, cpu_s = await _assign(trial, f"reserved-{turn}", reserved=every_second)
        trial.record(time_ratio=all_s / plain_s, cpu_ratio=cpu_s / plain_cpu_s)


async def _assign(trial: Trial, name: str, *, reserved: range) -> tuple[float, float]:
    """Return the time and the CPU time in which a new controller serves all Services."""
    (folder := trial.folder / name).mkdir()
    async with running_cluster(replace(trial, folder=folder)) as cluster:
        # in reverse, so that no Service would get its address anyway
        wanted = {service_name(n): address_text(trial.sizes.services - n) for n in reserved}
        if wanted:
            lines = "".join(f"{NAMESPACE}/{service} = {ip}\n" for service, ip in wanted.items())
            await cluster.client.patch(
                IP_ADDRESS_POOLS.path(POOL_NAMESPACE, POOL_NAME),
                {"metadata": {"annotations": {"ferrolb.io/reserve": lines}}},
            )
        await cluster.create_services(trial.sizes.services)
        with cluster.controller() as controller:
            all_s = await until_assigned(cluster, controller) - controller.started
            await controller.until_idle()
            cpu_s = controller.cost().cpu_s
        for service, ip in wanted.items():
            found = await cluster.client.get(SERVICES.path(NAMESPACE, service))
            if f'"{ip}"'.encode() not in found:
                raise BenchError(f"{service} has not got its reserved address")
        return all_s, cpu_s
