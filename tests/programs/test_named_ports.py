"""An edit that leaves no Pod with the named `targetPort`. The open connections still work."""

import pytest
from tests.programs.cluster import REPORT_S, SPEAKERS, in_virtual_time, running
from tests.programs.objects import BGP, LOCAL, SHARERS, pods, portless_pods

RENAMED = pods() | portless_pods(*SPEAKERS)


@pytest.mark.parametrize("policy", [{}, LOCAL], ids=["Cluster", "Local"])
@in_virtual_time
async def test_the_address_stays_on_its_node(policy):
    async with running(SPEAKERS, policy) as cluster:
        cluster.change(RENAMED)
        for _ in range(30):
            assert (await cluster.after(1)).owners == ["n1"]


@pytest.mark.parametrize("policy", [{}, LOCAL], ids=["Cluster", "Local"])
@in_virtual_time
async def test_the_routes_stay(policy):
    async with running(SPEAKERS, BGP, policy) as cluster:
        cluster.change(RENAMED)
        for _ in range(30):
            assert (await cluster.after(1)).next_hops == ["n1", "n2"]


@in_virtual_time
async def test_the_first_pod_with_the_port_gets_the_address():
    async with running(SPEAKERS, LOCAL, RENAMED) as cluster:
        cluster.change(pods("n2"), portless_pods("n1"))
        assert (await cluster.after(REPORT_S)).owners == ["n2"]


@in_virtual_time
async def test_pods_without_the_port_take_no_shared_address_from_a_working_service():
    async with running(SPEAKERS, LOCAL, SHARERS, pods("n1"), pods("n2", of="www")) as cluster:
        assert (await cluster.after(0)).owners == ["n1"]
        cluster.change(pods(), portless_pods("n1"))
        assert (await cluster.after(REPORT_S)).owners == ["n2"]
