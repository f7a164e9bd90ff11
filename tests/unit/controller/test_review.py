"""Events about configuration without effect, on caches that a test fills and in virtual time."""

import asyncio
import json
from contextlib import AsyncExitStack
from typing import Any

import pytest
from tests.fakes.event_recorder import FakeRecorder
from tests.fakes.virtual_time import run_virtual
from tests.support.announcing import match
from tests.support.background import in_background
from tests.support.builders import make_pool, make_pools
from tests.support.config_objects import NAMESPACE

from ferrolb.controller.coverage import CoverageReporter
from ferrolb.controller.other_class import report_other_classes
from ferrolb.controller.review import ConfigurationReviewer
from ferrolb.controller.watches import Watches
from ferrolb.decisions.announce import View
from ferrolb.model import EXCLUDE_LABEL
from ferrolb.platform.kube import decode_namespace, decode_node, decode_raw, decode_service


def made(kind: str, name: str, *, namespace=NAMESPACE, generation=1, **spec) -> dict[str, Any]:
    metadata = {"name": name, "namespace": namespace, "generation": generation, "uid": name}
    return {"kind": kind, "metadata": metadata, "spec": spec}


def peer(name="router", **spec):
    return made("BGPPeer", name, **{"myASN": 1, "peerASN": 2, "peerAddress": "10.9.0.1", **spec})


def bgp(name="ad", **spec):
    return made("BGPAdvertisement", name, **spec)


def l2(name="ad", **spec):
    return made("L2Advertisement", name, **spec)


def node(name, **labels):
    return {"kind": "Node", "metadata": {"name": name, "labels": {"name": name, **labels}}}


def service(name, *, ip="", annotations=None, **spec):
    raw = made("Service", name, namespace="default", **{"type": "LoadBalancer", **spec})
    raw["metadata"] |= {"annotations": annotations, "labels": {"app": name}}
    return raw | {"status": {"loadBalancer": {"ingress": [{"ip": ip}] if ip else []}}}


class Controller:
    """The parts of a controller that report, with pool "lan", two nodes and Service "web"."""

    def __init__(self, lb_class="") -> None:
        self.watches = Watches(namespace=NAMESPACE)
        self.recorder: Any = FakeRecorder()
        self.lb_class = lb_class
        self.version = 0

    def put(self, raw) -> None:
        self.version += 1
        metadata = {**raw["metadata"], "resourceVersion": str(self.version)}
        data = json.dumps({**raw, "metadata": metadata}).encode()
        if raw["kind"] == "Node":
            self.watches.nodes.put(decode_node(data))
        elif raw["kind"] == "Namespace":
            self.watches.namespaces.put(decode_namespace(data))
        elif raw["kind"] == "Service":
            self.watches.services.put(decode_service(data))
        else:
            caches = [one for kind, one in self.watches.sources() if kind.kind == raw["kind"]]
            caches[0 if metadata["namespace"] == NAMESPACE else 1].put(decode_raw(data))

    def play(self, *steps) -> Controller:
        """Apply objects, waiting where a step is a number of seconds, and then wait a minute."""
        pool = made("IPAddressPool", "lan", addresses=["10.0.0.0/24"])
        run_virtual(self._play(pool, node("a"), node("b"), service("web", ip="10.0.0.1"), *steps))
        return self

    async def _play(self, *steps) -> None:
        watches, recorder, turn = self.watches, self.recorder, asyncio.Event()
        for event in (turn, watches.nodes.synced, *(one.synced for _, one in watches.sources())):
            event.set()
        coverage = CoverageReporter(watches=watches, recorder=recorder, view=View(), turn=turn)
        coverage.subscribe()
        coverage.set_pools(make_pools(make_pool("lan", "10.0.0.0/24")))
        reviewer = ConfigurationReviewer(
            watches, recorder, on_review=coverage.set_review, on_remarks=lambda: None
        )
        classes = report_other_classes(
            watches.services, recorder, lb_class=self.lb_class, turn=turn
        )
        async with AsyncExitStack() as stack:
            for task in (coverage.run(), reviewer.run(), classes):
                await stack.enter_async_context(in_background(task))
            for step in (*steps, 60):
                if isinstance(step, int):
                    await asyncio.sleep(step)
                else:
                    self.put(step)

    def events(self, name: str) -> str:
        return "\n".join(note.message for about, note in self.recorder.events if about.uid == name)


