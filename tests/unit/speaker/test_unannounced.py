"""One speaker's reporter of silence, on caches that a test fills and a clock that jumps."""

import asyncio
import json
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any, cast

import pytest
from tests.fakes.event_recorder import NotAnnouncedRecorder
from tests.fakes.virtual_time import run_virtual
from tests.support.announcing import ad, make_node, make_view, match
from tests.support.background import in_background
from tests.support.builders import make_pool

from ferrolb.decisions.announce import Sharers, View
from ferrolb.model import NodeName, ServiceKey
from ferrolb.platform.kube import (
    AnnouncedServiceObject,
    Cache,
    EndpointIndex,
    EndpointSliceObject,
    ObjectKey,
    PodObject,
    UnreachableError,
    decode_announced_service,
    decode_endpoint_slice,
    decode_pod,
)
from ferrolb.speaker.layer2.unannounced import UnannouncedReporter

N1, N2, N3 = (NodeName(name) for name in ("n1", "n2", "n3"))
UNUSABLE = "no endpoint is usable"
IP = "10.20.30.1"


def pod(node: NodeName, *, runs: bool = True) -> PodObject:
    state = {"running": {}} if runs else {"waiting": {"reason": "CrashLoopBackOff"}}
    status = {"phase": "Running", "containerStatuses": [{"state": state}]}
    return decode_pod(json.dumps({"spec": {"nodeName": node}, "status": status}).encode())


def view(*ads: Any, members: tuple[NodeName, ...] | None = (N1, N2, N3), **fields: Any) -> View:
    """Make a view of three nodes with a pool that all of them announce, by default."""
    fields.setdefault("nodes", [make_node(one) for one in (N1, N2, N3)])
    some = make_view(*(ads or [ad("all")]), **fields)
    return replace(some, members=None if members is None else frozenset(members))


class SpeakerCluster:
    """A cluster as the caches of one speaker have it, and its reporter on them."""

    def __init__(self, node: NodeName = N1) -> None:
        self.services: Cache[AnnouncedServiceObject] = Cache()
        self.slices: Cache[EndpointSliceObject] = Cache()
        self.recorder = NotAnnouncedRecorder()
        self.pods: list[PodObject] | None = []
        self.asked = 0
        self.version = 0
        turn = asyncio.Event()
        turn.set()
        endpoints = EndpointIndex(self._on_endpoints)
        self.reporter = UnannouncedReporter(
            node=node,
            services=self.services,
            sharers=Sharers(endpoints.endpoints),
            recorder=cast("Any", self.recorder),
            turn=turn,
            list_speakers=self._list_speakers,
        )
        self.slices.subscribe(endpoints.on_change)
        self.services.subscribe(self.reporter.on_service)
        self.start = asyncio.get_running_loop().time()

    def _on_endpoints(self, key: ServiceKey) -> None:
        self.reporter.on_endpoints(key)

    async def _list_speakers(self) -> list[PodObject]:
        self.asked += 1
        if self.pods is None:
            raise UnreachableError("gone")
        return self.pods

    def _meta(self, name: str, **fields: Any) -> dict[str, Any]:
        self.version += 1
        version = str(self.version)
        return {"namespace": "default", "name": name, "resourceVersion": version, **fields}

    def service(self, name: str = "web", *, ip: str = IP, uid: str = "u", **spec: Any) -> None:
        raw = {
            "metadata": self._meta(name, uid=uid),
            "spec": {"type": "LoadBalancer", **spec},
            "status": {"loadBalancer": {"ingress": [{"ip": ip}] if ip else []}},
        }
        self.services.put(decode_announced_service(json.dumps(raw).encode()))

    def drop(self, name: str = "web") -> None:
        self.version += 1
        self.services.remove(ObjectKey("default", name), str(self.version))

    def endpoint(self, node: NodeName, name: str = "web", **conditions: bool) -> None:
        raw = {
            "metadata": self._meta(name, labels={"kubernetes.io/service-name": name}),
            "ports": [{"port": 8080}],
            "endpoints": [{"nodeName": node, "conditions": conditions}],
        }
        self.slices.put(decode_endpoint_slice(json.dumps(raw).encode()))

    @property
    def said(self) -> list[tuple[str, str]]:
        return [(name, why) for _, name, why in self.recorder.said]


def run(
    story: Callable[[SpeakerCluster], Awaitable[None]],
    *,
    at: NodeName = N1,
    some: View | None = None,
) -> None:
    """Play a story against a running reporter."""

    async def main() -> None:
        cluster = SpeakerCluster(at)
        cluster.reporter.set_view(some or view())
        async with in_background(cluster.reporter.run()):
            await story(cluster)

    run_virtual(main())


