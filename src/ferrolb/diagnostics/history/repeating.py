"""Replays logged assignments and announcements through the controller's and speakers' code."""

from __future__ import annotations

from dataclasses import replace
from ipaddress import ip_address, ip_network, summarize_address_range
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import Advertise, View, decide, decide_routes
from ferrolb.decisions.assign import Engine
from ferrolb.decisions.config import BgpConfig
from ferrolb.decisions.election import RULES_WITHOUT_GOSSIP, Rules
from ferrolb.model import (
    EXCLUDE_LABEL,
    OTHER_PODS_ANNOTATION,
    AddressEntry,
    Annotation,
    BgpAdvertisement,
    BgpPeer,
    Endpoints,
    FailedInterface,
    Family,
    Fitness,
    Ingress,
    IPFamilyPolicy,
    L2Advertisement,
    Node,
    NodeName,
    Pool,
    PoolName,
    PoolSet,
    Port,
    Service,
    ServiceAllocation,
    ServiceKey,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.diagnostics.history.records import Inputs, PoolInputs, Record, Request

_KEY: Final = ServiceKey("", "recorded")
_INTERFACES: Final = frozenset({"recorded"})
_CLUSTER_IPS: Final = {Family.IPV4: ("127.0.0.1",), Family.IPV6: ("::1",)}
"""Placeholder cluster IPs: only their family matters, and no pool contains them."""


def repeat(record: Record, addresses: Sequence[str]) -> tuple[str, str] | None:
    """Replay a logged decision; return the logged and the new result.

    Return None if the record's kind is unknown, or its inputs are incomplete or damaged.
    """
    decision = {"layer2": _elect, "bgp": _route, "address": _assign}.get(record.kind)
    if decision is None or record.inputs.has("partial"):
        return None
    try:
        return decision(record, addresses)
    except (ValueError, TypeError):  # a damaged address or range
        return None


def _elect(record: Record, addresses: Sequence[str]) -> tuple[str, str]:
    found = decide(
        *_announcement_inputs(record, addresses), node=NodeName(record.by)
    ).verdict.leader
    # these two reasons apply after the election
    elected = record.by if record.reason in {"addressClaimed", "noInterface"} else record.target
    return f"{elected or 'no node'} is elected", f"{found or 'no node'} is elected"


def _route(record: Record, addresses: Sequence[str]) -> tuple[str, str]:
    config = BgpConfig(
        peers=tuple(BgpPeer(name=name, my_asn=1, peer_asn=1) for name in record.inputs.peers),
        defaults=tuple(
            BgpAdvertisement(name=name, peers=frozenset(peers))
            for name, peers in record.inputs.advertisements.items()
        ),
    )
    found = decide_routes(
        *_announcement_inputs(record, addresses), config, node=NodeName(record.by)
    )
    recorded, repeated = (
        f"routes to {', '.join(sorted(peers))}" if peers else "no route"
        for peers in (record.peers, found.routes if isinstance(found, Advertise) else ())
    )
    return recorded, repeated


def _announcement_inputs(
    record: Record, addresses: Sequence[str]
) -> tuple[Service, Endpoints, View]:
    inputs = record.inputs
    pool = PoolName(record.pool)
    all_nodes = frozenset(map(NodeName, inputs.nodes))

    def having(*words: str) -> frozenset[NodeName]:
        return frozenset(
            node for node in all_nodes if not set(words).isdisjoint(inputs.facts(node))
        )

    entries = tuple(AddressEntry(text=ip, prefixes=(ip_network(ip),)) for ip in addresses)
    advertisement = L2Advertisement(
        name="",
        nodes=all_nodes - having("notSelected"),
        interfaces=_INTERFACES,
        preferred={NodeName(name): score for name, score in inputs.scores.items()},
    )
    networks = tuple(map(ip_network, addresses))
    failed = FailedInterface(name="recorded", segments=_INTERFACES, networks=networks)
    rules = RULES_WITHOUT_GOSSIP
    if not inputs.has("keepsTerminating"):
        rules |= Rules.DRAINING
    view = View(
        pools=PoolSet(pools={pool: Pool(name=pool, entries=entries)}),
        advertisements={pool: (advertisement,)},
        nodes={name: _node(name, inputs) for name in all_nodes - having("deleted")},
        members=None if inputs.has("noGossip") else all_nodes - having("silent", "stopped"),
        foreign=having("metallb"),
        lost_interfaces=dict.fromkeys(having("noInterface"), _INTERFACES),
        fitness=Fitness(
            starting=having("starting"),
            failed=dict.fromkeys(having("interfaceFailed"), (failed,)),
            segments=dict.fromkeys(having("attached"), failed.segments),
        ),
        rules=rules,
    )
    endpoints = Endpoints(
        has_usable=not inputs.has("noEndpoints"),
        nodes=all_nodes - having("noEndpoint"),
        terminating=having("terminating"),
        unready=having("unready"),
    )
    return (
        _with_addresses(Service(key=_KEY, is_local=inputs.has("local")), addresses),
        endpoints,
        view,
    )


def _node(name: NodeName, inputs: Inputs) -> Node:
    facts = inputs.facts(name)
    return Node(
        name=name,
        labels={EXCLUDE_LABEL: ""} if "excludedByLabel" in facts else {},
        is_network_unavailable="networkUnavailable" in facts,
        is_ready="notReady" not in facts,
        is_in_maintenance="maintenance" in facts,
    )


def _assign(record: Record, addresses: Sequence[str]) -> tuple[str, str]:
    """Replay a logged address assignment; return the logged and the new result as text.

    The results name only the pool, because the log does not say which addresses were free.
    """
    inputs = record.inputs
    engine = Engine()
    request = inputs.request
    service = _service(_KEY, inputs.request)
    pools = {PoolName(name): _pool(PoolName(name), pool) for name, pool in inputs.pools.items()}
    engine.set_pools(PoolSet(pools=pools))
    holders = []
    for name, holder_request in inputs.holders.items():
        terms = _service(ServiceKey("holder", name), request, terms=holder_request)
        holders.append(_with_addresses(terms, request.ips))
    engine.adopt([*holders, _with_addresses(service, inputs.former)])
    engine.forget(_KEY)
    recorded, repeated = (
        f'an address of pool "{pool}"' if pool else "no address"
        for pool in (record.pool if addresses else "", engine.converge(service).pool)
    )
    return recorded, repeated


def _service(key: ServiceKey, request: Request, *, terms: Request | None = None) -> Service:
    terms = terms or request
    cluster_ips = _CLUSTER_IPS.get(Family(request.family), ("127.0.0.1", "::1"))
    return Service(
        key=key,
        annotations={
            Annotation.ADDRESS_POOL.stable: request.pool,
            Annotation.LOAD_BALANCER_IPS.stable: ",".join(request.ips),
            Annotation.ALLOW_SHARED_IP.stable: str(terms.sharing or ""),
            OTHER_PODS_ANNOTATION: str(terms.other_pods).lower(),
        },
        cluster_ips=tuple(map(ip_address, cluster_ips)),
        ip_families=("IPv6",) if request.prefers_ipv6 else (),
        ip_family_policy=IPFamilyPolicy(request.policy),
        is_local=bool(terms.backend),
        selector=(("", str(terms.backend)),),
        ports=tuple(Port(*port) for port in terms.ports),
    )


def _with_addresses(service: Service, addresses: Sequence[str]) -> Service:
    return replace(service, ingress=tuple(Ingress(ip=ip_address(ip)) for ip in addresses))


def _pool(name: PoolName, pool: PoolInputs) -> Pool:
    entries = []
    for text in () if pool.full else pool.ranges:
        first, last = map(ip_address, text.split("-"))
        entries.append(AddressEntry(text=text, prefixes=(*summarize_address_range(first, last),)))
    pin = ServiceAllocation(
        priority=pool.priority,
        namespaces=frozenset() if pool.reserved else None,
        service_selectors=(),
    )
    return Pool(
        name=name,
        entries=tuple(entries),
        auto_assign=not pool.manual,
        avoid_buggy_ips=pool.avoids_buggy,
        allocation=pin if pool.pinned else None,
    )
