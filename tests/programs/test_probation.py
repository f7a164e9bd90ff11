"""A node that has just started gets only the addresses that work through it, and hides no fault.

The hash ranks the nodes as n1, n2, n3 for all addresses. The Pods are on n2 and n3.
"""

import asyncio
from contextlib import asynccontextmanager
from datetime import UTC, datetime
from ipaddress import ip_network

import pytest
from tests.programs.cluster import REPORT_S, in_virtual_time, running
from tests.programs.objects import (
    BGP,
    NODES,
    POOL,
    WEB,
    annotated,
    assigned,
    joined,
    labelled,
    node,
    pods,
    service,
    spec,
)

from ferrolb.decisions.election import elect
from ferrolb.decisions.forwarding import ZONE_LABEL
from ferrolb.diagnostics.collect import ApiSource, SnapshotReader, read_everything
from ferrolb.diagnostics.explain import Examination, cluster_status, explain_node, explain_service
from ferrolb.diagnostics.report import Severity
from ferrolb.model import ServiceKey

PREFIX = ip_network("10.0.0.0/24")
_RANKED_ALIKE = (ip for ip in PREFIX.hosts() if elect(ip, NODES, scores={}) == NODES)
IPS = dict(zip(("web", "a", "b", "c", "d", "e", "unprobed"), _RANKED_ALIKE, strict=False))
OTHERS = ("n2", "n3")
ZONES = {"n1": "a", "n2": "b", "n3": "b"}
PROBED_S = 5
"""Enough for the probers' answers, and for the statuses that follow."""
PROVEN_S = 12
"""Enough for a verdict, and for the report of it."""
SHORT_PROBATION_S = 20
ALARMS = ("event * Warning", "gauge * ferrolb_node_not_serving")

with_both_protocols = pytest.mark.parametrize("protocol", [{}, BGP], ids=["layer 2", "BGP"])


def services(*names):
    patches = [spec(POOL, addresses=[str(PREFIX)])]
    for name in names:
        key = f"Service default/{name}"
        patches += (service(name), pods(*OTHERS, of=name), assigned(key, str(IPS[name])))
        if name == "unprobed":
            patches.append(annotated(key, "forwarding-probes", "false"))
    return joined(*patches)


@asynccontextmanager
async def without_n1(*patches, has_served=False):
    """Yield a cluster in which n1 is down, or has yet to join."""
    programs = NODES if has_served else OTHERS
    async with running(programs, node("n3"), *patches, for_s=PROBED_S) as cluster:
        if has_served:
            await rest(cluster, "n1")
            await cluster.stop("n1")
            cluster.change(annotated("Node n1", "maintenance", None))
        yield cluster


async def boot_n1(cluster, *, for_s=PROBED_S):
    cluster["n1"].has_healthy_proxy = False
    cluster.change(node("n1"))
    cluster.start("n1")
    await asyncio.sleep(1)
    cluster["n1"].has_healthy_proxy = True
    return await cluster.after(for_s)


def announced_by(name, sight):
    return {
        service
        for service, ip in IPS.items()
        if sight.matching(f"status layer2 {service} {name}", f"route {ip}/32 from {name}")
    }


async def rest(cluster, *names):
    cluster.change(*(annotated(f"Node {name}", "maintenance") for name in names))
    return await cluster.after(REPORT_S)


async def read(cluster):
    container = {"image": "ferrolb", "args": ["--ml-bindaddr=$(POD_IP)"]}
    cluster.change(*(spec(f"Pod {name}", containers=[container]) for name in NODES))
    cluster.server.server_time = datetime.now(UTC)
    return await read_everything(SnapshotReader(ApiSource(cluster.server)))


@with_both_protocols
@in_virtual_time
async def test_a_failing_service_holds_back_only_itself(protocol):
    async with without_n1(protocol, services("web", "a", "unprobed")) as cluster:
        cluster["n1"].unserved = {IPS["a"]}
        assert announced_by("n1", await boot_n1(cluster)) == {"web", "unprobed"}

        decisions = await read(cluster)
        examination = Examination(decisions)
        assert cluster_status(decisions).severity is not Severity.ERROR
        assert "addresses of default/a return" in str(explain_node(examination, "n1"))
        answer = explain_service(examination, ServiceKey("default", "a"))
        assert "probes" in str(answer.causes)
        assert answer.severity is not Severity.ERROR

        cluster["n1"].unserved = set()
        sight = await cluster.after(PROBED_S)
        assert announced_by("n1", sight) == {"web", "a", "unprobed"}
        assert not sight.matching(*ALARMS)


@pytest.mark.parametrize("working", ["web", "e"])
@in_virtual_time
async def test_more_services_fail_than_a_sample_has(working):
    async with without_n1(services(*IPS), has_served=True) as cluster:
        cluster["n1"].unserved = {ip for name, ip in IPS.items() if name != working}
        sight = await boot_n1(cluster, for_s=PROVEN_S)
        assert announced_by("n1", sight) == {working, "unprobed"}
        assert not sight.matching(*ALARMS)


