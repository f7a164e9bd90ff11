"""Cordons, new replicas and terminating Pods under whole speakers, on layer 2 and with BGP."""

import asyncio
import zipfile
from contextlib import asynccontextmanager
from datetime import UTC, datetime
from functools import wraps

import pytest
from tests.fakes.memory_api import merge
from tests.fakes.memory_segment import replace_sockets_with_segment
from tests.fakes.virtual_time import run_virtual
from tests.support.cluster import advertisement, node, pool, service, with_failback
from tests.support.memory_cluster import MemoryCluster
from tests.support.observing import endpoints
from tests.support.routing import bgp_ad, peer_object

from ferrolb.decisions.election import elect
from ferrolb.diagnostics.collect import ApiSource, Explainer, Intent, Survey, gather, read_change
from ferrolb.diagnostics.collect.archive import Archive
from ferrolb.diagnostics.collect.archived import ArchiveSource
from ferrolb.diagnostics.collect.checking import read_everything
from ferrolb.diagnostics.explain import cluster_status
from ferrolb.diagnostics.plan import answer_plan
from ferrolb.diagnostics.report import render_text
from ferrolb.model import ServiceKey, parse_address
from ferrolb.protocols.bgp import State
from ferrolb.speaker.options import CheckMode, FailoverProfile

NODES = ("n1", "n2", "n3")
ADDRESSES = (f"10.0.0.{host}" for host in range(1, 99))
IP = next(ip for ip in ADDRESSES if elect(parse_address(ip), NODES, scores={}) == NODES)
"""The hash ranks the nodes for it as n1, n2, n3."""
SETTLE_S = 3
HANDED_OVER = "no Service is announced from this node"
KEPT = "still announced from this node"
PREFERRED = [{"weight": 10, "preference": {"matchLabels": {"name": "n1"}}}]


@pytest.fixture(autouse=True)
def _in_memory(monkeypatch):
    async def accept(*_, **__):
        return True

    def neighbours_with(mac):
        return [parse_address(f"10.0.9.{mac[-1]}")]

    replace_sockets_with_segment(monkeypatch)
    monkeypatch.setattr("ferrolb.speaker.members.component.addresses_of", neighbours_with)
    monkeypatch.setattr("ferrolb.speaker.forwarding.rollouts.is_listening", accept)


def in_virtual_time(test):
    @wraps(test)
    def run(**arguments):
        run_virtual(test(**arguments))

    return run


def text_of(answer):
    return "\n".join(render_text(answer, is_wide=True))


class Cluster(MemoryCluster):
    """Each change returns the node that then answers for `IP`."""

    async def settled(self):
        await asyncio.sleep(SETTLE_S)
        [owner] = self.answering(IP)
        return owner

    async def change(self, *objects):
        for obj in objects:
            self.apply(obj)
        return await self.settled()

    async def add(self, policy, *homes, name="web", protocol="TCP", port=53):
        spec = {"ipFamilyPolicy": "SingleStack", "externalTrafficPolicy": policy}
        spec["selector"] = {"app": "web"}
        key = {} if name == "web" else {"metallb.io/allow-shared-ip": "dns"}
        ports = [{"port": port, "protocol": protocol}]
        self.apply(service(name, annotations=key, ports=ports, loadBalancerIP=IP, **spec))
        await self.pods(*homes, name=name)

    async def pods(self, *ready, terminating=(), name="web"):
        ports = self.api.objects["services"]["default", name]["spec"]["ports"]
        pods = endpoints(name, *ready, terminating=terminating)
        return await self.change(pods | {"ports": ports})

    async def cordon_only(self, *names):
        for name in NODES:
            patch = {"spec": {"unschedulable": name in names}}
            await self.api.patch(f"/api/v1/nodes/{name}", patch)
        return await self.settled()

    def routing(self):
        return set(self.observe()["default/web"]["bgp"])

    def has_told(self, text):
        return text in str(self.api.event_messages)

    async def survey(self):
        await asyncio.sleep(12)  # until the speakers have published their reports
        self.api.server_time = datetime.now(UTC)
        return Survey(ApiSource(self.api))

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
async def started(*objects, flagged=(), profile=FailoverProfile.FAST):
    """The speakers in `flagged` have --cordon-is-maintenance."""
    async with asyncio.TaskGroup() as group:
        cluster = Cluster(group, has_gossip=True, profile=profile, forwarding_check=CheckMode.OFF)
        for obj in (pool("a", "10.0.0.0/24"), advertisement(), *objects):
            cluster.apply(obj)
        cluster.start_controller()
        for name in NODES:
            cluster.apply(merge(node(name), {"metadata": {"labels": {"name": name}}}))
            cluster.start_speaker(name, cordon_is_maintenance=name in flagged)
        await asyncio.sleep(6)
        yield cluster
        for task in cluster.tasks.values():
            task.cancel()


