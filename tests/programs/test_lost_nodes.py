"""After the loss of a node or its cable, the commands tell the dead Services from the working."""

import asyncio
from contextlib import asynccontextmanager
from ipaddress import ip_address

import pytest
from tests.programs.asking import containers, explain, explain_node, status, text_of
from tests.programs.cluster import ALL, in_virtual_time, running
from tests.programs.objects import (
    BGP,
    NODES,
    POOL,
    WEB,
    flags,
    joined,
    link,
    node,
    pods,
    service,
    spec,
)

from ferrolb.diagnostics.report import Severity

pytestmark = pytest.mark.rule("ASK-1")

HOMES = {
    "lost": ("n1",),
    "lost2": ("n1",),
    "local": ("n1",),
    "half": ("n1", "n2"),
    "a": ("n2",),
    "b": ("n3",),
    "c": ("n2", "n3"),
    "d": ("n3",),
}
WORKING = ("a", "b", "c", "d")
REPORTED_S = 15


def key(name):
    return f"Service default/{name}"


@asynccontextmanager
async def three_nodes(*patches):
    services = (joined(service(name), pods(*homes, of=name)) for name, homes in HOMES.items())
    async with running(
        (*ALL, "n3"),
        node("n3"),
        containers(NODES),
        spec(POOL, addresses=["10.0.0.0/27"]),
        {WEB: None},
        *services,
        spec(key("local"), externalTrafficPolicy="Local"),
        *patches,
        for_s=20,
    ) as cluster:
        yield cluster


def strand_pods(cluster):
    """The proxies of the other nodes no longer reach the Pods on n1."""
    ingresses = (cluster.get(key(name))["status"]["loadBalancer"] for name in ("lost", "lost2"))
    ips = {ip_address(each["ingress"][0]["ip"]) for each in ingresses}
    cluster["n2"].unserved = cluster["n3"].unserved = ips


def pull_cable(cluster):
    cluster.change(link("n1", "eth0", has_carrier=False))


def pull_both_cables(cluster):
    pull_cable(cluster)
    cluster["n1"].api.cut()


async def health(cluster):
    answer = await status(cluster)
    found = answer.details["services"]["health"]
    return {name: found[f"default/{name}"] for name in HOMES}, text_of(answer)


async def node_tones(cluster):
    return [(await explain_node(cluster, name)).tone for name in NODES]


@pytest.mark.parametrize(("steers", "half"), [(True, "ok"), (False, "inDoubt")])
@pytest.mark.parametrize("fault", [pull_cable, pull_both_cables])
@in_virtual_time
async def test_only_the_services_with_pods_on_the_lost_node_are_blamed(fault, steers, half):
    async with three_nodes(flags("speaker", avoids_dead_pods=steers)) as cluster:
        fault(cluster)
        strand_pods(cluster)
        await asyncio.sleep(REPORTED_S)
        found, text = await health(cluster)
        failing = dict.fromkeys(("lost", "lost2", "local"), "failing")
        assert found == failing | {"half": half} | dict.fromkeys(WORKING, "ok")
        assert "all ready Pods of default/lost, default/lost2 are on" in text
        text += text_of(await explain(cluster, key("lost")))
        assert ("firewall" in text, "targetPort" in text) == (False, False)
        assert await node_tones(cluster) == [Severity.ERROR, Severity.OK, Severity.OK]
        assert "may announce" not in (await explain_node(cluster, "n1")).verdict
        for name in WORKING:
            causes = (await explain(cluster, key(name))).causes
            assert not any("n1," in cause.text for cause in causes if cause.subject == "next")


@in_virtual_time
async def test_a_repaired_cable_ends_all_findings():
    async with three_nodes() as cluster:
        pull_cable(cluster)
        await asyncio.sleep(REPORTED_S)
        cluster.change(link("n1", "eth0", has_carrier=True))
        await asyncio.sleep(REPORTED_S)
        assert {*(await health(cluster))[0].values()} == {"ok"}


@in_virtual_time
async def test_a_node_behind_a_dead_switch_port_is_the_one_at_fault():
    async with three_nodes() as cluster:
        layer2 = {name: (await explain(cluster, key(name))).details["nodes"] for name in WORKING}
        cluster["n1"].is_cut = True
        strand_pods(cluster)
        await asyncio.sleep(REPORTED_S)
        found, text = await health(cluster)
        elsewhere = [name for name in WORKING if layer2[name] != ["n1"]]
        assert {found[name] for name in elsewhere} == {"ok"}
        assert "ok" not in {found["lost"], found["lost2"], found["local"]}
        assert "targetPort" not in text
        assert await node_tones(cluster) == [Severity.ERROR, Severity.OK, Severity.OK]


@in_virtual_time
async def test_a_closed_gossip_port_does_not_cut_a_node_off_from_its_pods():
    async with three_nodes() as cluster:
        cluster["n1"].drops_gossip = True
        await asyncio.sleep(REPORTED_S)
        found, text = await health(cluster)
        assert "failing" not in found.values()
        assert "open port 7946" in text


@in_virtual_time
async def test_pods_that_still_answer_probes_are_not_called_lost():
    homes = (pods("n1", of=name) for name in HOMES)
    async with three_nodes(*homes) as cluster:
        pull_cable(cluster)
        await asyncio.sleep(REPORTED_S)
        assert (await health(cluster))[0]["lost"] == "ok"


@in_virtual_time
async def test_a_node_whose_addresses_are_kept_for_it_does_not_announce_nothing():
    async with running(ALL, containers()) as cluster:
        await cluster.kill("n1")
        cluster.change({"Pod n1": {"status": {"phase": "Failed"}}})
        await asyncio.sleep(5)
        assert (await explain(cluster)).details["nodes"] == ["n1"]
        assert "keeps its addresses" in (await explain_node(cluster, "n1")).verdict


@in_virtual_time
async def test_the_dead_services_are_found_where_not_all_are_examined(monkeypatch):
    monkeypatch.setattr("ferrolb.diagnostics.explain.service_counts.MAX_EXPLAINED", 5)
    async with three_nodes() as cluster:
        pull_cable(cluster)
        strand_pods(cluster)
        await asyncio.sleep(REPORTED_S)
        found = (await status(cluster)).details["services"]["health"]
        assert {found[f"default/{name}"] for name in ("lost", "lost2", "local")} == {"failing"}


@pytest.mark.parametrize("has_route", [False, True])
@in_virtual_time
async def test_routed_services_are_in_doubt_only_while_the_lost_node_has_a_route(has_route):
    async with three_nodes(BGP, spec(POOL, addresses=["10.8.0.0/27"])) as cluster:
        pull_cable(cluster)
        strand_pods(cluster)
        if not has_route:
            cluster.router.refuse("n1")
        await asyncio.sleep(REPORTED_S)
        assert ("n1" in cluster.router.next_hops("10.8.0.0/32")) is has_route
        found, _ = await health(cluster)
        assert {found[name] for name in WORKING} == {"inDoubt" if has_route else "ok"}
        assert found["lost"] == "failing"
        assert await node_tones(cluster) == [Severity.ERROR, Severity.OK, Severity.OK]
