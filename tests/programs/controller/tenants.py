"""A controller, a public pool and teams' pools, for tests of who gets which address."""

import asyncio
from contextlib import asynccontextmanager

from tests.programs.cluster import AT_ONCE_S, REPORT_S, bare
from tests.programs.objects import service, spec

RECORD = "ferrolb.io/last-addresses"
NAMED = "metallb.io/address-pool"
GONE_S = 10
PUBLIC = spec("IPAddressPool public", addresses=["10.1.0.0/29", "fd01::/125"])
INTERNAL = spec("IPAddressPool internal", addresses=["10.2.0.0/29"], autoAssign=False)
NO_INTERNAL = {"IPAddressPool internal": None}
SHOP = spec(
    "IPAddressPool shop", addresses=["10.3.0.0/31"], serviceAllocation={"namespaces": ["shop"]}
)
DUAL = {"clusterIPs": ["10.96.0.1", "fd96::1"], "ipFamilyPolicy": "RequireDualStack"}


def balancer(name, annotations=None, **fields):
    made = service("x", **fields)["Service default/x"]
    return {f"Service {name}": made | {"metadata": {"annotations": annotations or {}}}}


def gone(*names):
    return dict.fromkeys(f"Service {name}" for name in names)


def ips(cluster, name):
    status = cluster.get(f"Service {name}").get("status", {})
    return ",".join(entry["ip"] for entry in status.get("loadBalancer", {}).get("ingress", ()))


def record(cluster, name):
    return cluster.get(f"Service {name}")["metadata"]["annotations"].get(RECORD)


async def change(cluster, *patches, wait_s=AT_ONCE_S):
    for patch in patches:
        cluster.change(patch)
        await asyncio.sleep(wait_s)


async def restart(cluster):
    await asyncio.sleep(REPORT_S)
    await cluster.stop("c1")
    cluster.start("c1")
    await asyncio.sleep(REPORT_S)


@asynccontextmanager
async def controlled(*patches, forbidden=()):
    async with bare((), {"Namespace shop": {}, "Pod c2": {}}, *patches) as cluster:
        cluster["c1"].api.forbidden = set(forbidden)
        cluster.start("c1")
        await asyncio.sleep(REPORT_S)
        yield cluster
