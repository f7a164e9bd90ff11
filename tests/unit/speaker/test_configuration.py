"""What a change of the configuration takes from a node only once it has lasted."""

import json
from types import SimpleNamespace
from typing import TYPE_CHECKING, cast

import pytest
from structlog.testing import capture_logs
from tests.support.announcing import A_WINS, B_WINS, A, B, C, ad, match, prefer
from tests.support.builders import make_service
from tests.support.config_objects import NAMESPACE, pool_object

from ferrolb.decisions.announce import HOLD_S, MAX_FORMER, Announce, View, decide
from ferrolb.decisions.config import NODES, PLACEMENT
from ferrolb.decisions.election import (
    CURRENT_RULES,
    METALLB_RULES,
    GossipInputs,
    Rules,
)
from ferrolb.model import ADVERTISEMENT_HOLD_S, TAKEAWAY_DELAY_S, Endpoints, Fitness
from ferrolb.platform.kube import ObjectKey, decode_node, decode_raw
from ferrolb.platform.telemetry import ClientMetrics, new_registry
from ferrolb.protocols.arp_ndp import segment_of
from ferrolb.speaker.configuration import ConfigurationReconciler
from ferrolb.speaker.options import SpeakerOptions
from ferrolb.speaker.watches import Watches

if TYPE_CHECKING:
    from ferrolb.platform.kube import OwnState

POOL = pool_object("pool", "10.20.30.0/24")
NOBODY: frozenset[str] = frozenset()
AN_HOUR = 3600.0


class Speaker:
    """One node's configuration, fed as by its watches."""

    def __init__(self, *objects):
        self.now = 0.0
        self.view = View()
        self._version = 0
        self._watches = Watches()
        self._configuration = ConfigurationReconciler(
            SimpleNamespace(
                options=SpeakerOptions(namespace=NAMESPACE, node_name=A),
                watches=self._watches,
                client_metrics=ClientMetrics(new_registry()),
                now=lambda: self.now,
            ),
            state=cast("OwnState", SimpleNamespace()),
            put_in_force=self._put_in_force,
        )
        for name in (A, B):
            self.label(name)
        self.set_members(A, B)
        self.put(*objects)
        self.now = AN_HOUR

    def _put_in_force(self, view, nodes):
        self.view, self.changed_nodes = view, nodes

    def _cache(self, obj):
        watches = self._watches
        return watches.pools if obj["kind"] == "IPAddressPool" else watches.l2_advertisements

    def put(self, *objects):
        """Create or change objects, all of them before the next pass."""
        for obj in objects:
            self._version += 1
            metadata = {**obj["metadata"], "resourceVersion": str(self._version)}
            raw = json.dumps({**obj, "metadata": metadata}).encode()
            self._cache(obj).put(decode_raw(raw))
        self._configuration.load()

    def delete(self, *objects):
        for obj in objects:
            self._version += 1
            key = ObjectKey(NAMESPACE, obj["metadata"]["name"])
            self._cache(obj).remove(key, str(self._version))
        self._configuration.load()

    def label(self, name, **labels):
        self._version += 1
        metadata = {"name": name, "labels": {"node": name, **labels}}
        metadata["resourceVersion"] = str(self._version)
        self._watches.nodes.put(decode_node(json.dumps({"metadata": metadata}).encode()))
        self._configuration.nodes_changed()

    def set_members(self, *names, rules=CURRENT_RULES, **more):
        self._configuration.set_members(frozenset(names), GossipInputs(rules=rules, **more))

    def decide(self, node, service=None, endpoints=None):
        service = service or make_service(status=B_WINS)
        endpoints = endpoints or Endpoints(has_usable=True, nodes=frozenset({A, B}))
        return decide(service, endpoints, self.view, node=node, now=self.now)

    def announcing(self, service=None, endpoints=None):
        """Return the nodes that announce by what this one knows."""
        decisions = {node: self.decide(node, service, endpoints) for node in (A, B)}
        return {node for node, one in decisions.items() if isinstance(one, Announce)}


def test_speakers_hold_longer_than_the_controller():
    assert HOLD_S > TAKEAWAY_DELAY_S


@pytest.mark.parametrize(
    ("gone", "hold_s"),
    [([POOL], 6.0), ([ad()], 2.5), ([POOL, ad()], 2.5)],
    ids=["pool", "advertisement", "both"],
)
def test_what_is_deleted_is_announced_for_its_time_and_then_no_longer(gone, hold_s):
    speaker = Speaker(POOL, ad())
    speaker.delete(*gone)
    assert speaker.announcing() == {B}
    assert speaker.decide(B).recheck_at == AN_HOUR + hold_s
    speaker.now += hold_s - 0.01
    assert speaker.announcing() == {B}
    speaker.now += 0.01
    assert speaker.announcing() == NOBODY
    assert speaker.decide(B).recheck_at is None


