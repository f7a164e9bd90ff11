"""Gives a node's BGPPeers its own AS number and source address, as their annotations ask.

A node that finds no value has no session, and no other node is affected. But a mistake ends no
session that works:

- If the node's label becomes unreadable, or its address unclear, the last value stays.
- If an edit of the annotations leads to no value, the BGPPeer stays as it was before the edit.

Removing the label is no mistake: it ends the session.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from ipaddress import ip_network
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.facts import PeerValueFacts
from ferrolb.decisions.config.peer_annotations import ASN_FROM_LABEL, SOURCE_FROM, similar_label
from ferrolb.decisions.config.peers import contradicting_peer
from ferrolb.model import (
    MAX_ASN,
    BadAddress,
    PeerFault,
    PeerFaultKind,
    join_some,
    parse_address,
    quote,
    quote_short,
    selects_node,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Mapping, Sequence

    from ferrolb.decisions.config.bgp import BgpConfig
    from ferrolb.decisions.config.facts import AddressFacts
    from ferrolb.model import BgpPeer, IPAddress, PoolSet

_ADDRESSES_SHOWN: Final = 5


@dataclass(frozen=True, slots=True, kw_only=True)
class PeeringNode:
    """What a node's AS number and source addresses are taken from."""

    name: str
    labels: Mapping[str, str]
    addresses: Sequence[AddressFacts] | None
    """The addresses of its interfaces; None if they are unknown."""
    listed: Collection[object] = ()
    """The addresses in the Node's status."""


def with_node_values(
    config: BgpConfig,
    node: PeeringNode,
    *,
    previous: Callable[[], Mapping[str, BgpPeer]],
    pools: PoolSet,
    is_frr: bool,
) -> BgpConfig:
    """Return the configuration with the node's own values in its peers, and with their faults.

    `previous` returns, by name, the peers whose sessions a mistake must not end. If the node's
    addresses are unknown, a peer may have `source_from` and yet no `source_address`.
    """
    annotated = [peer for peer in config.peers if peer.has_node_values]
    peers = {peer.name: peer for peer in config.peers if not peer.has_node_values}
    routers = {peer.endpoint for peer in config.peers}
    unlabelled = [
        peer
        for peer in config.other_peers
        if peer.my_asn_label
        and peer.endpoint not in routers
        and selects_node(peer.node_selectors, node.labels)
    ]
    if not (annotated or unlabelled):
        return config
    resolver = _PeerValues(node, pools)
    results = [resolver.resolve(peer, None) for peer in (*annotated, *unlabelled)]
    if node.addresses is None or any(own for _, own in results):
        before = previous()
        results = [resolver.resolve(one, before.get(one.name)) for one in (*annotated, *unlabelled)]
    faults: list[PeerFault] = []
    for peer, own in sorted(results, key=lambda result: bool(result[1])):
        if peer is not None and not (own and _conflicts(peer, peers.values(), is_frr=is_frr)):
            peers[peer.name] = peer
        faults += (replace(fault, kept=peers.get(fault.peer.name)) for fault in own)
    return replace(
        config,
        peers=tuple(peers[name] for name in sorted(peers)),
        other_peers=tuple(
            peer for peer in (*config.other_peers, *annotated) if peer.name not in peers
        ),
        faults=tuple(faults),
    )


def peer_value_facts(config: BgpConfig) -> tuple[PeerValueFacts, ...]:
    """Return the values that a node uses, for its ConfigurationState."""
    faulty = {fault.peer.name for fault in config.faults}
    return tuple(
        PeerValueFacts(
            peer=peer.name,
            my_asn=peer.my_asn,
            my_asn_label=peer.my_asn_label,
            source=str(peer.source_address or ""),
            source_from=str(peer.source_from),
        )
        for peer in config.peers
        if peer.has_node_values or peer.name in faulty
    )


def reported_peers(config: BgpConfig, reports: Iterable[PeerValueFacts]) -> dict[str, BgpPeer]:
    """Return the peers with the values that a speaker has reported, leaving out damaged ones."""
    by_name = {report.peer: report for report in reports}
    found = {}
    for peer in (*config.peers, *config.other_peers) if by_name else ():
        if (report := by_name.get(peer.name)) is None or not 0 < report.my_asn <= MAX_ASN:
            continue
        source = parse_address(report.source) if report.source else None
        try:
            origin = ip_network(report.source_from) if "/" in report.source_from else None
        except ValueError:
            continue
        if isinstance(source, BadAddress) or (
            source and peer.address and source.version != peer.address.version
        ):
            continue
        found[peer.name] = replace(
            peer.with_asn(report.my_asn),
            my_asn_label=report.my_asn_label,
            source_address=source,
            source_from=origin or report.source_from,
        )
    return found


