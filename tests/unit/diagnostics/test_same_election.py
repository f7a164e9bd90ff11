"""Running speakers, `explain`, `plan` and the observer name the same nodes, in random clusters."""

import asyncio
import zipfile
from datetime import UTC, datetime

import pytest
from tests.fakes.memory_api import merge
from tests.fakes.memory_segment import replace_sockets_with_segment
from tests.fakes.virtual_time import run_virtual
from tests.property.test_plan import (
    RuleAuthor,
    ask,
    settle,
)
from tests.support.cluster import advertisement, pool, service
from tests.support.memory_cluster import MemoryCluster, network_down
from tests.support.observing import NODES, Observed, endpoints
from tests.support.repetitions import amount

from ferrolb.diagnostics.collect import ApiSource, Explainer, Intent, Survey, gather
from ferrolb.diagnostics.collect.archive import Archive
from ferrolb.diagnostics.collect.archived import ArchiveSource
from ferrolb.diagnostics.plan import Target
from ferrolb.model import OTHER_PODS_ANNOTATION, ServiceKey
from ferrolb.speaker.options import FailoverProfile

SERVICES = [f"s{number}" for number in range(6)]
CHANGES = 3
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

    def scope(self):
        return self.some(0.2, nodeSelectors=self.selectors())

    def own_node(self, name):
        addresses = [{"type": "InternalIP", "address": f"10.0.0.20{name[1]}"}]
        return merge(self.node(name), {"status": {"addresses": addresses}})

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
        yield from map(self.own_node, NODES)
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
            return self.own_node(self.choice(NODES))
        return self.pods(self.choice(SERVICES))


def nodes_of(place):
    layer2 = {place["layer2"], *place.get("layer2ByAddress", {}).values()}
    return {*layer2, *place["bgp"]} - {None}


async def check_plan(cluster, places):
    everything = Intent(deleted=[Target("Service", "default", name) for name in SERVICES])
    changes = (await ask(cluster, everything)).details["changes"]
    planned = {one["service"]: one["now"] for one in changes if one["now"]["addresses"]}
    assert planned == {name: place for name, place in places.items() if place["addresses"]}


async def explained(cluster, name):
    cluster.api.server_time = datetime.now(UTC)
    return await Explainer(Survey(ApiSource(cluster.api))).service(ServiceKey(*name.split("/")))


async def check_explain(cluster, places):
    """It names the reporting nodes, unless its own election finds none, or awaits one."""
    for name, place in places.items():
        answer = await explained(cluster, name)
        assert set(answer.details["nodes"]) == nodes_of(place), answer.verdict
        codes = {answer.code, *(one["code"] for one in answer.details["findings"])}
        assert "notAnnouncedYet" not in codes


async def answers_from(source):
    keys = [ServiceKey("default", name) for name in SERVICES]
    nodes = [await Explainer(Survey(source)).node(name) for name in NODES]
    return nodes + [await Explainer(Survey(source)).service(key) for key in keys]


async def check_archive(cluster, folder):
    """An archive of `gather` gives the same answers as the cluster."""
    path = folder / "report.zip"
    with zipfile.ZipFile(path, "w") as packed:
        await gather(cluster.api, packed, lb_namespace="", log_params={}, scratch=folder)
    live = await answers_from(ApiSource(cluster.api))
    assert await answers_from(ArchiveSource(Archive(path))) == live


def check_observer(cluster):
    """Show the speakers' status objects as MetalLB's: the observer must find no difference."""
    shown = [
        obj | {"kind": kind}
        for plural, kind in OBSERVED.items()
        for obj in cluster.api.objects[plural].values()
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
    async with asyncio.TaskGroup() as group:
        cluster = MemoryCluster(group, has_gossip=True, profile=FailoverProfile.FAST)
        for obj in author.cluster():
            cluster.apply(obj)
        cluster.start_controller()
        for name in NODES:
            cluster.start_speaker(name, cordon_is_maintenance=True)
        await check(cluster)
        for _ in range(CHANGES):
            cluster.apply(author.change())
            await check(cluster)
        await check_archive(cluster, folder)
        status = {"status": {"conditions": [network_down()]}}
        await cluster.api.patch(f"/api/v1/nodes/{author.choice(NODES)}", status)
        await asyncio.sleep(1)
        cluster.apply(author.change())
        await check(cluster)
        await check_archive(cluster, folder)
        cordon = {"spec": {"unschedulable": True}}
        await cluster.api.patch(f"/api/v1/nodes/{author.choice(NODES)}", cordon)
        places = await settle(cluster)
        await check_plan(cluster, places)  # the observer assumes the default flags
        await check_explain(cluster, places)
        for task in cluster.tasks.values():
            task.cancel()


@pytest.mark.rule("PLAN-1", "OBS-1")
@pytest.mark.usefixtures("only_errors_logged")
@pytest.mark.parametrize("seed", sorted({*range(amount(7, long=100)), 14, 45, 55}))
def test_commands_and_observer_name_the_nodes_that_the_speakers_elect(seed, monkeypatch, tmp_path):
    replace_sockets_with_segment(monkeypatch)
    run_virtual(compare(seed, tmp_path))