# Cordons


@pytest.mark.parametrize("flagged", [(), ("n1",), ("n2", "n3")])
@in_virtual_time
async def test_a_cordon_moves_nothing_unless_all_speakers_have_the_flag(flagged):
    async with started(bgp_ad(), peer_object(), flagged=flagged) as cluster:
        await cluster.add("Cluster", "n3")
        assert await cluster.cordon_only("n1") == "n1"
        assert cluster.routing() == set(NODES)
        assert not cluster.has_told(KEPT)
        status = await cluster.status()
        assert "in maintenance" not in status
        assert ("--cordon-is-maintenance has no effect" in status) == bool(flagged)


@pytest.mark.parametrize("profile", FailoverProfile)
@in_virtual_time
async def test_address_and_route_leave_a_cordoned_node_and_return(profile):
    async with started(bgp_ad(), peer_object(), flagged=NODES, profile=profile) as cluster:
        await cluster.add("Cluster", "n3")
        assert await cluster.cordon_only("n1") == "n2"
        assert cluster.routing() == {"n2", "n3"}
        assert cluster.has_told(HANDED_OVER)
        assert await cluster.cordon_only() == "n1"
        assert cluster.routing() == set(NODES)
        assert not cluster.has_told(KEPT)


@in_virtual_time
async def test_cordoned_nodes_serve_as_a_last_resort_but_before_an_annotated_one():
    async with started(bgp_ad(), peer_object(), flagged=NODES) as cluster:
        await cluster.add("Cluster", "n3")
        assert await cluster.cordon_only(*NODES) == "n1"
        assert cluster.routing() == set(NODES)
        assert cluster.has_told(KEPT)
        annotated = {"metadata": {"annotations": {"ferrolb.io/maintenance": "true"}}}
        await cluster.api.patch("/api/v1/nodes/n1", annotated)
        assert await cluster.settled() == "n2"
        assert cluster.routing() == {"n2", "n3"}


@pytest.mark.parametrize("profile", FailoverProfile)
@pytest.mark.parametrize("homes", [("n1",), ("n1", "n2")])
@in_virtual_time
async def test_a_local_address_leaves_a_cordoned_node_with_its_pod_and_quietly(homes, profile):
    async with started(flagged=NODES, profile=profile) as cluster:
        await cluster.add("Local", *homes)
        assert await cluster.cordon_only("n1") == "n1"
        assert await cluster.pods("n2", terminating=["n1"]) == "n1"
        assert not cluster.has_told(HANDED_OVER)
        assert await cluster.pods("n2") == "n2"
        assert cluster.has_told(HANDED_OVER)
        assert not cluster.has_told(KEPT)


@in_virtual_time
async def test_a_local_address_passes_over_a_cordoned_successor():
    async with started(flagged=NODES) as cluster:
        await cluster.add("Local", *NODES)
        await cluster.cordon_only("n1", "n2")
        assert await cluster.pods("n2", "n3") == "n3"


@in_virtual_time
async def test_the_commands_know_that_a_cordon_is_maintenance():
    async with started(flagged=NODES) as cluster:
        await cluster.add("Cluster", "n3")
        assert (await cluster.plan(drained=["n1"])).do[0] == "kubectl cordon n1"
        cordoned = node("n1") | {"spec": {"unschedulable": True}}
        assert "n1 would be cordoned" in str((await cluster.plan(applied=[cordoned])).details)
        await cluster.cordon_only("n1")
        assert "in maintenance: n1" in await cluster.status()
        said = await cluster.explain_node("n1")
        assert "n1 is in maintenance" in said
        assert "by --cordon-is-maintenance" in said
        assert "n1 is cordoned" in await cluster.explain()


# New replicas