@pytest.mark.parametrize("replaced", [POOL, ad(), ad(on=A)], ids=["pool", "ad", "ad of a node"])
def test_replacing_again_and_again_never_silences(replaced):
    speaker = Speaker(POOL, ad() if replaced is POOL else replaced)
    before = speaker.announcing()
    assert len(before) == 1
    for _ in range(40):
        speaker.delete(replaced)
        assert speaker.announcing() == before
        speaker.now += 0.7
        assert speaker.announcing() == before
        speaker.put(replaced)
        assert speaker.announcing() == before
        speaker.now += 0.6


def test_pool_that_is_split_is_announced_throughout():
    """As `kubectl apply` does it: one object after the other, each with its advertisement."""
    speaker = Speaker(POOL, ad(ipAddressPools=["pool"]))
    for written in (
        pool_object("pool", "10.20.30.128/25"),
        pool_object("second", "10.20.30.0/25"),
        ad("second", ipAddressPools=["second"]),
    ):
        speaker.put(written)
        assert speaker.announcing() == {B}
        speaker.now += 1.0
    speaker.now += AN_HOUR
    assert speaker.announcing() == {B}


def test_advertisement_that_is_split_is_announced_throughout():
    other = pool_object("other", "10.20.31.0/24")
    speaker = Speaker(POOL, other, ad(ipAddressPools=["pool", "other"]))
    speaker.put(ad(ipAddressPools=["other"]))
    assert speaker.announcing() == {B}
    speaker.put(ad("new", ipAddressPools=["pool"]))
    speaker.now += AN_HOUR
    assert speaker.announcing() == {B}


def test_new_advertisement_counts_at_once():
    speaker = Speaker(POOL)
    assert speaker.announcing() == NOBODY
    speaker.put(ad())
    assert speaker.announcing() == {B}


def test_node_selectors_that_are_edited_move_the_address_at_once():
    """So does a speaker that has just started, which knows nothing of what was before."""
    speaker = Speaker(POOL, ad(on=A))
    speaker.put(ad(on=B))
    assert speaker.announcing() == Speaker(POOL, ad(on=B)).announcing() == {B}


def test_nothing_is_held_at_the_start():
    speaker = Speaker(POOL)
    speaker.now = 0.1
    assert speaker.announcing() == NOBODY


def test_services_own_changes_count_at_once():
    speaker = Speaker(POOL, ad(serviceSelectors=[match(app="web")]))
    assert speaker.announcing(make_service(status=B_WINS, labels={"app": "web"})) == {B}
    speaker.delete(ad())
    assert speaker.announcing(make_service(status=B_WINS, labels={"app": "web"})) == {B}
    assert speaker.announcing(make_service(status=B_WINS, labels={"app": "db"})) == NOBODY
    assert speaker.announcing(make_service(status="10.99.0.1", labels={"app": "web"})) == NOBODY


def test_nodes_endpoints_and_members_count_at_once():
    speaker = Speaker(POOL, ad(nodeSelectors=[match(rack="1")]))
    speaker.label(B, rack="1")
    speaker.delete(ad())
    assert speaker.announcing() == {B}
    assert speaker.announcing(endpoints=Endpoints()) == NOBODY
    speaker.label(A, rack="1")
    speaker.set_members(A)
    assert speaker.announcing() == {A}
    speaker.label(A)
    assert speaker.announcing() == NOBODY


def test_nodes_agree_whichever_states_in_between_they_have_seen():
    """Each of two advertisements is for one node; one speaker sees both go at once."""
    one, other = ad("one", on=A), ad("other", on=B)
    for address in (A_WINS, B_WINS):
        service = make_service(status=address)
        slow, quick = Speaker(POOL, one, other), Speaker(POOL, one, other)
        before = slow.announcing(service)
        quick.delete(one)
        quick.now += 0.01
        quick.delete(other)
        slow.delete(one, other)
        while slow.now < AN_HOUR + ADVERTISEMENT_HOLD_S:
            assert slow.announcing(service) == quick.announcing(service) == before
            slow.now += 0.5
            quick.now += 0.5
        quick.now += 0.01
        assert slow.announcing(service) == quick.announcing(service) == NOBODY


def test_replacing_one_of_several_advertisements_moves_nothing():
    speaker = Speaker(POOL, ad("one", on=A), ad("other", on=B))
    service = make_service(status=A_WINS)
    for _ in range(20):
        speaker.delete(ad("one", on=A))
        assert speaker.announcing(service) == {A}
        speaker.now += 0.7
        speaker.put(ad("one", on=A))
        assert speaker.announcing(service) == {A}
        speaker.now += 0.6


