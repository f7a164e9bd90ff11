"""Cordons, new replicas and terminating Pods under whole speakers, on layer 2 and with BGP."""

import asyncio
import zipfile
from contextlib import asynccontextmanager

import pytest
from tests.fakes.memory_api import merge
from tests.programs.asking import survey, text_of
from tests.programs.cluster import bare, in_virtual_time
from tests.programs.objects import (
    IP,
    MAINTENANCE,
    NODES,
    NOT_KEEPING,
    flags,
    labelled,
)
from tests.programs.operations import cordon
from tests.programs.places import answering, observe
from tests.support.cluster import advertisement, node, pool, service, with_failback
from tests.support.observing import endpoints
from tests.support.routing import bgp_ad, peer_object

from ferrolb.diagnostics.collect import Explainer, Intent, SnapshotReader, gather, read_change
from ferrolb.diagnostics.collect.archive import Archive
from ferrolb.diagnostics.collect.archived import ArchiveSource
from ferrolb.diagnostics.collect.checking import read_everything
from ferrolb.diagnostics.explain import cluster_status
from ferrolb.diagnostics.plan import answer_plan
from ferrolb.model import ServiceKey
from ferrolb.speaker.options import FailoverProfile

SETTLE_S = 3
HANDED_OVER = "no Service is announced from this node"
KEPT = "still announced from this node"
PREFERRED = [{"weight": 10, "preference": {"matchLabels": {"name": "n1"}}}]


class Site:
    """A cluster. Each change returns the node that then answers for `IP`."""

    def __init__(self, cluster):
        self.cluster, self.server = cluster, cluster.server

    async def settled(self):
        await asyncio.sleep(SETTLE_S)
        [owner] = answering(self.cluster, IP)
        return owner

    async def change(self, *objects):
        self.cluster.apply(*objects)
        return await self.settled()

    async def add(self, policy, *homes, name="web", protocol="TCP", port=53):
        spec = {"ipFamilyPolicy": "SingleStack", "externalTrafficPolicy": policy}
        spec["selector"] = {"app": "web"}
        key = {} if name == "web" else {"metallb.io/allow-shared-ip": "dns"}
        ports = [{"port": port, "protocol": protocol}]
        self.cluster.apply(service(name, annotations=key, ports=ports, loadBalancerIP=IP, **spec))
        await self.pods(*homes, name=name)

    async def pods(self, *ready, terminating=(), name="web"):
        ports = self.server.objects["services"]["default", name]["spec"]["ports"]
        pods = endpoints(name, *ready, terminating=terminating)
        return await self.change(pods | {"ports": ports})

    async def cordon_only(self, *names):
        for name in NODES:
            cordon(self.cluster, name, is_cordoned=name in names)
        return await self.settled()

    def routing(self):
        return set(observe(self.cluster)["default/web"]["bgp"])

    def has_told(self, text):
        return text in str(self.server.event_messages)

    async def survey(self):
        await asyncio.sleep(12)  # until the speakers have published their reports
        return survey(self.cluster)

    async def explain(self):
        return text_of(await Explainer(await self.survey()).service(ServiceKey("default", "web")))

    async def explain_node(self, name):
        return text_of(await Explainer(await self.survey()).node(name))

    async def status(self):
        return text_of(cluster_status(await read_everything(await self.survey())))

    async def plan(self, **intent):
        survey = await self.survey()
        change = await read_change(survey, Intent(**intent))
        return answer_plan(survey.snapshot(), change)


@asynccontextmanager
async def started(*objects, flagged=(), profile=FailoverProfile.FAST, is_kept=True):
    """The speakers in `flagged` have --cordon-is-maintenance."""
    flagging = (flags(name, cordon_is_maintenance=True) for name in flagged)
    settings = (flags("gossip", failover_profile=profile), {} if is_kept else NOT_KEEPING)
    async with bare(NODES, *settings, *flagging) as cluster:
        cluster.add_router("10.99.0.1", asn=64513)
        cluster.apply(pool("a", "10.0.0.0/24"), advertisement(), *objects)
        cluster.change(*(labelled(f"Node {name}", "name", name) for name in NODES))
        cluster.start("c1")
        cluster.deploy(*NODES)
        await asyncio.sleep(6)
        yield Site(cluster)