@pytest.mark.rule("C-25")
@pytest.mark.parametrize(
    "conditions",
    [None, {"ready": False}, {"ready": False, "serving": False, "terminating": True}],
    ids=["none", "unready", "only terminating"],
)
def test_missing_usable_endpoint_is_reported_after_ten_seconds(conditions):
    async def story(cluster: SpeakerCluster) -> None:
        cluster.service()
        if conditions is not None:
            cluster.endpoint(N2, **conditions)
        await asyncio.sleep(600)
        [(at, name, why)] = cluster.recorder.said
        assert (name, why) == ("web", UNUSABLE)
        assert 10.0 <= at - cluster.start <= 13.0
        assert cluster.recorder.held == {"web": UNUSABLE}

    run(story)


@pytest.mark.rule("C-25")
def test_loss_of_the_last_endpoint_is_reported_until_one_returns():
    async def story(cluster: SpeakerCluster) -> None:
        cluster.service()
        cluster.endpoint(N2, ready=True)
        await asyncio.sleep(60)
        assert cluster.said == []
        cluster.endpoint(N2, ready=False)
        await asyncio.sleep(30)
        assert cluster.said == [("web", UNUSABLE)]
        cluster.endpoint(N3, ready=True)
        await asyncio.sleep(5)
        assert cluster.recorder.held == {}
        assert len(cluster.said) == 1

    run(story)


@pytest.mark.rule("C-25")
def test_rolling_update_of_the_only_pod_is_not_reported():
    async def story(cluster: SpeakerCluster) -> None:
        cluster.service()
        for _ in range(5):
            cluster.endpoint(N2, ready=False)
            await asyncio.sleep(8)
            cluster.endpoint(N2, ready=True)
            await asyncio.sleep(8)
        cluster.endpoint(N2, ready=False, serving=True, terminating=True)
        await asyncio.sleep(60)
        assert cluster.said == []

    run(story)


LOCAL = {"externalTrafficPolicy": "Local"}


@pytest.mark.rule("C-25")
def test_policy_local_with_pods_on_excluded_nodes_is_reported():
    async def story(cluster: SpeakerCluster) -> None:
        cluster.service(**LOCAL)
        cluster.endpoint(N3, ready=True)
        await asyncio.sleep(30)
        why = (
            'every node of advertisement "two" is out of the election: '
            'not selected by any of them: "n3"; '
            'no usable endpoint there, which the policy Local asks for: "n1" "n2"'
        )
        assert cluster.said == [("web", why)]
        # which node is in the gossip does not matter to that, so it is no news
        cluster.reporter.set_view(some(members=(N1,)))
        await asyncio.sleep(60)
        assert len(cluster.said) == 1

    def some(**fields: Any) -> View:
        selectors: list[Any] = [match(node=N1), match(node=N2)]
        return view(ad("two", nodeSelectors=selectors), **fields)

    run(story, some=some())


WITHOUT_SPEAKER = (
    'every node of advertisement "all" is out of the election: no speaker there: "n3"; '
    'no usable endpoint there, which the policy Local asks for: "n1" "n2"'
)


@pytest.mark.rule("C-25")
@pytest.mark.parametrize("pods", [[], [pod(N3, runs=False)]], ids=["no Pod", "crashing"])
def test_policy_local_with_the_only_pod_on_a_node_without_speaker_is_reported(pods):
    async def story(cluster: SpeakerCluster) -> None:
        cluster.pods = [pod(N1), pod(N2), *pods]
        cluster.service(**LOCAL)
        cluster.endpoint(N3, ready=True)
        await asyncio.sleep(15)
        assert cluster.said == [("web", WITHOUT_SPEAKER)]
        cluster.reporter.set_view(view())
        await asyncio.sleep(5)
        assert cluster.recorder.held == {}

    run(story, some=view(members=(N1, N2)))


def test_a_speaker_that_works_and_is_not_heard_of_may_announce():
    """A torn gossip: its node announces, and says so."""

    async def story(cluster: SpeakerCluster) -> None:
        cluster.pods = [pod(N1), pod(N2), pod(N3)]
        cluster.service(**LOCAL)
        cluster.endpoint(N3, ready=True)
        await asyncio.sleep(3600)
        assert cluster.said == []
        assert cluster.asked < 30
        cluster.pods = None  # nobody can say
        await asyncio.sleep(3600)
        assert cluster.said == []
        cluster.pods = [pod(N1), pod(N2), pod(N3, runs=False)]
        await asyncio.sleep(400)
        assert cluster.said == [("web", WITHOUT_SPEAKER)]

    run(story, some=view(members=(N1, N2)))


