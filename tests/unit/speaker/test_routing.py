"""What a pass over a Service, or another configuration, does for BGP, and what users hear of it."""

import json
from types import SimpleNamespace
from typing import Any

import pytest
from structlog.testing import capture_logs
from tests.fakes.event_recorder import FakeRecorder
from tests.support.announcing import make_view, match
from tests.support.routing import bgp_ad, parse_routing, peer_object, written

from ferrolb.decisions.announce import Sharers
from ferrolb.model import NodeName, ServiceKey
from ferrolb.platform.kube import (
    AnnouncedServiceObject,
    Cache,
    EndpointIndex,
    decode_announced_service,
    decode_endpoint_slice,
)
from ferrolb.platform.telemetry import SpeakerMetrics, new_registry, render
from ferrolb.speaker.bgp.reports import RouteReports
from ferrolb.speaker.bgp.routing import RouteAnnouncer

NODE = NodeName("iris1")
WEB, DNS = ServiceKey("default", "web"), ServiceKey("default", "dns")
ADDRESSES = {WEB: "10.20.30.7", DNS: "10.20.30.8"}


class Speaker:
    """One node with BGP, and two Services that have endpoints."""

    def __init__(self, *objects: Any) -> None:
        self.services: Cache[AnnouncedServiceObject] = Cache()
        self.recorder = FakeRecorder()
        self.registry = new_registry()
        self.statuses: list[ServiceKey] = []
        self.said: list[ServiceKey] = []
        """Whose routes were handed on since the last pass."""
        self.events_before: list[int] = []
        """How many events there were when routes were handed on."""
        endpoints = EndpointIndex(lambda _key: None)
        slices: Cache[Any] = Cache()
        slices.subscribe(endpoints.on_change)
        self._sent: dict[ServiceKey, Any] = {}
        self.reports = RouteReports(
            node=NODE,
            metrics=SpeakerMetrics(self.registry, node=NODE),
            recorder=self.recorder,
            status_changed=self.statuses.append,
            is_resumed=lambda _key: False,
        )
        self.now = 0.0
        shared = SimpleNamespace(
            now=lambda: self.now,
            node=NODE,
            watches=SimpleNamespace(services=self.services),
            sharers=Sharers(endpoints.endpoints),
            recorder=self.recorder,
            decision_logger=SimpleNamespace(on_routes=lambda *_: None),
            decided=None,
        )
        backend = SimpleNamespace(
            set_config=lambda _: None, set_routes=self._on_routes, obstacle=lambda *_: None
        )
        self.routes = RouteAnnouncer(shared, backend, self.reports)
        self._version = 0
        for key in ADDRESSES:
            labels = {"kubernetes.io/service-name": key.name}
            ends = [{"nodeName": NODE}]
            slices.put(decode_endpoint_slice(self._object(key, labels=labels, endpoints=ends)))
            self.set_service(key)
        self.configure(*objects)

    def _on_routes(self, key: ServiceKey, routes: Any) -> None:
        self._sent[key] = routes.get("router", ())
        self.said.append(key)
        self.events_before.append(len(self.recorder.messages))

    def _object(self, key: ServiceKey, labels: Any = None, **content: Any) -> bytes:
        self._version += 1
        version = str(self._version)
        metadata = {"namespace": key.namespace, "name": key.name, "resourceVersion": version}
        return json.dumps({"metadata": {**metadata, "labels": labels}, **content}).encode()

    def configure(self, *objects: Any, labels: Any = None) -> None:
        """Put a configuration in force, for a node with these labels; make all passes."""
        self.routes.set_config(parse_routing(peer_object(), *objects, labels=labels))
        self.work()

    def set_service(self, key: ServiceKey, kind: str = "LoadBalancer", **labels: str) -> None:
        status = {"loadBalancer": {"ingress": [{"ip": ADDRESSES[key]}]}}
        data = self._object(key, labels=labels, spec={"type": kind}, status=status)
        self.services.put(decode_announced_service(data))

    def work(self) -> list[ServiceKey]:
        """Make a pass over each Service; return those whose routes have changed."""
        self.said.clear()
        for key in ADDRESSES:
            self.routes.reconcile(key, make_view())
        return [*self.said]

    def wait(self, seconds: float) -> list[ServiceKey]:
        self.now += seconds
        return self.work()

    def announced(self) -> list[str]:
        return sorted({text for routes in self._sent.values() for text in written(routes)})