# Cordons


@pytest.mark.parametrize("flagged", [(), ("n1",), ("n2", "n3")])
@in_virtual_time
async def test_without_kept_connections_a_cordon_needs_the_flag_on_all_speakers(flagged):
    async with started(bgp_ad(), peer_object(), flagged=flagged, is_kept=False) as site:
        await site.add("Cluster", "n3")
        assert await site.cordon_only("n1") == "n1"
        assert site.routing() == set(NODES)
        assert not site.has_told(KEPT)
        status = await site.status()
        assert "in maintenance" not in status
        assert ("--cordon-is-maintenance has no effect" in status) == bool(flagged)


@pytest.mark.parametrize("profile", FailoverProfile)
@in_virtual_time
async def test_address_and_route_leave_a_cordoned_node_and_return(profile):
    async with started(bgp_ad(), peer_object(), flagged=NODES, profile=profile) as site:
        await site.add("Cluster", "n3")
        assert await site.cordon_only("n1") == "n2"
        assert site.routing() == {"n2", "n3"}
        assert site.has_told(HANDED_OVER)
        assert await site.cordon_only() == "n1"
        assert site.routing() == set(NODES)
        assert not site.has_told(KEPT)


@in_virtual_time
async def test_cordoned_nodes_serve_as_a_last_resort_but_before_an_annotated_one():
    async with started(bgp_ad(), peer_object(), flagged=NODES) as site:
        await site.add("Cluster", "n3")
        assert await site.cordon_only(*NODES) == "n1"
        assert site.routing() == set(NODES)
        assert site.has_told(KEPT)
        site.cluster.change(MAINTENANCE)
        assert await site.settled() == "n2"
        assert site.routing() == {"n2", "n3"}


@pytest.mark.parametrize("profile", FailoverProfile)
@pytest.mark.parametrize("homes", [("n1",), ("n1", "n2")])
@in_virtual_time
async def test_a_local_address_leaves_a_cordoned_node_with_its_pod_and_quietly(homes, profile):
    async with started(flagged=NODES, profile=profile, is_kept=False) as site:
        await site.add("Local", *homes)
        assert await site.cordon_only("n1") == "n1"
        assert await site.pods("n2", terminating=["n1"]) == "n1"
        assert not site.has_told(HANDED_OVER)
        assert await site.pods("n2") == "n2"
        assert site.has_told(HANDED_OVER)
        assert not site.has_told(KEPT)


@in_virtual_time
async def test_a_local_address_passes_over_a_cordoned_successor():
    async with started(flagged=NODES) as site:
        await site.add("Local", *NODES)
        await site.cordon_only("n1", "n2")
        assert await site.pods("n2", "n3") == "n3"


@in_virtual_time
async def test_the_commands_know_that_a_cordon_is_maintenance():
    async with started(flagged=NODES) as site:
        await site.add("Cluster", "n3")
        assert (await site.plan(drained=["n1"])).do[0] == "kubectl cordon n1"
        cordoned = node("n1") | {"spec": {"unschedulable": True}}
        assert "n1 would be cordoned" in str((await site.plan(applied=[cordoned])).details)
        await site.cordon_only("n1")
        assert "in maintenance: n1" in await site.status()
        said = await site.explain_node("n1")
        assert "n1 is in maintenance" in said
        assert "because of --cordon-is-maintenance" in said
        assert "n1 is cordoned" in await site.explain()


# New replicas


