"""The election of a Service's several addresses, of `in-subnet`, and of other classes."""

from collections import Counter
from dataclasses import replace
from datetime import UTC, datetime
from ipaddress import ip_address, ip_network
from math import inf
from random import Random

import pytest
from tests.support.announcing import (
    ad,
    ends,
    gossiping,
    leader,
    make_node,
    make_view,
    rules_of,
)
from tests.support.builders import make_pool, make_service

from ferrolb.decisions.announce import addresses_of, decide, other_class_services, parts_of
from ferrolb.decisions.election import (
    MARK,
    PROTOCOL,
    Report,
    share_out,
    with_report,
)
from ferrolb.decisions.failover import settle
from ferrolb.model import Ingress, NodeName, PoolRules
from ferrolb.protocols.arp_ndp import segment_of

NODES = [NodeName(f"n{number}") for number in range(1, 6)]
N1, N2, N3 = NODES[:3]
THREE = ("10.20.30.1", "10.20.30.2", "10.20.30.3")
SPREAD, IN_SUBNET = {"placement": "spread"}, {"nodes": "in-subnet"}
NEW = Report(protocol=PROTOCOL)


def annotated(annotations, name="ad", **spec):
    raw = ad(name, **spec)
    raw["metadata"]["annotations"] = {f"ferrolb.io/{k}": v for k, v in annotations.items()}
    return raw


def cluster(*ads, members=NODES, subnets=None, marks=None, **settings):
    segments = {n: frozenset([segment_of(ip_network(s))]) for n, s in (subnets or {}).items()}
    own = {n: with_report(MARK, replace(NEW, segments=segments.get(n, ()))) for n in members}
    settings.setdefault("nodes", map(make_node, NODES))
    view = make_view(*(ads or [ad()]), members=members, **settings)
    return gossiping(view, own | (marks or {}))


def having(*ips, name="web", **fields):
    ingress = tuple(Ingress(ip=ip_address(ip)) for ip in ips)
    return replace(make_service(name), ingress=ingress, **fields)


def leaders(view, service, endpoints=None):
    return [leader(view, part, endpoints) for part in parts_of(service, view)]


def test_the_kth_addresses_of_both_families_form_a_part():
    parts = parts_of(having(*THREE, THREE[0], "2001:db8::1", "2001:db8::2"), cluster())
    assert [[str(ip) for ip in addresses_of(part)] for part in parts] == [
        [THREE[0], "2001:db8::1"],
        [THREE[1], "2001:db8::2"],
        [THREE[2]],
    ]


def test_one_address_of_each_family_elects_as_metallb_does():
    for number in range(1, 30):
        service = having(f"10.20.30.{number}", f"2001:db8::{number}")
        assert leaders(cluster(), service) == leaders(cluster(marks={N1: b""}), service)


def test_beside_metallb_no_placement_counts():
    subnets = {N2: "10.20.30.0/24"}
    view = cluster(annotated(SPREAD | IN_SUBNET), marks={N1: b""}, subnets=subnets)
    assert view.foreign == {N1}
    assert leaders(view, having(*THREE)) == leaders(cluster(), having(THREE[0]))
    verdict = decide(having(*THREE), ends(N1), view, node=N1).verdict
    assert (len(verdict.order), verdict.failback_s) == (5, 0)


@pytest.mark.parametrize("seed", range(20))
def test_without_holders_siblings_are_apart_and_one_failure_moves_only_its_own(seed):
    random = Random(seed)
    ips = [f"10.20.30.{n}" for n in random.sample(range(1, 255), random.randint(2, 8))]
    before = leaders(cluster(), having(*ips))
    for dead in NODES:
        after = leaders(cluster(members=set(NODES) - {dead}), having(*ips))
        assert all(new == old for old, new in zip(before, after, strict=True) if old != dead)
        assert dead not in after
        assert len(set(after)) == min(len(ips), 4)
    assert len(set(before)) == min(len(ips), 5)


def test_with_policy_local_only_nodes_with_endpoints_count():
    assert set(leaders(cluster(), having(*THREE, is_local=True), ends(N1, N2))) == {N1, N2}


def test_siblings_rather_share_a_node_than_use_one_in_maintenance():
    nodes = [make_node(N1), make_node(N2), make_node(N3, resting=True)]
    assert set(leaders(cluster(members=NODES[:3], nodes=nodes), having(*THREE))) == {N1, N2}


def test_each_shared_address_is_where_its_other_services_have_it():
    ips = [f"10.20.30.{number}" for number in range(1, 9)]
    shared = having(*ips, annotations={"metallb.io/allow-shared-ip": "key"})
    assert leaders(cluster(), shared) == [leader(cluster(), having(ip)) for ip in ips]