@in_virtual_time
async def test_the_advice_of_explain_returns_a_local_address_also_after_a_rollout():
    async with started(with_failback("never")) as cluster:
        await cluster.add("Local", "n2", "n3")
        assert "stays" not in await cluster.explain()
        await cluster.pods("n1", "n2", terminating=["n3"])
        assert "n1 ranks first: a terminating Pod still serves" in await cluster.explain()
        await cluster.pods("n1", "n2")
        said = await cluster.explain()
        assert "on n2, although n1 ranks first: the failback is never" in said
        assert "set ferrolb.io/failback=immediate" in said
        assert await cluster.change(with_failback("immediate")) == "n1"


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
    async with started(layer2, profile=profile) as cluster:
        await cluster.add("Local", "n2")
        assert await cluster.pods("n1", "n2") == "n1"
        assert await cluster.pods("n2", terminating=["n1"]) == "n1"


@in_virtual_time
async def test_explain_names_older_speakers_as_the_reason_why_an_address_stays(monkeypatch):
    monkeypatch.setattr("ferrolb.speaker.members.metadata.PROTOCOL", 6)
    async with started() as cluster:
        await cluster.add("Local", "n2")
        assert await cluster.pods("n1", "n2") == "n2"
        said = await cluster.explain()
        assert "n1 ranks first: a speaker is older than 0.11" in said
        assert "upgrade all speakers" in said


@in_virtual_time
async def test_explain_follows_a_route_while_its_pod_drains(monkeypatch):
    async def refuse(*_, **__):
        return False

    monkeypatch.setattr("ferrolb.protocols.bgp.Peer.state", State.ESTABLISHED)
    async with started(bgp_ad(), peer_object()) as cluster:
        await cluster.add("Local", "n1", "n2")
        await cluster.pods("n2", terminating=["n1"])
        assert "on n1, until the terminating Pods there refuse" in await cluster.explain()
        monkeypatch.setattr("ferrolb.speaker.forwarding.rollouts.is_listening", refuse)
        said = await cluster.explain()
        assert cluster.routing() == {"n2"}
        assert "are terminating, and the route has gone" in said
        assert "until the terminating Pods" not in said


@in_virtual_time
async def test_explain_names_a_pod_without_the_port():
    async with started(bgp_ad(), peer_object()) as cluster:
        await cluster.add("Local", "n2")
        worker = merge(endpoints("web", "n1"), {"metadata": {"name": "worker"}, "ports": []})
        assert await cluster.change(worker) == "n2"
        assert "has none of its target ports" in await cluster.explain()
        cluster.apply(endpoints("web"))
        assert "its EndpointSlices have no port" in await cluster.explain()
        assert "its EndpointSlices have no port" in await cluster.status()


@in_virtual_time
async def test_an_archive_of_0_8_has_endpoints_although_it_omits_their_ports(monkeypatch, tmp_path):
    path = tmp_path / "report.zip"
    monkeypatch.setattr("ferrolb.__version__", "0.8.0")
    async with started() as cluster:
        await cluster.add("Local", "n2")
        await cluster.survey()
        del cluster.api.objects["endpointslices"]["default", "web"]["ports"]
        with zipfile.ZipFile(path, "w") as packed:
            await gather(cluster.api, packed, lb_namespace="", log_params={}, scratch=tmp_path)
        explainer = Explainer(Survey(ArchiveSource(Archive(path))))
        assert "by n2 on eth0" in text_of(await explainer.service(ServiceKey("default", "web")))


# Services that share an address


@pytest.mark.parametrize("order", [("tcp", "udp"), ("udp", "tcp")])
@in_virtual_time
async def test_a_tcp_and_udp_pair_waits_for_its_terminating_pod(order):
    async with started() as cluster:
        for name in order:
            await cluster.add("Local", "n1", "n2", name=name, protocol=name.upper())
        for name in order:
            assert await cluster.pods("n2", terminating=["n1"], name=name) == "n1"
        for name in order:
            assert await cluster.pods("n2", name=name) == "n2"


@in_virtual_time
async def test_two_udp_services_do_not_wait_for_their_terminating_pod():
    async with started() as cluster:
        for port, name in enumerate(("a", "b"), 53):
            await cluster.add("Local", "n1", "n2", name=name, protocol="UDP", port=port)
        await cluster.pods("n2", terminating=["n1"], name="a")
        assert await cluster.pods("n2", terminating=["n1"], name="b") == "n2"