ON_A, ON_B = [match(name="a")], [match(name="b")]


@pytest.mark.rule("C-92")
@pytest.mark.parametrize(
    ("objects", "cause"),
    [
        ([l2(ipAddressPools=["LAN "])], 'does not exist in its namespace; did you mean "lan"?'),
        ([l2(ipAddressPools=["lan,dmz"])], "not as a list"),
        ([l2(ipAddressPoolSelectors=[match(a="b")])], "no IPAddressPool has labels"),
        ([l2(namespace="default")], f'only read from the namespace "{NAMESPACE}"'),
        ([peer(), bgp(namespace="default")], "only read from the namespace"),
        ([peer(), bgp(ipAddressPools=["office"])], 'use one of "lan"'),
        ([bgp()], "there is no BGPPeer"),
        ([bgp(), l2("other", nodeSelectors=[match(a="b")])], "there is no BGPPeer"),
        ([peer(), bgp(peers=["routr"])], 'did you mean "router"?'),
        ([peer(), bgp(peers=["10.9.0.1"])], 'use one of "router"'),
        ([peer(peerAddress="gw"), bgp()], 'BGPPeer "router" is invalid'),
        ([peer(nodeSelectors=ON_A), bgp(nodeSelectors=ON_B)], "none of its nodes is selected"),
        ([peer(), bgp(nodeSelectors=[match(a="b")])], "no Node has labels"),
        ([peer(), bgp(communities=["65000: 1"])], "write 65000:1"),
    ],
)
def test_advertisement_without_effect_is_reported_on_it_and_on_the_service(objects, cause):
    done = Controller().play(*objects)
    assert cause in done.events("ad")
    assert cause in done.events("web")


@pytest.mark.parametrize(
    ("objects", "cause"),
    [
        ([bgp(serviceSelectors=[match(app="mail")])], 'serviceSelectors ("app in (mail)")'),
        ([bgp(nodeSelectors=ON_A), node("a", **{EXCLUDE_LABEL: ""})], "--ignore-exclude-lb"),
        ([l2(ipAddressPools=["lan", "lan"])], f"L2Advertisement {NAMESPACE}/ad is invalid"),
    ],
)
def test_service_that_no_advertisement_serves_gets_the_cause(objects, cause):
    assert cause in Controller().play(peer(), *objects).events("web")


@pytest.mark.rule("C-92")
@pytest.mark.parametrize(
    ("invalid", "cause"),
    [
        (peer("x", peerAddress="10.9.0.2/24"), "prefix length or netmask; write 10.9.0.2"),
        (peer("x", peerAddress="10.9.0.2", routerID="::1"), "write it as an IPv4 address"),
        (peer("x", peerAddress="10.9.0.2", bfdProfile="fast"), "non existing bfd profile fast"),
        (peer("x", peerAddress="10.9.0.2", bfdProfile="a\x1b[2J"), 'bfd profile "a\\'),
        (peer("x", holdTime="9s"), "it is that of BGPPeer router"),
        (bgp("x", communities=["NO_EXPORT"]), "write 65535:65281"),
        (bgp("x", communities=["1:2:3"]), "write large:1:2:3"),
        (bgp("x", communities=["vpn"]), "no Community object defines this name"),
        (bgp("x", aggregationLength=16), "invalid aggregation length 16"),
        (bgp("x", localPref=7), "BGPAdvertisement ad has it"),
    ],
)
def test_invalid_object_gets_an_event(invalid, cause):
    done = Controller().play(peer(), bgp(), invalid)
    assert done.recorder.reasons == ["ConfigurationError"]
    assert cause in done.events("x")


