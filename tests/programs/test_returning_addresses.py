"""When a layer-2 address returns to the highest-ranked node."""

import pytest
from tests.programs.cluster import REPORT_S, in_virtual_time, running
from tests.programs.objects import (
    FAILBACK,
    LAYER2,
    LOCAL,
    NODES,
    NOT_KEEPING,
    SELECTED,
    annotated,
    condition,
    labelled,
    node,
    pods,
    portless_pods,
    spec,
)

from ferrolb.decisions.election import PROTOCOL

NEVER = annotated(LAYER2, "failback", "never")
PREFERRED = spec(LAYER2, preferredNodeSelectors=[{"weight": 1, "preference": SELECTED[0]}])
THREE = (LOCAL, node("n3"))
VERDICT_S = 15
"""Enough for the forwarding check to move an address."""
REPAIR_S = 75
"""A repaired node must pass the check for a minute."""


async def owners_after(cluster, *changes):
    for change in changes:
        cluster.change(change)
        sight = await cluster.after(REPORT_S)
    return sight.owners


async def restart(cluster, name, protocol=PROTOCOL):
    await cluster.stop(name)
    await cluster.after(0.5)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("ferrolb.speaker.members.metadata.PROTOCOL", protocol)
        cluster.start(name)
        await cluster.after(4)


@pytest.mark.parametrize(("annotation", "owner"), [({}, "n1"), (NEVER, "n2")])
@in_virtual_time
async def test_a_new_replica_takes_a_local_address_unless_told_not_to(annotation, owner):
    async with running(NODES, *THREE, annotation, pods("n2")) as cluster:
        assert await owners_after(cluster, pods("n1", "n2")) == [owner]


@in_virtual_time
async def test_a_rollout_only_postpones_the_return():
    async with running(NODES, *THREE, NOT_KEEPING, pods("n2", "n3")) as cluster:
        assert await owners_after(cluster, pods(*NODES, terminating=["n3"])) == ["n2"]
        assert await owners_after(cluster, pods("n1", "n2")) == ["n1"]


@in_virtual_time
async def test_a_preferred_node_gets_the_address_back_after_a_rollout_without_it():
    async with running(NODES, *THREE, PREFERRED, labelled("Node n3"), pods("n2")) as cluster:
        assert await owners_after(cluster, pods("n1", "n2", terminating=["n1"])) == ["n2"]
        assert await owners_after(cluster, pods("n1", "n2"), pods(*NODES)) == ["n3"]


@pytest.mark.parametrize(
    ("wish", "owner"),
    [({}, "n2"), (FAILBACK, "n1"), (PREFERRED | labelled("Node n1"), "n1"), (PREFERRED, "n2")],
    ids=["none", "failback", "higher weight", "equal weight"],
)
@in_virtual_time
async def test_what_the_user_writes_overrules_the_pin_of_a_fault(wish, owner):
    async with running(NODES, node("n3"), pods("n2", "n3"), for_s=VERDICT_S) as cluster:
        cluster["n1"].passes_probes = False
        assert (await cluster.after(VERDICT_S)).owners == ["n2"]
        cluster["n1"].passes_probes = True
        assert (await cluster.after(REPAIR_S)).owners == ["n2"]
        assert await owners_after(cluster, wish) == [owner]


@pytest.mark.parametrize(("absent", "pods_at", "wait_s"), [("n1", NODES, 60), ("n4", NODES[1:], 0)])
@in_virtual_time
async def test_a_failback_waits_only_for_a_better_nodes_speaker(absent, pods_at, wait_s):
    async with running([*NODES, "n4"], *THREE, node("n4"), pods("n3")) as cluster:
        await cluster.stop(absent)
        assert await owners_after(cluster, pods(*pods_at)) == ["n3" if wait_s else "n2"]
        assert (await cluster.after(wait_s)).owners == ["n2"]


@pytest.mark.parametrize(("ready", "owner"), [("True", "n3"), ("Unknown", "n2")])
@in_virtual_time
async def test_a_failback_waits_for_an_unmet_speaker_only_if_its_node_is_ready(ready, owner):
    async with running(NODES, *THREE, pods("n3")) as cluster:
        await cluster.stop("n1")
        cluster.change(condition("n1", "Ready", ready))
        await restart(cluster, "n2")
        assert await owners_after(cluster, pods(*NODES)) == [owner]
        assert (await cluster.after(60)).owners == ["n2"]


@pytest.mark.parametrize(("blind", "pods_at", "wait_s"), [("n1", NODES, 60), ("n4", NODES[1:], 0)])
@in_virtual_time
async def test_a_failback_waits_only_for_a_better_nodes_api_server(blind, pods_at, wait_s):
    async with running([*NODES, "n4"], *THREE, node("n4"), pods("n3")) as cluster:
        cluster[blind].api.cut()
        assert await owners_after(cluster, {}, pods(*pods_at)) == ["n3" if wait_s else "n2"]
        assert (await cluster.after(wait_s)).owners == ["n2"]


@pytest.mark.parametrize("sees_the_pod", [False, True])
@in_virtual_time
async def test_a_returning_pod_is_served_while_the_owner_lacks_the_api_server(sees_the_pod):
    async with running(NODES, node("n3")) as cluster:
        assert await owners_after(cluster, pods()) == []
        if sees_the_pod:
            assert await owners_after(cluster, pods("n2")) == ["n1"]
        cluster["n1"].api.cut()
        assert await owners_after(cluster, {}, pods("n2")) == ["n1" if sees_the_pod else "n2"]


@in_virtual_time
async def test_an_owner_that_has_the_api_server_again_serves_a_returning_pod_itself():
    async with running(NODES, node("n3")) as cluster:
        assert await owners_after(cluster, pods()) == []
        cluster["n1"].api.cut()
        await cluster.after(REPORT_S)
        cluster["n1"].api.mend()
        await cluster.after(VERDICT_S)
        cluster.change(pods("n2"))
        assert (await cluster.after(1)).owners == ["n1"]


@pytest.mark.parametrize(("protocol", "owner"), [(PROTOCOL, "n2"), (0, "n1")])
@in_virtual_time
async def test_a_pod_without_the_port_counts_only_beside_a_speaker_without_records(protocol, owner):
    async with running(NODES, *THREE, FAILBACK, pods("n2"), portless_pods("n1")) as cluster:
        await restart(cluster, "n3", protocol)
        assert (await cluster.after(REPORT_S)).owners == [owner]
