"""What the speakers have written to the API server."""

import asyncio
import time
from pathlib import Path
from typing import Final

from prometheus_client.parser import text_string_to_metric_families

from bench.programs import BenchError
from ferrolb.model import array_at, text_at
from ferrolb.platform.kube import SERVICE_L2_STATUSES, ApiClient, ApiPath, connect, parse_object
from ferrolb.platform.runtime import DEFAULT_NAMESPACE

_DEADLINE_S: Final = 300.0
_QUIET_S: Final = 3.0
"""Without a write for so long, speakers have reported everything."""
_POLL_S: Final = 1.0
"""A real server needs a tenth of a second to show its counters."""

_COUNTED = "apiserver_request_total{"
_WRITES = frozenset({"POST", "PUT", "PATCH", "DELETE", "APPLY"})
_OURS = frozenset(
    {
        "addresspools",
        "bfdprofiles",
        "bgpadvertisements",
        "bgppeers",
        "communities",
        "configurationstates",
        "events",
        "frrconfigurations",
        "ipaddresspools",
        "l2advertisements",
        "namespaces",
        "nodes",
        "pods",
        "secrets",
        "servicebgpstatuses",
        "servicel2statuses",
        "services",
        "endpointslices",
        "configmaps",
    }
)
"""What the programs ask for. A real API server also counts what it asks of itself."""


async def count_writes(client: ApiClient) -> int:
    """Ask the server; a real one needs a tenth of a second for that."""
    return writes_in((await client.get(ApiPath("/metrics"))).decode())


async def await_last_write(kubeconfig: Path) -> int:
    """Wait until nothing has been written for a while; return the number of writes."""
    async with connect(kubeconfig) as client:
        seen, since = -1, time.monotonic()
        deadline = since + _DEADLINE_S
        while time.monotonic() < since + _QUIET_S:
            if time.monotonic() > deadline:
                raise BenchError(f"writes still come after {_DEADLINE_S:.0f} s")
            if (writes := await count_writes(client)) != seen:
                seen, since = writes, time.monotonic()
            await asyncio.sleep(_POLL_S)
    return seen


async def read_statuses(kubeconfig: Path) -> dict[str, str]:
    """Return the node of each ServiceL2Status, by the object's name."""
    async with connect(kubeconfig) as client:
        found = parse_object(await client.list_page(SERVICE_L2_STATUSES.path(DEFAULT_NAMESPACE)))
    return {
        text_at(one, "metadata", "name"): text_at(one, "status", "node")
        for one in array_at(found, "items")
    }


def writes_in(metrics: str) -> int:
    """Return the writes that a server's `/metrics` show, including refused ones."""
    # a real server shows two megabytes of other series
    lines = [line for line in metrics.splitlines() if line.startswith(_COUNTED)]
    return sum(
        int(sample.value)
        for family in text_string_to_metric_families("\n".join([*lines, ""]))
        for sample in family.samples
        if sample.labels["verb"] in _WRITES and sample.labels["resource"] in _OURS
    )
