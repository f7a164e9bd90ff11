"""Running speakers, `explain`, `plan` and the observer name the same nodes, in random clusters."""

import asyncio
import zipfile

import pytest
from tests.fakes.memory_api import merge
from tests.programs import asking
from tests.programs.asking import survey
from tests.programs.authors import RuleAuthor
from tests.programs.cluster import run_programs
from tests.programs.manifests import network_down
from tests.programs.objects import (
    flags,
    node_addresses,
    status,
)
from tests.programs.operations import cordon
from tests.programs.planned_changes import installed, settle
from tests.support.cluster import advertisement, pool, service
from tests.support.observing import NODES, Observed, endpoints
from tests.support.repetitions import amount

from ferrolb.diagnostics.collect import ApiSource, Explainer, Intent, SnapshotReader, gather
from ferrolb.diagnostics.collect.archive import Archive
from ferrolb.diagnostics.collect.archived import ArchiveSource
from ferrolb.diagnostics.plan import Target
from ferrolb.model import OTHER_PODS_ANNOTATION, ServiceKey

SERVICES = [f"s{number}" for number in range(6)]
CHANGES = 3
REPORTED_S = 5
OBSERVED = {
    "nodes": "Node",
    "services": "Service",
    "endpointslices": "EndpointSlice",
    "ipaddresspools": "IPAddressPool",
    "l2advertisements": "L2Advertisement",
    "bgpadvertisements": "BGPAdvertisement",
    "bgppeers": "BGPPeer",
    "servicel2statuses": "ServiceL2Status",
    "servicebgpstatuses": "ServiceBGPStatus",
}


class Author(RuleAuthor):
    """Writes clusters in which each of the election's rules decides now and then."""

    lb_class = ""

    def __init__(self, seed):
        super().__init__(seed)
        self.nodes = NODES

    def scope(self):
        return self.some(0.2, nodeSelectors=self.selectors())

    def pods(self, name):
        homes = self.sample(NODES, self.randint(1, 3))
        ending = homes[:1] if self.random() < 0.25 else []
        ports = [{"port": 80, "protocol": self.choice(["TCP", "UDP"])}]
        return endpoints(name, *homes, terminating=ending) | {"ports": ports}

    def own_service(self, name):
        request = "metallb.io/loadBalancerIPs"
        shared = {"metallb.io/allow-shared-ip": "key", OTHER_PODS_ANNOTATION: "true"}
        kinds = [
            {},
            {request: "10.0.0.99", **shared},
            {request: f"10.0.0.20{self.randint(1, 3)}"},
            {"ferrolb.io/address-count": "2"},
        ]
        return service(
            name,
            annotations=self.choices(kinds, [2, 3, 1, 1])[0],
            ports=[{"port": 80 + SERVICES.index(name)}],
            selector={"app": name},
            ipFamilyPolicy="SingleStack",
            externalTrafficPolicy=self.choice(["Local", "Local", "Cluster"]),
        )

    def cluster(self):
        yield from map(self.node, NODES)
        yield pool("a", "10.0.0.0/24")
        if self.random() < 0.7:
            preferred = [{"weight": 10, "preference": self.selectors()[0]}]
            layer2 = advertisement(
                **self.scope(), **self.some(0.2, preferredNodeSelectors=preferred)
            )
            yield self.annotated(layer2, 0.2, failback="never", placement="spread")
        else:
            yield merge(self.bgp(), {"spec": {"peers": None}})
            yield merge(self.peer(), {"spec": {"peerAddress": "10.9.0.1", "nodeSelectors": None}})
        for name in SERVICES:
            yield from (self.pods(name), self.own_service(name))

    def change(self):
        if self.random() < 0.3:
            return self.node(self.choice(NODES))
        return self.pods(self.choice(SERVICES))


def nodes_of(place):
    layer2 = {place["layer2"], *place.get("layer2ByAddress", {}).values()}
    return {*layer2, *place["bgp"]} - {None}


async def check_plan(cluster, places):
    everything = Intent(deleted=[Target("Service", "default", name) for name in SERVICES])
    changes = (await asking.plan(cluster, everything)).details["changes"]
    planned = {one["service"]: one["now"] for one in changes if one["now"]["addresses"]}
    assert planned == {name: place for name, place in places.items() if place["addresses"]}


async def explained(cluster, name):
    return await Explainer(survey(cluster)).service(ServiceKey(*name.split("/")))


async def check_explain(cluster, places):
    """It names the reporting nodes, unless its own election finds none, or awaits one."""
    for name, place in places.items():
        answer = await explained(cluster, name)
        assert set(answer.details["nodes"]) == nodes_of(place), answer.verdict
        codes = {answer.code, *(one["code"] for one in answer.details["findings"])}
        assert "notAnnouncedYet" not in codes


async def answers_from(source):
    keys = [ServiceKey("default", name) for name in SERVICES]
    nodes = [await Explainer(SnapshotReader(source)).node(name) for name in NODES]
    return nodes + [await Explainer(SnapshotReader(source)).service(key) for key in keys]