@in_virtual_time
async def test_the_advice_of_explain_returns_a_local_address_also_after_a_rollout():
    async with started(with_failback("never"), is_kept=False) as site:
        await site.add("Local", "n2", "n3")
        assert "stays" not in await site.explain()
        await site.pods("n1", "n2", terminating=["n3"])
        assert "n1 ranks first: a terminating Pod still serves" in await site.explain()
        await site.pods("n1", "n2")
        said = await site.explain()
        assert "on n2, although n1 ranks first: the failback is never" in said
        assert "set ferrolb.io/failback=immediate" in said
        assert await site.change(with_failback("immediate")) == "n1"


@pytest.mark.parametrize(
    ("layer2", "profile"),
    [
        (advertisement(), FailoverProfile.FAST),
        (with_failback("1s"), FailoverProfile.FAST),
        (advertisement(preferredNodeSelectors=PREFERRED), FailoverProfile.FAST),
        (advertisement(), FailoverProfile.METALLB),
    ],
    ids=["default", "delayed", "preferred", "MetalLB's profile"],
)
@in_virtual_time
async def test_a_local_address_fails_back_but_not_from_a_draining_pod(layer2, profile):
    async with started(layer2, profile=profile, is_kept=False) as site:
        await site.add("Local", "n2")
        assert await site.pods("n1", "n2") == "n1"
        assert await site.pods("n2", terminating=["n1"]) == "n1"


@in_virtual_time
async def test_explain_follows_a_route_while_its_pod_drains():
    async with started(bgp_ad(), peer_object(), is_kept=False) as site:
        await site.add("Local", "n1", "n2")
        await site.pods("n2", terminating=["n1"])
        assert "on n1, until the terminating Pods there refuse" in await site.explain()
        site.cluster.network.closed_pods.add("10.244.0.1")
        said = await site.explain()
        assert site.routing() == {"n2"}
        assert "are terminating, and the route has gone" in said
        assert "until the terminating Pods" not in said


@in_virtual_time
async def test_explain_names_a_pod_without_the_port():
    async with started(bgp_ad(), peer_object()) as site:
        await site.add("Local", "n2")
        worker = merge(endpoints("web", "n1"), {"metadata": {"name": "worker"}, "ports": []})
        assert await site.change(worker) == "n2"
        assert "has none of its target ports" in await site.explain()
        site.cluster.apply(endpoints("web"))
        assert "its EndpointSlices have no port" in await site.explain()
        assert "its EndpointSlices have no port" in await site.status()


@in_virtual_time
async def test_an_archive_of_0_8_has_endpoints_although_it_omits_their_ports(monkeypatch, tmp_path):
    path = tmp_path / "report.zip"
    monkeypatch.setattr("ferrolb.__version__", "0.8.0")
    async with started() as site:
        await site.add("Local", "n2")
        await site.survey()
        del site.server.objects["endpointslices"]["default", "web"]["ports"]
        with zipfile.ZipFile(path, "w") as packed:
            await gather(site.server, packed, lb_namespace="", log_params={}, scratch=tmp_path)
        explainer = Explainer(SnapshotReader(ArchiveSource(Archive(path))))
        assert "by n2 on eth0" in text_of(await explainer.service(ServiceKey("default", "web")))


# Services that share an address


@pytest.mark.parametrize("order", [("tcp", "udp"), ("udp", "tcp")])
@in_virtual_time
async def test_a_tcp_and_udp_pair_waits_for_its_terminating_pod(order):
    async with started() as site:
        for name in order:
            await site.add("Local", "n1", "n2", name=name, protocol=name.upper())
        for name in order:
            assert await site.pods("n2", terminating=["n1"], name=name) == "n1"
        for name in order:
            assert await site.pods("n2", name=name) == "n2"


@in_virtual_time
async def test_two_udp_services_wait_for_their_terminating_pod():
    async with started() as site:
        for port, name in enumerate(("a", "b"), 53):
            await site.add("Local", "n1", "n2", name=name, protocol="UDP", port=port)
        await site.pods("n2", terminating=["n1"], name="a")
        assert await site.pods("n2", terminating=["n1"], name="b") == "n1"
        await site.pods("n2", name="a")
        assert await site.pods("n2", name="b") == "n2"
