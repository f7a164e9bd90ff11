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
from ferrolb.decisions.replies import OVN_INTERFACE, advertisements_in_force, interfaces_to
from ferrolb.diagnostics.explain import kubectl, segment
from ferrolb.diagnostics.explain.catalogue import Finding, of_replies
from ferrolb.diagnostics.explain.checks.check import Check
from ferrolb.diagnostics.explain.finding import on_nodes
from ferrolb.diagnostics.explain.settings import net_admin_grant

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ferrolb.decisions.config import NodeFacts, ReplyFacts, RoutingFacts
    from ferrolb.diagnostics.snapshot import Decisions, Snapshot
    from ferrolb.model import (
        BgpAdvertisement,
        IPAddress,
        L2Advertisement,
        NodeName,
        Pool,
        PoolName,
        Service,
    )

_TOO_OLD: Final = "the speaker's release is too old"
_NO_INTERFACE: Final = "no interface is in the router's subnet; name exactly one in spec.interfaces"


def is_ping_wanted(decisions: Decisions, service: Service, nodes: Iterable[NodeName]) -> bool:
    """Return whether an advertisement asks one of these nodes to answer ping for the Service."""
    pool = decisions.view.pool_of(service, addresses_of(service))
    if pool is None:
        return False
    layer2 = decisions.view.advertisements_for(service, pool)
    return any(
        any(one.answers_ping and node in one.nodes for one in layer2)
        or any(
            one.selects(service.labels)
            for one in _bgp_advertisements_with_ping(decisions, node, [pool])
        )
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
        for found in _ineffective_annotations(decisions, node, annotated.values())
    )


def _ineffective_annotations(
    decisions: Decisions, node: NodeName, annotated: Iterable[L2Advertisement]
) -> Iterator[Finding]:
    snapshot = decisions.snapshot
    facts = decisions.facts[node].replies
    bridge = _bypassing_bridge(decisions.facts[node])
    routing = ping = _lasting_obstacle(decisions.facts[node])
    if facts is not None and not routing:
        rights = "" if facts.has_net_admin else NO_NET_ADMIN
        routing, ping = (
            _with_grant(snapshot, obstacle or rights)
            for obstacle in (facts.routing_obstacle, facts.ping_obstacle)
        )
    for advertisement in (one for one in annotated if node in one.nodes):
        ref = kubectl.own_ref(snapshot, L2_ADVERTISEMENT_KIND, advertisement.name)
        if bridge and bridge in _reply_via_interfaces(decisions.facts[node], advertisement):
            yield of_replies.ROUTED_BY_OVN(node=node, ref=ref, bridge=bridge)
        elif advertisement.reply_via and (
            obstacle := routing or _router_problem(advertisement, facts)
        ):
            yield of_replies.NOT_ROUTED(node=node, ref=ref, obstacle=obstacle)
        if advertisement.answers_ping and ping:
            yield of_replies.NO_PING(node=node, ref=ref, obstacle=ping)
    routed = (
        _bgp_advertisements_with_ping(decisions, node, decisions.view.routed_pools) if ping else ()
    )
    for name in sorted({one.name for one in routed}):
        ref = kubectl.own_ref(snapshot, BGP_ADVERTISEMENT_KIND, name)
        yield of_replies.NO_PING(node=node, ref=ref, obstacle=ping)


def _with_grant(snapshot: Snapshot, obstacle: str) -> str:
    """Say how to grant `NET_ADMIN`, if that is the obstacle. Older speakers name the chart."""
    if obstacle.startswith(NO_NET_ADMIN):
        return f"{NO_NET_ADMIN}; grant it with {net_admin_grant(snapshot)}"
    return obstacle


def _lasting_obstacle(facts: NodeFacts) -> str:
    """Return why this speaker would refuse both annotations, even with `NET_ADMIN`; else ""."""
    has_ovn = any(interface.name == OVN_INTERFACE for interface in facts.interfaces)
    if facts.replies is None or (has_ovn and facts.replies.ovn is None):
        return _TOO_OLD
    return facts.replies.proxy_obstacle


def _bypassing_bridge(facts: NodeFacts) -> str:
    """Return the interface whose requests OVN serves without the node's routes; else ""."""
    ovn = None if facts.replies is None else facts.replies.ovn
    return "" if ovn is None or ovn.routes_via_host else ovn.bridge


def _reply_via_interfaces(facts: NodeFacts, advertisement: L2Advertisement) -> set[str]:
    """Return the interfaces that the speaker chooses for an advertisement's `reply-via`."""
    subnets = {one.name: segment.subnets_of(one) for one in facts.interfaces if one.can_announce}
    for name in _named_interfaces(facts, advertisement):
        subnets.setdefault(name, [])
    return {
        name
        for router in advertisement.reply_via
        for name in interfaces_to(router, advertisement, subnets) or ()
    }


def _router_problem(advertisement: L2Advertisement, facts: ReplyFacts | None) -> str:
    """Return why a speaker cannot use this advertisement's routers; else ""."""
    if facts is None:
        return ""
    if advertisement.name in facts.without_interface:
        return _NO_INTERFACE
    routers = {str(router.ip) for router in advertisement.reply_via}
    return "; ".join(obstacle for router, obstacle in facts.router_obstacles if router in routers)