async def check_archive(cluster, folder):
    """An archive of `gather` gives the same answers as the cluster."""
    path = folder / "report.zip"
    with zipfile.ZipFile(path, "w") as packed:
        await gather(cluster.server, packed, lb_namespace="", log_params={}, scratch=folder)
    live = await answers_from(ApiSource(cluster.server))
    assert await answers_from(ArchiveSource(Archive(path))) == live


def check_observer(cluster):
    """Show the speakers' status objects as MetalLB's: the observer must find no difference."""
    shown = [
        obj | {"kind": kind}
        for plural, kind in OBSERVED.items()
        for obj in cluster.server.objects[plural].values()
    ]
    observer = Observed("speaker", *shown)
    assert observer.wait() == [], [*observer.ledger.differences()]


async def check(cluster):
    places = await settle(cluster)
    await check_plan(cluster, places)
    await check_explain(cluster, places)
    check_observer(cluster)


async def compare(seed, folder):
    author = Author(seed)
    own_ips = (node_addresses(name, f"10.0.0.20{name[1]}") for name in NODES)
    async with installed(author, *own_ips, flags("speaker", cordon_is_maintenance=True)) as cluster:
        await check(cluster)
        for _ in range(CHANGES):
            cluster.apply(author.change())
            await check(cluster)
        await check_archive(cluster, folder)
        cluster.change(status(f"Node {author.choice(NODES)}", conditions=[network_down()]))
        await asyncio.sleep(1)
        cluster.apply(author.change())
        await check(cluster)
        await check_archive(cluster, folder)
        cordon(cluster, author.choice(NODES))
        places = await settle(cluster)
        await check_plan(cluster, places)  # the observer assumes the default flags
        await check_explain(cluster, places)


@pytest.mark.rule("PLAN-1", "OBS-1")
@pytest.mark.usefixtures("memory_hosts")
@pytest.mark.parametrize("seed", sorted({*range(amount(7, long=100)), 14, 45, 55}))
def test_commands_and_observer_name_the_nodes_that_the_speakers_elect(seed, tmp_path):
    run_programs(compare(seed, tmp_path))


def is_announced_once(place):
    return place["layer2"] and "layer2ByAddress" not in place


async def check_failovers(cluster):
    """Switch off one owner after another: the addresses go where the commands have said."""
    for _ in NODES[1:]:
        places = await settle(cluster)
        owned = {
            name: place["layer2"] for name, place in places.items() if is_announced_once(place)
        }
        if not owned:
            return
        lost = min(owned.values())
        failover = (await asking.status(cluster)).details["failover"]["a"]
        lines = {
            name: cause.text
            for name in owned
            for cause in (await explained(cluster, name)).causes
            if owned[name] == lost and cause.subject == "next"
        }
        assert lines.keys() == {name for name in owned if owned[name] == lost}
        await cluster.power_off(lost)
        await asyncio.sleep(REPORTED_S)
        places = await settle(cluster)
        for name, line in lines.items():
            successor = places[name]["layer2"] if has_pod_for(cluster, name, places) else None
            if not line.startswith("the node with the fewest"):
                assert line.partition(",")[0] == (successor or "no other node"), name
            able = {*failover["serving"], *failover["notKnown"], *failover["inMaintenance"]}
            assert successor in {None, *able}, name
        takers = {places[name]["layer2"] for name in places}
        if any(not places[name]["layer2"] for name in lines if is_anywhere(cluster, name)):
            assert {*failover["serving"]} <= {lost, *takers}


def has_pod_for(cluster, name, places):
    """A shared address may move to a node that has only the other Services' Pods."""
    key = tuple(name.split("/"))
    is_local = cluster.server.objects["services"][key]["spec"]["externalTrafficPolicy"] == "Local"
    homes = {
        each["nodeName"] for each in cluster.server.objects["endpointslices"][key]["endpoints"]
    }
    return not is_local or places[name]["layer2"] in homes


def is_anywhere(cluster, name):
    """Return whether neither its Pods nor its address bind a Service to some nodes."""
    own = cluster.server.objects["services"][tuple(name.split("/"))]
    is_requested = "metallb.io/loadBalancerIPs" in own["metadata"]["annotations"]
    return own["spec"]["externalTrafficPolicy"] == "Cluster" and not is_requested


class FailoverAuthor(Author):
    """Writes layer-2 clusters in which some nodes lack the advertised interface."""

    def cluster(self):
        yield from map(self.node, NODES)
        yield pool("a", "10.0.0.0/24")
        layer2 = advertisement(**self.scope(), **self.some(0.5, interfaces=["eth1"]))
        yield self.annotated(layer2, 0.2, failback="never")
        for name in SERVICES:
            yield from (self.pods(name), self.own_service(name))


@pytest.mark.rule("ASK-1")
@pytest.mark.usefixtures("memory_hosts")
@pytest.mark.parametrize("seed", sorted({*range(amount(3, long=60)), 5, 8}))
def test_serving_and_next_name_the_nodes_that_take_over(seed):
    async def main():
        own_ips = (node_addresses(name, f"10.0.0.20{name[1]}") for name in NODES)
        async with installed(FailoverAuthor(seed), *own_ips) as cluster:
            await check_failovers(cluster)

    run_programs(main())
