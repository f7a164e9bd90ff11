"""Carries out in a running cluster the changes about which `plan` was asked."""

import asyncio
from contextlib import asynccontextmanager

from tests.programs.authors import ROUTERS
from tests.programs.cluster import bare
from tests.programs.objects import (
    OWN,
    dual_stack,
    flags,
    joined,
    link,
)
from tests.programs.operations import drain, revive
from tests.programs.places import observe

from ferrolb.diagnostics.collect import ApiSource, SnapshotReader
from ferrolb.diagnostics.snapshot import Decisions

OBJECT_S = 2**-6
"""Between two objects of one `kubectl apply`."""
SETTLE_S = 9
HANDOVER_S = 31
"""An old owner that does not hear the new one, on another interface, goes on for 30 s."""


@asynccontextmanager
async def installed(author, *patches):
    """Yield a cluster with the objects of an author, whose programs have just been started."""
    classes = (flags(program, lb_class=author.lb_class) for program in ("controller", "speaker"))
    async with bare(author.nodes, *map(_cables, author.nodes), *classes, *patches) as cluster:
        for address in ROUTERS.values():
            cluster.add_router(address, asn=1)
        cluster.apply(*author.cluster())
        cluster.start("c1")
        cluster.deploy(*author.nodes)
        yield cluster


def _cables(name):
    number = int(name[1:])
    return joined(dual_stack(name), link(name, "eth1", f"10.1.9.{number}/16") if number % 2 else {})


async def settle(cluster):
    await asyncio.sleep(SETTLE_S)
    advertisements = cluster.server.objects["l2advertisements"].values()
    has_interfaces = any("interfaces" in one["spec"] for one in advertisements)
    if has_interfaces or (found := observe(cluster)) is None:
        await asyncio.sleep(HANDOVER_S)
        found = observe(cluster)
    assert found is not None, "the status objects differ from the answers on the wire"
    return found


async def carry_out(cluster, intent):
    for kind, *key in intent.deleted:
        cluster.server.remove(kind.lower() + "s", tuple(key))
        await asyncio.sleep(OBJECT_S)
    for obj in intent.applied:
        cluster.apply(obj)
        await asyncio.sleep(OBJECT_S)
    for name in intent.drained:
        await drain(cluster, name)


async def recover(cluster, intent):
    """Restart drained nodes, and delete invalid objects: their accepted versions cannot be read."""
    for name in intent.drained:
        revive(cluster, name)
    is_changed = bool(intent.drained)
    states = cluster.server.objects["configurationstates"].values()
    if is_changed or any(one["status"].get("result") == "Invalid" for one in states):
        survey = SnapshotReader(ApiSource(cluster.server))
        await survey.read_configuration()
        state = Decisions(survey.snapshot())
        errors = [
            *state.pools.errors,
            *(one for name in state.snapshot.nodes for one in state.bgp(name).errors),
        ]
        for kind, name in sorted({(one.object.kind, one.object.name) for one in errors}):
            cluster.server.remove(kind.lower() + "s", (OWN, name))
            is_changed = True
    return is_changed