def test_a_service_is_announced_once_to_routers_and_then_to_users() -> None:
    speaker = Speaker(bgp_ad())
    assert speaker.events_before == [0, 1]
    assert speaker.announced() == ["10.20.30.7/32", "10.20.30.8/32"]
    labels = '{ip="10.20.30.7",node="iris1",protocol="bgp",service="default/web"}'
    assert f"metallb_speaker_announced{labels} 1.0" in render(speaker.registry)[0].decode()
    assert speaker.work() == []
    assert speaker.recorder.messages == ['announcing from node "iris1"'] * 2


@pytest.mark.rule("B-2")
def test_a_service_that_is_no_load_balancer_any_more_is_withdrawn() -> None:
    speaker = Speaker(bgp_ad())
    speaker.set_service(WEB, kind="ClusterIP")
    assert speaker.work() == [WEB]
    assert speaker.announced() == ["10.20.30.8/32"]
    assert not speaker.reports.delivery_of(WEB).peers


def test_a_held_route_goes_at_once_with_its_service() -> None:
    speaker = Speaker(bgp_ad())
    speaker.configure()
    speaker.set_service(WEB, kind="ClusterIP")
    assert speaker.work() == [WEB]


@pytest.mark.rule("B-10")
def test_labels_of_services_and_selectors_decide_anew_at_each_change() -> None:
    speaker = Speaker(bgp_ad(serviceSelectors=[match(app="a")]))
    assert speaker.announced() == []
    speaker.set_service(WEB, app="a")
    assert speaker.work() == [WEB]
    assert speaker.announced() == ["10.20.30.7/32"]
    speaker.set_service(DNS, app="b")
    speaker.configure(bgp_ad(serviceSelectors=[match(app="b")]))
    assert speaker.announced() == ["10.20.30.7/32", "10.20.30.8/32"]
    speaker.wait(2.5)
    assert speaker.announced() == ["10.20.30.8/32"]


@pytest.mark.rule("B-12", "B-13")
def test_an_advertisement_that_selects_no_node_withdraws_its_own_services_only() -> None:
    def objects(rack: str) -> Any:
        own = {"serviceSelectors": [match(app="a")], "nodeSelectors": [match(rack=rack)]}
        return bgp_ad("a", **own), bgp_ad("b", serviceSelectors=[match(app="b")])

    speaker = Speaker()
    speaker.set_service(WEB, app="a")
    speaker.set_service(DNS, app="b")
    speaker.configure(*objects("1"), labels={"rack": "1"})
    assert speaker.announced() == ["10.20.30.7/32", "10.20.30.8/32"]
    speaker.configure(*objects("none"), labels={"rack": "1"})
    assert speaker.wait(2) == []
    assert speaker.wait(0.5) == [WEB]
    assert speaker.announced() == ["10.20.30.8/32"]
    speaker.configure(*objects("none"), labels={"rack": "none"})
    assert speaker.said == [WEB]
    assert speaker.announced() == ["10.20.30.7/32", "10.20.30.8/32"]


@pytest.mark.rule("B-14")
def test_a_changed_advertisement_replaces_its_routes() -> None:
    speaker = Speaker(bgp_ad(localPref=1))
    speaker.statuses.clear()
    speaker.configure(bgp_ad(communities=["1:2"]))
    assert speaker.announced() == ["10.20.30.7/32 1:2", "10.20.30.8/32 1:2"]
    assert speaker.said == [WEB, DNS]
    speaker.configure(bgp_ad(aggregationLength=24))
    assert speaker.announced() == ["10.20.30.0/24"]
    assert speaker.statuses == []  # the peers are the same


def test_without_bgp_objects_a_pass_logs_nothing() -> None:
    def logged(*objects: Any) -> list[str]:
        routes = Speaker().routes
        routes.set_config(parse_routing(*objects))
        with capture_logs() as lines:
            routes.reconcile(ServiceKey("default", "gone"), make_view())
        return [line["reason"] for line in lines]

    assert logged() == []
    assert logged(bgp_ad()) == ["serviceDeleted"]