@pytest.mark.parametrize("name", ["eth0,eth1", "eth0 ", "eth*", '"eth0"', "${NIC}", ""])
def test_impossible_interface_name_is_reported(name):
    [message] = Controller().play(l2(interfaces=["bond0.10", "br-ex", name])).recorder.messages
    assert "is not an interface name" in message


SECOND_POOL = made("IPAddressPool", "p", namespace="second")


@pytest.mark.parametrize(
    "steps",
    [
        [bgp(peers=["router"]), 4, peer(bfdProfile="fast"), 4, made("BFDProfile", "fast")],
        [peer(), bgp(serviceSelectors=[match(app="web")])],
        [peer(nodeSelectors=ON_A), peer("x", nodeSelectors=ON_B), bgp()],
        [peer(), bgp(nodeSelectors=ON_A), bgp("x", nodeSelectors=ON_B, localPref=7)],
        [l2(), l2(namespace="second"), SECOND_POOL, 2, SECOND_POOL | {"status": {"a": 0}}],
    ],
)
def test_healthy_configuration_gets_no_event_while_it_is_applied(steps):
    assert Controller().play(*steps).recorder.messages == []


@pytest.mark.parametrize(
    "objects",
    [
        [l2("other"), bgp()],
        [peer(), bgp(peers=["router", "gone"])],
        [peer(peerAddress="gw", generation=2), bgp()],
        [peer(), bgp(communities=["1:"], generation=2)],
    ],
)
def test_service_that_may_still_be_announced_gets_no_event(objects):
    done = Controller().play(*objects)
    assert done.recorder.messages
    assert done.events("web") == ""


def test_warnings_end_when_a_node_label_resolves_them():
    done = Controller().play(bgp(), peer(nodeSelectors=[match(a="b")]), 30, node("a", a="b"))
    assert all(done.events(name) for name in ("web", "ad", "router"))
    assert done.recorder.held == {}


@pytest.mark.parametrize("state", ["is_absent", "is_polled"])
def test_peers_are_not_reported_as_missing_without_the_right_to_watch_them(state):
    controller = Controller()
    setattr(controller.watches.bgp_peers, state, True)
    assert controller.play(bgp()).recorder.messages == []


REQUESTED = {"metallb.universe.tf/address-pool": "lan"}


@pytest.mark.rule("C-90")
@pytest.mark.parametrize(("ours", "written"), [("", "example.com/a"), ("example.com/a", None)])
def test_pending_service_of_another_class_is_reported(ours, written):
    pending = service("s", annotations=REQUESTED, loadBalancerClass=written)
    text = Controller(ours).play(pending).events("s")
    assert 'loadBalancerClass "example.com/a"' in text
    assert "metallb.universe.tf/address-pool" in text


def test_service_of_another_class_is_left_alone_if_served_or_not_meant_for_us():
    done = Controller().play(
        l2(),
        service("plain", loadBalancerClass="a/b"),
        service("slow", annotations=REQUESTED, loadBalancerClass="a/b"),
        8,
        service("slow", annotations=REQUESTED, loadBalancerClass="a/b", ip="192.0.2.1"),
    )
    assert done.recorder.messages == []


@pytest.mark.parametrize(
    ("name", "words"),
    [("ferrolb.io/zzz", "is unknown"), ("ferrolb.io/exclude", "set it on the IPAddressPool")],
)
@pytest.mark.parametrize(
    "raw",
    [
        l2("x"),
        bgp("x"),
        peer("x"),
        made("BFDProfile", "x"),
        made("Node", "x", namespace=""),
        made("Namespace", "x", namespace=""),
    ],
    ids=lambda raw: raw["kind"],
)
def test_an_annotation_without_effect_is_named_on_any_kind(raw, name, words):
    annotated = raw | {"metadata": raw["metadata"] | {"annotations": {name: "1"}}}
    events = Controller().play(raw, 30, annotated).events("x").splitlines()
    assert any(name in event and words in event for event in events)