def _conflicts(peer: BgpPeer, others: Collection[BgpPeer], *, is_frr: bool) -> bool:
    if any(other.endpoint == peer.endpoint for other in others):
        return True
    return is_frr and contradicting_peer(peer, others, ()) is not None


class _PeerValues:
    def __init__(self, node: PeeringNode, pools: PoolSet) -> None:
        self._node = node
        self._pools = pools

    def resolve(
        self, peer: BgpPeer, before: BgpPeer | None
    ) -> tuple[BgpPeer | None, list[PeerFault]]:
        """Return the peer as the node is to use it, if at all, and why a value is not found."""
        faults: list[PeerFault] = []
        asn = self._asn(peer, before, faults)
        own = peer.with_asn(asn) if asn else peer
        source = self._source(own, before, faults)
        lacks_source = source is None and peer.source_from and self._node.addresses is not None
        if asn and not lacks_source:
            return replace(own, source_address=source), faults
        is_edited = before is not None and (
            before.my_asn_label != peer.my_asn_label or before.source_from != peer.source_from
        )
        return self.resolve(before, before)[0] if before and is_edited else None, faults

    def _asn(self, peer: BgpPeer, before: BgpPeer | None, faults: list[PeerFault]) -> int | None:
        node, key = self._node, peer.my_asn_label
        if asn := peer.asn_at(node.labels):
            return asn
        fix = f"kubectl label --overwrite node {node.name} {key}=AS_NUMBER"
        if key not in node.labels:
            similar = similar_label(key, node.labels)
            text = f"has no label {quote(key)}" + (f", but {quote(similar)}" if similar else "")
            fix = f"correct {ASN_FROM_LABEL} or the nodeSelectors, or run: {fix}"
            faults.append(PeerFault(peer, PeerFaultKind.NO_LABEL, text, fix))
            return None
        text = (
            f"has {quote_short(node.labels[key])} in its label {quote(key)}, "
            f"which is no AS number from 1 to {MAX_ASN}"
        )
        faults.append(PeerFault(peer, PeerFaultKind.BAD_LABEL, text, f"run: {fix}"))
        return before.my_asn if before and before.my_asn_label == key else None

    def _source(
        self, peer: BgpPeer, before: BgpPeer | None, faults: list[PeerFault]
    ) -> IPAddress | None:
        origin = peer.source_from
        if not origin or peer.address is None:
            return peer.source_address
        version = peer.address.version
        is_same = before is not None and before.source_from == origin
        last = before.source_address if before and is_same else None
        last = last if last and last.version == version else None
        if self._node.addresses is None:
            return last
        found = self._best(self._matching(peer, version))
        if len(found) == 1:
            return found[0]
        place = f"on the interface {quote(origin)}" if isinstance(origin, str) else f"in {origin}"
        place += f" in the VRF {quote(peer.vrf)}" if peer.vrf else ""
        if found:
            shown = join_some([*map(str, found)], _ADDRESSES_SHOWN)
            text = f"has several IPv{version} addresses {place}: {shown}"
            fix = f"set {SOURCE_FROM} to a CIDR with only one of them, or remove the others"
            faults.append(PeerFault(peer, PeerFaultKind.SEVERAL_ADDRESSES, text, fix))
        else:
            text = f"has no IPv{version} address {place}"
            fix = f"give the node such an address, or correct {SOURCE_FROM}"
            faults.append(PeerFault(peer, PeerFaultKind.NO_ADDRESS, text, fix))
        return last

    def _matching(self, peer: BgpPeer, version: int) -> list[tuple[IPAddress, AddressFacts]]:
        origin = peer.source_from
        return [
            (ip, own)
            for own in self._node.addresses or ()
            if not isinstance(ip := parse_address(own.address), BadAddress)
            and (ip.version, own.vrf) == (version, peer.vrf)
            and (own.interface == origin if isinstance(origin, str) else ip in origin)
        ]

    def _best(self, found: list[tuple[IPAddress, AddressFacts]]) -> list[IPAddress]:
        """Leave out the addresses that are clearly not meant, as long as another remains.

        The Node's own address wins only on one interface. A CIDR that also covers another interface
        is too wide, and may well be meant for that.
        """
        if len(found) > 1:
            prefixes = [prefix for pool in self._pools.pools.values() for prefix in pool.prefixes]
            found = [one for one in found if not any(one[0] in net for net in prefixes)] or found
            found = [one for one in found if not one[1].is_transient] or found
        if len({own.interface for _, own in found}) == 1:
            found = [one for one in found if one[0] in self._node.listed] or found
        return sorted({ip for ip, _ in found}, key=int)
