"""The order of the nodes for a Service, among those that its advertisements admit."""

from __future__ import annotations

from dataclasses import replace
from math import inf
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.decisions.announce.parts import Part
from ferrolb.decisions.announce.reasons import Hindrance, NodeRule
from ferrolb.decisions.announce.subnets import attached_nodes
from ferrolb.decisions.announce.verdict import NodeVerdict, NodeVerdicts, Placing
from ferrolb.decisions.election import Rules, elect, keep_apart
from ferrolb.model import (
    Annotation,
    FaultCause,
    IPAddress,
    NodeName,
    Service,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

    from ferrolb.decisions.announce.view import Eligibility, View
    from ferrolb.model import Endpoints, FailedInterface


class ElectionGroup(NamedTuple):
    """All addresses that must be on one node, and the address whose hash ranks the nodes."""

    key: IPAddress
    addresses: tuple[IPAddress, ...]


class Subject(NamedTuple):
    """A Service's inputs for electing its announcing node: addresses, endpoints, current owner."""

    service: Service
    addresses: tuple[IPAddress, ...]
    endpoints: Endpoints
    owner: NodeName | None
    """The node that has the address now."""
    first: tuple[NodeName, ...]
    """Nodes to rank first if the address does not fail back: its owner, then planned successors.

    Speakers name none, because their failover machine decides when an owner gives way.
    """
    group: ElectionGroup


def own_group(service: Service, addresses: tuple[IPAddress, ...], view: View) -> ElectionGroup:
    """Return a Service's group as far as it is known without the speakers' records."""
    keys = view.election_keys
    key = next((keys[ip] for ip in addresses if ip in keys), addresses[0]) if keys else addresses[0]
    return ElectionGroup(key, addresses[:1] if is_shared(service) else addresses)


def is_shared(service: Service) -> bool:
    """Return whether the Service may share its address: it has the annotation, even empty."""
    name = Annotation.ALLOW_SHARED_IP
    return name.stable in service.annotations or name.legacy in service.annotations


def failed_interfaces(
    service: Service, addresses: tuple[IPAddress, ...], eligibility: Eligibility
) -> dict[NodeName, FailedInterface]:
    """Return the nodes where an interface that served these addresses has failed.

    If the Service allows address sharing, only its first address is considered: all Services that
    share it must elect the same node, even if their other addresses differ.
    """
    if not eligibility.failed:
        return {}
    return eligibility.failed_for(addresses[:1] if is_shared(service) else addresses)


def rank(
    subject: Subject,
    eligibility: Eligibility,
    view: View,
) -> NodeVerdicts:
    """Rank the nodes that may announce a Service, and say why each other node is excluded."""
    service, addresses, _, _, first, group = subject
    candidates, excluded = _candidates(subject, eligibility, view)
    order = elect(group.key, candidates, scores=eligibility.scores)
    # Services that share an address must elect the same node, whatever else they have
    siblings = service.siblings if isinstance(service, Part) and not is_shared(service) else ()
    failback_s, placing = eligibility.failback_s if Rules.FAILBACK in view.rules else 0.0, None
    is_held = is_draining(service, subject.endpoints, view)
    unfit = _unfit(order, subject, eligibility, view)
    if is_held:
        unfit &= _unfit(order, _as_ready(subject), eligibility, view)
        failback_s = inf if Rules.FAILBACK in view.rules else 0.0
    if order and (siblings or eligibility.spread):
        able = frozenset(order) - unfit
        if siblings:
            scores = frozenset(eligibility.scores.items())
            nodes = keep_apart(siblings, listed=eligibility.listed, able=able, scores=scores)
            order = _in_front(order, [nodes[siblings.index(addresses[0])]])
        if Rules.FAILBACK in view.rules:
            eldest = next(iter(siblings), None)
            placing = Placing(
                able=able,
                eldest=eldest,
                spread=eligibility.spread,
                failback_s=failback_s,
                evens_out=eligibility.evens_out,
            )
            failback_s = inf
    if first and (failback_s or not view.pinned.isdisjoint(addresses)):
        order = _in_front(order, first)
    # Without records, no owner could keep the address against the election.
    stays = is_held and (bool(first) or Rules.FAILBACK not in view.rules)
    order = _fittest_first(order, _as_ready(subject) if stays else subject, eligibility, view)
    is_placed = bool(siblings or eligibility.subnet_bound) or group.key != addresses[0]
    hindered = _hindered(subject, eligibility, view)
    return NodeVerdicts(order, excluded, failback_s, placing, is_placed, unfit, hindered)


def is_draining(service: Service, endpoints: Endpoints, view: View) -> bool:
    """Return whether a rollout keeps an address where it is, for the sake of its connections."""
    would_break = Rules.SERVING in view.rules and Rules.KEPT_CONNECTIONS not in view.rules
    return service.is_local and endpoints.is_draining and would_break


def _as_ready(subject: Subject) -> Subject:
    return subject._replace(endpoints=replace(subject.endpoints, terminating=frozenset()))


def _candidates(
    subject: Subject, eligibility: Eligibility, view: View
) -> tuple[tuple[NodeName, ...], tuple[NodeVerdict, ...]]:
    """Return the nodes that may announce the Service, and the excluded ones with their reasons."""
    service, _, endpoints, _, _, group = subject
    candidates, excluded = eligibility.candidates, eligibility.excluded
    if service.is_local:
        candidates = eligibility.among(endpoints.nodes)
        excluded = eligibility.all_but(candidates)
    if home := view.node_having(group.addresses):
        outside, rule = frozenset(candidates) - {home}, NodeRule.OTHER_NODES_ADDRESS
    elif eligibility.subnet_bound:
        ip = group.key if group.key in group.addresses else group.addresses[0]
        attached, rule = attached_nodes(ip, view.fitness.subnets), NodeRule.OUTSIDE_SUBNET
        if attached.isdisjoint(candidates):
            return candidates, excluded
        outside = eligibility.subnet_bound.intersection(candidates) - attached
    else:
        return candidates, excluded
    verdicts = (NodeVerdict(node, rule) for node in outside)
    return (
        tuple(node for node in candidates if node not in outside),
        tuple(sorted((*excluded, *verdicts), key=lambda verdict: verdict.node)),
    )


def _in_front(order: tuple[NodeName, ...], first: Iterable[NodeName]) -> tuple[NodeName, ...]:
    return tuple(dict.fromkeys((*(node for node in first if node in order), *order)))


def _unfit(
    order: tuple[NodeName, ...], subject: Subject, eligibility: Eligibility, view: View
) -> frozenset[NodeName]:
    """Return the nodes in `order` that may not announce the Service, since another is healthier."""
    ailing = {*eligibility.hindered, *eligibility.failed, *subject.endpoints.terminating}
    ailing.update(view.fitness.faults)
    if not ailing or ailing.isdisjoint(order):
        return frozenset()
    best = _fittest_first(order, subject, eligibility, view)[0]
    pairs = ((node, best) for node in ailing.intersection(order))
    return frozenset(
        pair[0] for pair in pairs if _fittest_first(pair, subject, eligibility, view)[0] != pair[0]
    )


def _hindered(
    subject: Subject, eligibility: Eligibility, view: View
) -> Mapping[NodeName, Hindrance]:
    hindered = eligibility.hindered
    for node in view.fitness.faults:
        hindrance = view.fault_of(node, subject.group.addresses)
        if hindrance > hindered.get(node, Hindrance.NONE):
            hindered = {**hindered, node: hindrance}
    return hindered


def _fittest_first(
    order: tuple[NodeName, ...], subject: Subject, eligibility: Eligibility, view: View
) -> tuple[NodeName, ...]:
    """Reorder a Service's node ranking if its first node should not announce.

    That is so if the node is starting, faulty or in maintenance, or, with traffic policy Local, has
    only terminating endpoints.
    """
    service, _, endpoints, _, _, group = subject
    hindered = _hindered(subject, eligibility, view)
    faults = view.fitness.faults
    failed = eligibility.failed_for(group.addresses) if eligibility.failed else {}
    if failed and all(node in failed for node in order):  # a node without NDP still serves IPv4
        failed = {node: failure for node, failure in failed.items() if not failure.lacks_ndp}
    if failed and not all(node in failed for node in order):  # else it hides the other hindrances
        hindered = {**hindered, **dict.fromkeys(failed, Hindrance.NO_INTERFACE)}
    if order and order[0] in hindered:
        there = frozenset[str]().union(*(failure.segments for failure in failed.values()))
        seen = (each for node in faults for each in view.fitness.faults_for(node, group.addresses))
        there = there.union(
            *(fault.segments for fault in seen if fault.cause is FaultCause.SEGMENT)
        )
        attached = {node for node, segments in view.fitness.segments.items() if segments & there}
        order = _pass_over(order, hindered, attached=attached, foreign=eligibility.foreign)
    if (
        order
        and order[0] in endpoints.terminating
        and service.is_local
        and Rules.DRAINING in view.rules
    ):
        order = _prefer_ready(order, endpoints.ready, hindered)
    return order


def _prefer_ready(
    order: tuple[NodeName, ...], ready: frozenset[NodeName], hindered: Mapping[NodeName, Hindrance]
) -> tuple[NodeName, ...]:
    """Put the best node with a ready endpoint in front, if such a node can announce.

    The node that was first stays in the list, so it keeps answering ARP and NDP until the new one
    has announced the address.
    """
    able = {
        node: hindrance
        for node in order
        if node in ready
        and (hindrance := hindered.get(node, Hindrance.NONE)) <= Hindrance.MAINTENANCE
    }
    successor = min(able, key=lambda node: able[node], default=order[0])
    return (successor, *(node for node in order if node != successor))


def _pass_over(
    order: tuple[NodeName, ...],
    hindered: Mapping[NodeName, Hindrance],
    *,
    attached: Collection[NodeName],
    foreign: Collection[NodeName],
) -> tuple[NodeName, ...]:
    """Rank nodes that are starting, faulty or in maintenance last; equal ones keep their order.

    After an interface has failed, `attached` are the nodes on its segment. They are preferred,
    because that segment's clients may not reach the others.

    A `foreign` node, which runs MetalLB's speaker, is never put first: it does not know of this
    reordering, so it would not announce the address.
    """

    def fitness(node: NodeName) -> tuple[bool, bool, Hindrance]:
        hindrance = hindered.get(node, Hindrance.NONE)
        is_able = hindrance < Hindrance.NOT_SERVING
        return not is_able, is_able and node not in attached, hindrance

    successor = min((node for node in order if node not in foreign), key=fitness)
    return (successor, *sorted((node for node in order if node != successor), key=fitness))