def _bgp_advertisements_with_ping(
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
        for found in _asymmetry_findings(
            decisions.snapshot,
            decisions.facts[node],
            pool,
            [one for one in view.advertisements_of_pool(name) if node in one.nodes],
        )
    )


def _asymmetry_findings(
    snapshot: Snapshot, facts: NodeFacts, pool: Pool, advertisements: list[L2Advertisement]
) -> Iterator[Finding]:
    cured = {router.version for one in advertisements for router in one.reply_via}
    obstacle = _lasting_obstacle(facts)
    entry = of_replies.ASYMMETRIC_WITH_OBSTACLE if obstacle else of_replies.ASYMMETRIC
    for advertisement in advertisements:
        for routing in (one for one in facts.routing if one.version not in cured):
            if names := _asymmetric_interfaces(facts, routing, pool, advertisement):
                yield entry(
                    node=facts.node,
                    pool=pool.name,
                    layer2=advertisement.name,
                    grant=net_admin_grant(snapshot),
                    names=sorted(names),
                    default=routing.default_interface,
                    family="IPv6 " if routing.version == 6 else "IPv4 " if cured else "",
                    obstacle=obstacle,
                )
                break


def _asymmetric_interfaces(
    facts: NodeFacts, routing: RoutingFacts, pool: Pool, advertisement: L2Advertisement
) -> set[str]:
    """Return the interfaces on which a pool's requests arrive, if their replies take another."""
    starts = [prefix[0] for prefix in pool.prefixes if prefix.version == routing.version]
    found = {
        name
        for start in starts
        for name in _other_ingress_interfaces(
            routing.default_interface, facts, advertisement, start
        )
    }
    return found - {*routing.policy_routed, _bypassing_bridge(facts)}


def _other_ingress_interfaces(
    usual: str, facts: NodeFacts, advertisement: L2Advertisement, ip: IPAddress
) -> set[str]:
    """Return the interfaces on which requests for an address arrive, unless `usual` may be one."""
    named = _named_interfaces(facts, advertisement)
    near = {one.name for one in segment.interfaces_for(facts, ip) if one.can_announce}
    arriving = (near & named or named) if advertisement.interfaces else near
    return set() if usual in near | arriving else arriving


def _named_interfaces(facts: NodeFacts, advertisement: L2Advertisement) -> set[str]:
    return set(advertisement.interfaces).difference(facts.lost_interfaces)


def reply_path_needs_endpoints(decisions: Decisions) -> bool:
    """Return whether the way of some Service's replies depends on where its Pods are."""
    has_bypass = any(map(_bypassing_bridge, decisions.facts.values()))
    return has_bypass and any(service.is_local for service in decisions.snapshot.services.values())


def _local_off_bridge_findings(decisions: Decisions) -> list[Finding]:
    """Return a finding for each Service whose Pods' replies miss the host's translation."""
    nodes = {node for node in _announcers(decisions) if _bypassing_bridge(decisions.facts[node])}
    snapshot = decisions.snapshot
    return on_nodes(
        (node, _off_bridge_finding(decisions, service, node))
        for key, service in snapshot.services.items()
        if service.is_local and key in snapshot.endpoints
        for node in sorted(nodes & snapshot.endpoints[key].nodes)
        if not _has_host_network_pod(snapshot, service, node)
    )


def _has_host_network_pod(snapshot: Snapshot, service: Service, node: NodeName) -> bool:
    samples = snapshot.endpoint_samples.get(service.key, ())
    return any(str(ip) in samples for ip in snapshot.node_addresses.get(node, ()))


def _off_bridge_finding(decisions: Decisions, service: Service, node: NodeName) -> Finding | None:
    facts = decisions.facts[node]
    bridge = _bypassing_bridge(facts)
    advertisements = advertisements_in_force(service, decisions.view)
    for advertisement in (one for one in advertisements if node in one.nodes):
        for ip in addresses_of(service):
            if names := _other_ingress_interfaces(bridge, facts, advertisement, ip):
                return of_replies.LOCAL_OFF_BRIDGE(
                    service=str(service.key),
                    layer2=advertisement.name,
                    node=node,
                    names=sorted(names),
                    bridge=bridge,
                )
    return None


def _reply_paths(decisions: Decisions) -> list[Finding]:
    return [*_local_off_bridge_findings(decisions), *_asymmetric_replies(decisions)]


def _announcers(decisions: Decisions) -> list[NodeName]:
    return [node for node in decisions.facts if decisions.view.excluding_rule(node) is None]


_KINDS: Final = (POOL_KIND, L2_ADVERTISEMENT_KIND, BGP_ADVERTISEMENT_KIND, "Node")

REPLY_PATH: Final = Check("reply path", _reply_paths, _KINDS, needs_facts=True)
REPLY_RULES: Final = Check("reply rules", ineffective_annotations, _KINDS, needs_facts=True)
