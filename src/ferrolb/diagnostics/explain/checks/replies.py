"""Checks which way replies take, and whether speakers can follow `reply-via` and `answer-ping`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import addresses_of
from ferrolb.decisions.config import (
    BGP_ADVERTISEMENT_KIND,
    L2_ADVERTISEMENT_KIND,
    NO_NET_ADMIN,
    POOL_KIND,
    read_answer_ping,
)
from ferrolb.diagnostics.explain import kubectl, segment
from ferrolb.diagnostics.explain.catalogue import Finding, of_replies
from ferrolb.diagnostics.explain.checks.check import Check
from ferrolb.diagnostics.explain.finding import on_nodes

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ferrolb.decisions.config import NodeFacts, ReplyFacts, RoutingFacts
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import BgpAdvertisement, L2Advertisement, NodeName, Pool, PoolName, Service

_NO_INTERFACE: Final = "no interface is in the router's subnet; name exactly one in spec.interfaces"


def is_ping_wanted(decisions: Decisions, service: Service, nodes: Iterable[NodeName]) -> bool:
    """Return whether an advertisement asks one of these nodes to answer ping for the Service."""
    pool = decisions.view.pool_of(service, addresses_of(service))
    if pool is None:
        return False
    layer2 = decisions.view.advertisements_of(pool, service.labels)
    return any(
        any(one.answers_ping and node in one.nodes for one in layer2)
        or any(one.selects(service.labels) for one in _pinged_by_bgp(decisions, node, [pool]))
        for node in nodes
    )


def ineffective_annotations(decisions: Decisions) -> list[Finding]:
    """Return a finding for each `reply-via` and `answer-ping` that some speakers cannot follow."""
    annotated = {
        advertisement.name: advertisement
        for group in decisions.view.advertisements.values()
        for advertisement in group
        if advertisement.reply_via or advertisement.answers_ping
    }
    return on_nodes(
        (node, found)
        for node in _announcers(decisions)
        for found in _ineffective(decisions, node, annotated.values())
    )


def _ineffective(
    decisions: Decisions, node: NodeName, annotated: Iterable[L2Advertisement]
) -> Iterator[Finding]:
    snapshot, facts = decisions.snapshot, decisions.facts[node].replies
    routing = ping = "the speaker's release is too old"
    if facts is not None:
        rights = "" if facts.has_net_admin else NO_NET_ADMIN
        routing, ping = facts.routing_obstacle or rights, facts.ping_obstacle or rights
    for advertisement in (one for one in annotated if node in one.nodes):
        ref = kubectl.own_ref(snapshot, L2_ADVERTISEMENT_KIND, advertisement.name)
        if advertisement.reply_via and (obstacle := routing or _of_routers(advertisement, facts)):
            yield of_replies.NOT_ROUTED(node=node, ref=ref, obstacle=obstacle)
        if advertisement.answers_ping and ping:
            yield of_replies.NO_PING(node=node, ref=ref, obstacle=ping)
    routed = _pinged_by_bgp(decisions, node, decisions.view.routed_pools) if ping else ()
    for name in sorted({one.name for one in routed}):
        ref = kubectl.own_ref(snapshot, BGP_ADVERTISEMENT_KIND, name)
        yield of_replies.NO_PING(node=node, ref=ref, obstacle=ping)


def _of_routers(advertisement: L2Advertisement, facts: ReplyFacts | None) -> str:
    """Return why a speaker cannot use this advertisement's routers; else ""."""
    if facts is None:
        return ""
    if advertisement.name in facts.without_interface:
        return _NO_INTERFACE
    routers = {str(router.ip) for router in advertisement.reply_via}
    return "; ".join(obstacle for router, obstacle in facts.router_obstacles if router in routers)


def _pinged_by_bgp(
    decisions: Decisions, node: NodeName, pools: Iterable[PoolName]
) -> list[BgpAdvertisement]:
    snapshot = decisions.snapshot
    is_used = any(read_answer_ping(raw)[0] for raw in snapshot.own(BGP_ADVERTISEMENT_KIND))
    if not is_used or node not in snapshot.nodes:  # parsing each node's configuration is slow
        return []
    config = decisions.bgp(node)
    return [one for pool in pools for one in config.advertisements_of(pool) if one.answers_ping]


def _asymmetric_replies(decisions: Decisions) -> list[Finding]:
    view = decisions.view
    return on_nodes(
        (node, found)
        for node in _announcers(decisions)
        for name, pool in view.pools.pools.items()
        for found in _asymmetric(
            decisions.facts[node],
            pool,
            [one for one in view.advertisements_of_pool(name) if node in one.nodes],
        )
    )


def _asymmetric(
    facts: NodeFacts, pool: Pool, advertisements: list[L2Advertisement]
) -> Iterator[Finding]:
    cured = {router.version for one in advertisements for router in one.reply_via}
    for advertisement in advertisements:
        for routing in (one for one in facts.routing if one.version not in cured):
            if names := _off_default_route(facts, routing, pool, advertisement):
                yield of_replies.ASYMMETRIC(
                    node=facts.node,
                    pool=pool.name,
                    layer2=advertisement.name,
                    names=sorted(names),
                    default=routing.default_interface,
                    family="IPv6 " if routing.version == 6 else "IPv4 " if cured else "",
                )
                break


def _off_default_route(
    facts: NodeFacts, routing: RoutingFacts, pool: Pool, advertisement: L2Advertisement
) -> set[str]:
    """Return the interfaces on which a pool's requests arrive, if their replies take another."""
    starts = [prefix[0] for prefix in pool.prefixes if prefix.version == routing.version]
    named = set(advertisement.interfaces).difference(facts.lost_interfaces)
    found: set[str] = set()
    for start in starts:
        near = {one.name for one in segment.interfaces_for(facts, start) if one.can_announce}
        arriving = (near & named or named) if advertisement.interfaces else near
        if routing.default_interface not in near | arriving:
            found |= arriving
    return found.difference(routing.policy_routed)


def _announcers(decisions: Decisions) -> list[NodeName]:
    return [node for node in decisions.facts if decisions.view.excluding_rule(node) is None]


_KINDS: Final = (POOL_KIND, L2_ADVERTISEMENT_KIND, BGP_ADVERTISEMENT_KIND, "Node")

REPLY_PATH: Final = Check("reply path", _asymmetric_replies, _KINDS, needs_facts=True)
REPLY_RULES: Final = Check("reply rules", ineffective_annotations, _KINDS, needs_facts=True)