@in_virtual_time
async def test_a_service_that_passes_releases_only_its_own_way_through_the_node():
    local = spec(WEB, externalTrafficPolicy="Local") | pods(*NODES)
    async with without_n1(services("web", "a", "unprobed"), local) as cluster:
        cluster["n1"].unserved = {IPS["a"]}
        assert announced_by("n1", await boot_n1(cluster)) == {"web"}


def hinted(kind, names):
    """Give `web` a Pod on each node, with these hints."""
    patch = pods(*NODES)
    for endpoint in patch["EndpointSlice default/web"]["endpoints"]:
        if name := names.get(endpoint["nodeName"]):
            endpoint["hints"] = {kind: [{"name": name}]}
    zones = (labelled(f"Node {name}", ZONE_LABEL, zone) for name, zone in ZONES.items())
    return joined(patch, *zones)


@pytest.mark.parametrize(
    ("kind", "names", "released"),
    [
        ("forNodes", {name: name for name in NODES}, {"web"}),
        ("forZones", ZONES, {"web"}),
        ("forNodes", {"n1": "n1", "n2": "n2"}, {"unprobed"}),
        ("forZones", dict.fromkeys(NODES, "elsewhere"), {"unprobed"}),
    ],
    ids=["same node", "same zone", "ignored, as incomplete", "ignored, as for no node"],
)
@in_virtual_time
async def test_probes_that_hints_keep_on_the_node_prove_no_longer_way(kind, names, released):
    """If the hints are ignored, `web` clears the lane of `unprobed`, but shares a link with `a`."""
    failing = pods("n1", "n2", of="a")
    unprobed = pods("n1", "n3", of="unprobed")
    patches = (services("web", "a", "unprobed"), failing, unprobed, hinted(kind, names))
    async with without_n1(*patches) as cluster:
        cluster["n1"].unserved = {IPS["a"]}
        assert announced_by("n1", await boot_n1(cluster)) == released


@with_both_protocols
@pytest.mark.parametrize("has_served", [True, False], ids=["returned", "new"])
@in_virtual_time
async def test_status_and_maintenance_see_a_node_that_starts_broken(protocol, has_served):
    names = {"web", "unprobed"}
    async with without_n1(protocol, services(*sorted(names)), has_served=has_served) as cluster:
        cluster["n1"].passes_probes = False
        sight = await boot_n1(cluster, for_s=PROVEN_S)
        assert not sight.matching(*ALARMS)
        status = cluster_status(await read(cluster))
        assert (status.severity, status.code) == (Severity.ERROR, "nodeNotServing")
        assert status.details["failover"]["p"]["notServing"] == ["n1"]

        sight = await rest(cluster, "n2")
        assert (announced_by("n1", sight), announced_by("n3", sight)) == (set(), names)
        sight = await rest(cluster, "n3")
        assert not announced_by("n1", sight)
        assert announced_by("n2", sight) | announced_by("n3", sight) == names
        assert "event Node * Warning addressesKept" in sight


@with_both_protocols
@in_virtual_time
async def test_the_last_node_announces_although_its_probes_fail(protocol):
    async with without_n1(protocol, services("web")) as cluster:
        cluster["n1"].passes_probes = False
        assert not announced_by("n1", await boot_n1(cluster))
        excluded = {"labels": {"node.kubernetes.io/exclude-from-external-load-balancers": ""}}
        cluster.change({f"Node {name}": {"metadata": excluded} for name in OTHERS})
        assert announced_by("n1", await cluster.after(REPORT_S)) == {"web"}


@pytest.fixture
def _short_probation(monkeypatch):
    monkeypatch.setattr("ferrolb.decisions.forwarding.probation.PROBATION_S", SHORT_PROBATION_S)


@pytest.mark.usefixtures("_short_probation")
@pytest.mark.parametrize("is_slow", [True, False], ids=["slow", "broken"])
@in_virtual_time
async def test_the_warning_and_the_alert_wait_for_the_end_of_the_probation(is_slow):
    async with without_n1(services("web"), has_served=True) as cluster:
        cluster["n1"].passes_probes = False
        assert not (await boot_n1(cluster, for_s=PROVEN_S)).matching(*ALARMS)
        cluster["n1"].passes_probes = is_slow
        sight = await cluster.after(SHORT_PROBATION_S - PROVEN_S + REPORT_S)
        assert [alarm in sight for alarm in ALARMS] == [not is_slow] * 2
        assert sight.owners == ["n1" if is_slow else "n2"]


@pytest.mark.usefixtures("_short_probation")
@in_virtual_time
async def test_a_failing_service_waits_no_longer_than_the_probation():
    async with without_n1(services("web", "a")) as cluster:
        cluster["n1"].unserved = {IPS["a"]}
        sight = await boot_n1(cluster, for_s=SHORT_PROBATION_S + PROBED_S)
        assert announced_by("n1", sight) == {"web", "a"}
        assert not sight.matching(*ALARMS)