@pytest.mark.parametrize("seed", range(30))
def test_sharing_out_is_even_and_the_same_after_some_have_arrived(seed):
    random = Random(seed)
    start = Counter({node: random.randint(0, 3) for node in NODES})
    orders = [random.sample(NODES, 5) for _ in range(random.randint(1, 20))]
    chosen = share_out(orders, loads := start.copy())
    assert max(loads[node] for node in chosen) - min(loads.values()) <= 1
    late = sorted(random.sample(range(len(orders)), len(orders) // 2))
    arrived = Counter(node for index, node in enumerate(chosen) if index not in late)
    assert share_out([orders[i] for i in late], start + arrived) == [chosen[i] for i in late]


def verdicts(view, *services):
    parts = (part for service in services for part in parts_of(service, view))
    return {addresses_of(p)[0]: decide(p, ends(N1), view, node=N1).verdict for p in parts}


def test_spread_settles_evenly_and_moves_only_what_has_no_node():
    services = [having(f"10.20.30.{n}", name=f"s{n}") for n in range(100)]
    every = verdicts(cluster(annotated(SPREAD)), *services)
    assert {one.failback_s for one in every.values()} == {inf}
    before = settle({ip: (one, None) for ip, one in every.items()})
    assert set(Counter(before.values()).values()) == {20}
    every = verdicts(cluster(annotated(SPREAD), members=NODES[1:]), *services)
    after = settle({ip: (one, before[ip]) for ip, one in every.items()})
    assert set(Counter(after.values()).values()) == {25}
    assert all(after[ip] == node for ip, node in before.items() if node != N1)


@pytest.mark.parametrize(
    ("annotations", "nodes"), [({}, 3), ({"failback": "never"}, 1), (SPREAD, 3)]
)
def test_siblings_on_one_node_part_unless_failback_is_never(annotations, nodes):
    every = verdicts(cluster(annotated(annotations)), having(*THREE))
    places = set(settle({ip: (one, N2) for ip, one in every.items()}).values())
    assert (len(places), N2 in places) == (nodes, True)


@pytest.mark.parametrize(
    ("ip", "subnet"),
    [
        ("10.20.30.77", "10.0.0.0/8"),
        ("10.20.30.77", "10.20.30.0/24"),
        ("10.20.30.77", "10.20.30.0/25"),
        ("10.20.30.77", "10.20.30.76/31"),
        ("2001:db8::77", "2001:db8::/64"),
    ],
)
def test_in_subnet_elects_the_attached_node(ip, subnet):
    for node in (N1, N2):
        view = cluster(annotated(IN_SUBNET), subnets={node: subnet, N3: "10.20.30.128/25"})
        assert leader(view, having(ip)) == node
        assert rules_of(view, having(ip), ends(N1))[N3] == "outsideSubnet"


def test_in_subnet_elects_among_all_if_no_candidate_is_attached():
    view = cluster(annotated(IN_SUBNET), subnets={N1: "10.20.30.0/24", N2: "192.0.2.0/24"})
    assert not rules_of(view, having("2001:db8::1"), ends(N1))
    assert leader(view, having(THREE[0], is_local=True), ends(N2)) == N2


def test_in_subnet_does_not_bind_the_nodes_of_another_advertisement():
    view = cluster(annotated(IN_SUBNET), ad("other", on=N2), subnets={N1: "10.20.30.0/24"})
    assert set(rules_of(view, having(THREE[0]), ends(N1))) == set(NODES[2:])


@pytest.mark.parametrize(("written", "is_ours"), [("a", True), (None, True), ("c", False)])
def test_a_speaker_serves_each_class_of_its_list(written, is_ours):
    service = having(THREE[0], load_balancer_class=written)
    assert bool(leader(cluster(lb_class="a,b,none"), service)) is is_ours


def guest(name, *ips, year=2026, kind="gateway"):
    return having(
        *ips, name=name, load_balancer_class=kind, created=datetime(year, 1, 1, tzinfo=UTC)
    )


def announced(*services, **settings):
    excluded = (ip_network("10.20.30.200/32"),)
    rules = PoolRules(announced_classes=frozenset({"gateway"}), excluded=excluded)
    pools = [
        replace(make_pool("open", "10.20.30.0/24"), rules=rules),
        make_pool("b", "10.1.0.0/24"),
    ]
    view = cluster(pools=pools, **settings)
    view = replace(view, of_other_classes=other_class_services(services, view))
    return view, {one.key.name for one in services if leader(view, one)}


@pytest.mark.parametrize(
    "refused",
    [
        guest("class", THREE[2], kind="other"),
        guest("pool", "10.1.0.1"),
        guest("outside", "192.0.2.1"),
        guest("partly", THREE[2], "192.0.2.1"),
        guest("excluded", "10.20.30.200"),
        guest("ours", THREE[0], year=2001),
        guest("a-younger", THREE[1], year=2027),
    ],
    ids=lambda one: one.key.name,
)
def test_another_class_is_announced_only_with_free_addresses_of_its_pool(refused):
    assert announced(refused, having(THREE[0]), guest("good", THREE[1]))[1] == {"web", "good"}


def test_a_guest_that_changes_its_address_is_not_announced_before_it_is_checked_again():
    view, _ = announced(guest("good", THREE[1]))
    assert leader(view, guest("good", THREE[0])) is None


def test_no_guest_is_announced_beside_metallb():
    assert not announced(guest("good", THREE[1]), marks={N1: b""})[1]
