"""BGP routes of a node whose proxy reports its health before it forwards, as Cilium's does."""

import asyncio

import pytest
from tests.programs.cluster import AT_ONCE_S, REPORT_S, in_virtual_time, running
from tests.programs.objects import BGP, NO_PROBES, annotated, node, pods

NODES = ["n1", "n2", "n3"]
OTHERS = ["n2", "n3"]
ROUTED = (BGP, node("n3"), pods(*OTHERS))
ATTACHING_S = 15
"""How long Cilium took from its routes to its program on the node's interface."""
PROBED_S = 5
"""Enough for the probers to try a node again, and to gossip their answers."""


async def reboot(cluster, *names):
    """Return when the startup checks pass. The nodes forward nothing yet."""
    for name in names:
        await cluster.stop(name)
        cluster[name].has_healthy_proxy = False
        cluster[name].passes_probes = False
    cluster.start(*names)
    await asyncio.sleep(REPORT_S)
    for name in names:
        cluster[name].has_healthy_proxy = True


@in_virtual_time
async def test_a_rebooted_node_attracts_no_traffic_until_it_forwards():
    async with running(NODES, *ROUTED, for_s=PROBED_S) as cluster:
        await reboot(cluster, "n1")
        for _ in range(ATTACHING_S):
            sight = await cluster.after(1)
            assert sight.next_hops == OTHERS
        assert not sight.matching("event * Warning*")
        cluster["n1"].passes_probes = True
        assert (await cluster.after(PROBED_S)).next_hops == NODES


@in_virtual_time
async def test_a_restarted_speaker_advertises_without_waiting_for_probes():
    async with running(NODES, *ROUTED) as cluster:
        await cluster.stop("n1")
        cluster["n1"].passes_probes = False
        cluster.start("n1")
        assert (await cluster.after(2 * AT_ONCE_S)).next_hops == NODES


@in_virtual_time
async def test_nodes_in_maintenance_keep_their_routes_until_it_forwards():
    async with running(NODES, *ROUTED) as cluster:
        await reboot(cluster, "n1")
        assert (await cluster.after(REPORT_S)).next_hops == OTHERS
        cluster.change(*(annotated(f"Node {name}", "maintenance") for name in OTHERS))
        assert (await cluster.after(REPORT_S)).next_hops == OTHERS
        cluster["n1"].passes_probes = True
        assert (await cluster.after(PROBED_S)).next_hops == ["n1"]


@in_virtual_time
async def test_nodes_that_reboot_together_never_leave_the_router_without_a_route():
    async with running(NODES, *ROUTED) as cluster:
        await reboot(cluster, *NODES)
        for _ in range(round(PROBED_S / AT_ONCE_S)):
            assert (await cluster.after(AT_ONCE_S)).next_hops
        assert (await cluster.after(PROBED_S)).next_hops == NODES


@pytest.mark.parametrize(
    ("names", "patch"),
    [(NODES, NO_PROBES), (["n1", "n2"], {"Pod n3": None})],
    ids=["no forwarding check", "two nodes"],
)
@in_virtual_time
async def test_routes_do_not_wait_where_no_probe_can_judge(names, patch):
    async with running(names, *ROUTED, patch) as cluster:
        await reboot(cluster, "n1")
        assert (await cluster.after(2 * AT_ONCE_S)).next_hops == names