def test_pods_are_asked_for_anew_when_a_member_is_lost():
    async def story(cluster: SpeakerCluster) -> None:
        cluster.service(**LOCAL)
        cluster.endpoint(N3, ready=True)
        await asyncio.sleep(3600)  # by now the next question is minutes away
        cluster.service("torn-off", **LOCAL)
        cluster.endpoint(N2, "torn-off", ready=True)
        cluster.pods = [pod(N1), pod(N2)]
        cluster.reporter.set_view(view(members=(N1,)))
        await asyncio.sleep(60)
        assert "torn-off" not in cluster.recorder.held

    run(story, some=view(members=(N1, N2)))


@pytest.mark.rule("C-25")
def test_missing_advertisement_is_left_to_the_controller():
    async def story(cluster: SpeakerCluster) -> None:
        cluster.service("uncovered", ip="10.20.40.1")
        cluster.service("other-class", loadBalancerClass="other")
        cluster.service("pending", ip="")
        cluster.service("not-a-balancer", type="ClusterIP")
        await asyncio.sleep(60)
        assert cluster.said == []

    pools = [make_pool("pool", "10.20.30.0/24"), make_pool("routed", "10.20.40.0/24")]
    run(story, some=view(ad("all", ipAddressPools=["pool"]), pools=pools))


@pytest.mark.parametrize("members", [(N1, N2, N3), None])
def test_only_one_speaker_reports(members):
    def story_of(node: NodeName) -> Callable[[SpeakerCluster], Awaitable[None]]:
        async def story(cluster: SpeakerCluster) -> None:
            cluster.service()
            await asyncio.sleep(60)
            told[node] = len(cluster.said)

        return story

    told: dict[NodeName, int] = {}
    for node in (N1, N2, N3):
        run(story_of(node), at=node, some=view(members=members))
    assert told == {N1: 1, N2: 0, N3: 0}


def test_a_speaker_of_metallb_is_not_left_to_tell():
    async def story(cluster: SpeakerCluster) -> None:
        cluster.service()
        cluster.reporter.set_others(frozenset({N1}))
        await asyncio.sleep(30)
        assert cluster.said == [("web", UNUSABLE)]

    run(story, at=N2)


def test_reporting_speaker_follows_the_members():
    async def story(cluster: SpeakerCluster) -> None:
        cluster.service()
        await asyncio.sleep(60)
        assert cluster.said == []
        cluster.reporter.set_view(view(members=(N2, N3)))
        await asyncio.sleep(30)
        # the same event as the first speaker's, of which the count goes up
        assert cluster.said == [("web", UNUSABLE)]
        cluster.reporter.set_view(view())
        assert cluster.recorder.held == {}
        cluster.service("later")
        await asyncio.sleep(60)
        assert len(cluster.said) == 1

    run(story, at=N2)


def test_irrelevant_changes_cause_no_new_report():
    async def story(cluster: SpeakerCluster) -> None:
        cluster.service()
        await asyncio.sleep(30)
        for number in range(20):
            cluster.reporter.set_view(view(members=(N1, N2) if number % 2 else (N1, N2, N3)))
            cluster.endpoint(N2, ready=False)
            cluster.service()
            await asyncio.sleep(7)
        assert cluster.said == [("web", UNUSABLE)]
        assert cluster.recorder.held == {"web": UNUSABLE}

    run(story)


def test_another_reason_is_told_once_it_has_lasted_too():
    async def story(cluster: SpeakerCluster) -> None:
        cluster.service(**LOCAL)
        cluster.endpoint(N3, ready=True)
        await asyncio.sleep(30)
        for _ in range(5):  # its pod starts again and again
            cluster.endpoint(N3, ready=False)
            await asyncio.sleep(6)
            cluster.endpoint(N3, ready=True)
            await asyncio.sleep(6)
        assert cluster.said == [("web", WITHOUT_SPEAKER)]
        cluster.endpoint(N3, ready=False)
        await asyncio.sleep(30)
        assert cluster.said == [("web", WITHOUT_SPEAKER), ("web", UNUSABLE)]

    run(story, some=view(members=(N1, N2)))


def test_recreated_service_gets_its_own_event():
    async def story(cluster: SpeakerCluster) -> None:
        cluster.service("early")
        cluster.service("web")
        await asyncio.sleep(5)
        cluster.drop("early")
        await asyncio.sleep(30)
        assert cluster.said == [("web", UNUSABLE)]
        cluster.drop("web")
        assert cluster.recorder.held == {}
        cluster.service("web", uid="v")
        await asyncio.sleep(30)
        assert cluster.said == [("web", UNUSABLE)] * 2

    run(story)


def test_a_thousand_reports_are_rate_limited():
    async def story(cluster: SpeakerCluster) -> None:
        for number in range(1000):
            cluster.service(f"s{number:04}")
        await asyncio.sleep(60)
        assert len(cluster.said) == 1000
        times = [at for at, _, _ in cluster.recorder.said]
        for at in set(times):
            assert sum(at <= one < at + 1 for one in times) <= 50

    run(story)