def test_address_moves_when_its_advertisement_has_been_gone_for_its_time():
    hold_s = ADVERTISEMENT_HOLD_S
    speaker = Speaker(POOL, ad("one", on=A), ad("other", on=B))
    speaker.set_members(A, B)
    service = make_service(status=A_WINS)
    speaker.delete(ad("one", on=A))
    assert speaker.decide(B, service).recheck_at == AN_HOUR + hold_s
    speaker.now += hold_s - 0.01
    assert speaker.announcing(service) == {A}
    speaker.now += 0.01
    assert speaker.announcing(service) == {B}


def test_nothing_is_held_against_a_speaker_that_does_not_know_of_it():
    """A speaker that has joined since, and MetalLB's, elect by what is there."""
    service = make_service(status=A_WINS)
    for members, rules in (((A, B, C), CURRENT_RULES), ((A, B), METALLB_RULES)):
        speaker = Speaker(POOL, ad("one", on=A), ad("other", on=B))
        speaker.delete(ad("one", on=A))
        assert speaker.announcing(service) == {A}
        speaker.set_members(*members, rules=rules)
        assert speaker.announcing(service) == {B}
        speaker.put(pool_object("more", "10.99.0.0/24"))
        assert speaker.announcing(service) == {B}


def test_advertisement_deleted_since_it_stood_in_the_way_stands_there_no_more():
    """One with service selectors cannot announce a shared address."""
    choosy = ad("choosy", serviceSelectors=[match(app="web")])
    speaker = Speaker(POOL, choosy, ad("other"))
    service = make_service(status=A_WINS, labels={"app": "web"}, sharing="key")
    assert speaker.announcing(service) == NOBODY
    speaker.delete(choosy)
    assert speaker.announcing(service) == {A}


def test_preference_holds_with_what_is_held():
    wanted = prefer((10, match(node=A)))
    speaker = Speaker(POOL, ad(preferredNodeSelectors=wanted))
    assert speaker.announcing() == {A}
    speaker.delete(ad())
    assert speaker.announcing() == {A}


def test_what_is_remembered_is_bounded_and_keeps_what_lasted():
    speaker = Speaker(POOL, ad())
    speaker.delete(ad())
    for number in range(3 * MAX_FORMER):
        speaker.put(pool_object(f"p{number}", f"10.30.{number}.0/24"))
        speaker.now += 0.01
    assert len(speaker.view.former) == MAX_FORMER
    assert speaker.announcing() == {B}
    speaker.now += AN_HOUR
    speaker.put(ad())
    assert len(speaker.view.former) == 1


def test_any_node_counts_while_a_former_advertisement_does():
    speaker = Speaker(POOL, ad("one"), ad("other"))
    speaker.label(C)
    assert speaker.changed_nodes == {C}
    speaker.delete(ad("other"))
    speaker.label("fourth")
    assert speaker.changed_nodes is None
    speaker.now += AN_HOUR
    speaker.label("fifth")
    assert speaker.changed_nodes == {"fifth"}


def test_view_has_a_label_as_long_as_a_selector_uses_it():
    speaker = Speaker(POOL, ad())
    speaker.label(A, rack="1")
    assert speaker.view.nodes[A].labels == {}
    speaker.put(ad(nodeSelectors=[match(rack="1")]))
    assert speaker.view.nodes[A].labels == {"rack": "1"}
    speaker.put(ad())
    speaker.now += AN_HOUR
    speaker.label(A, rack="2")
    assert speaker.view.nodes[A].labels == {}


def test_what_metallbs_speaker_cannot_follow_is_logged_once_with_its_name():
    spread = ad() | {"metadata": ad()["metadata"] | {"annotations": {PLACEMENT: "spread"}}}
    speaker = Speaker(POOL, spread)
    with capture_logs() as lines:
        for members in ((A, B), (A, B, C)):
            speaker.set_members(*members, rules=Rules.SELECTORS, foreign=frozenset({B}))
    assert [(one["annotations"], one["speakers"]) for one in lines] == [([PLACEMENT], [B])]


def test_a_new_subnet_of_a_node_causes_passes_only_with_in_subnet():
    bound = ad() | {"metadata": ad()["metadata"] | {"annotations": {NODES: "in-subnet"}}}
    speaker = Speaker(POOL, ad())
    before, winner = speaker.view, speaker.announcing()
    speaker.set_members(
        A, B, fitness=Fitness(subnets={A: frozenset([segment_of("10.20.30.0/24")])})
    )
    assert speaker.view is before
    speaker.put(bound)
    assert (winner, speaker.announcing()) == ({B}, {A})
