"""Writes parsed objects back as the `spec` that means them: the inverse of the parsers."""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING

from ferrolb.decisions.config import (
    ANSWER_PING,
    ASN_FROM_LABEL,
    FAILBACK,
    MED,
    NODES,
    PLACEMENT,
    PREPEND,
    REPLY_VIA,
    SECOND,
    SOURCE_FROM,
    format_duration,
)
from ferrolb.model import DynamicAsn

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.decisions.config import AdvertisementDraft, CommunityDraft, PoolDraft
    from ferrolb.model import (
        BfdProfile,
        BgpAdvertisement,
        BgpPeer,
        Community,
        Json,
        JsonArray,
        JsonObject,
        LabelSelector,
    )


def pool_spec(pool: PoolDraft) -> JsonObject:
    """Return the spec of an IPAddressPool or AddressPool."""
    spec = given(
        addresses=[entry.text for entry in pool.entries],
        autoAssign=pool.auto_assign,
        avoidBuggyIPs=pool.avoid_buggy_ips,
        protocol=pool.protocol,
        bgpAdvertisements=[bgp_spec(advertisement) for advertisement in pool.advertisements],
    )
    if (allocation := pool.allocation) is not None:
        spec["serviceAllocation"] = given(
            priority=allocation.priority,
            namespaces=[*allocation.namespaces],
            namespaceSelectors=_selectors(allocation.namespace_selectors),
            serviceSelectors=_selectors(allocation.service_selectors),
        )
    return spec


def community_spec(draft: CommunityDraft) -> JsonObject:
    """Return the spec of a Community."""
    return given(
        communities=[
            {"name": name, "value": community_text(value)} for name, value in draft.aliases
        ]
    )


def community_text(value: Community) -> str:
    """Return a community as it is written in an object."""
    return f"large:{value}" if value.is_large else str(value)


def layer2_spec(draft: AdvertisementDraft) -> JsonObject:
    """Return the spec of an L2Advertisement."""
    return given(
        **_selection(draft),
        interfaces=[*sorted(draft.interfaces)],
        preferredNodeSelectors=[
            {"weight": weight, "preference": _selector(selector)}
            for weight, selector in draft.preferred
        ],
    )


def layer2_annotations(draft: AdvertisementDraft) -> JsonObject:
    """Return the annotations of an L2Advertisement."""
    found: JsonObject = {}
    if draft.failback_s or draft.asks_for_failback:
        found[FAILBACK] = "never" if draft.failback_s == inf else _duration(draft.failback_s)
    if draft.is_spread:
        found[PLACEMENT] = "spread"
    if draft.is_in_subnet:
        found[NODES] = "in-subnet"
    if draft.reply_via:
        found[REPLY_VIA] = ",".join(map(str, draft.reply_via))
    if draft.answers_ping:
        found[ANSWER_PING] = "true"
    return found


def bgp_spec(advertisement: BgpAdvertisement) -> JsonObject:
    """Return the spec of a BGPAdvertisement."""
    return given(
        **_selection(advertisement),
        aggregationLength=advertisement.aggregation_length,
        aggregationLengthV6=advertisement.aggregation_length_v6,
        localPref=advertisement.local_pref,
        asPathPrepend=advertisement.as_path_prepend or None,
        communities=[text for text, _ in advertisement.community_names],
        peers=[*sorted(advertisement.peers)],
    )


def bgp_annotations(advertisement: BgpAdvertisement) -> JsonObject:
    """Return the annotations of a BGPAdvertisement."""
    values = {
        MED: advertisement.med,
        PREPEND: advertisement.prepend or None,
        ANSWER_PING: "true" if advertisement.answers_ping else None,
    }
    return {key: str(value) for key, value in values.items() if value is not None}


def peer_spec(peer: BgpPeer) -> JsonObject:
    """Return the spec of a BGPPeer, without its password."""
    return given(
        myASN=peer.my_asn,
        peerASN=None if isinstance(peer.peer_asn, DynamicAsn) else peer.peer_asn,
        dynamicASN=peer.peer_asn.value if isinstance(peer.peer_asn, DynamicAsn) else None,
        localASN=peer.local_asn,
        peerAddress=str(peer.address or ""),
        interface=peer.interface,
        peerPort=peer.port,
        sourceAddress=str(peer.source_address or ""),
        holdTime=_duration(peer.hold_time_s),
        keepaliveTime=_duration(peer.keepalive_time_s),
        connectTime=_duration(peer.connect_time_s),
        routerID=str(peer.router_id or ""),
        nodeSelectors=_selectors(peer.node_selectors),
        passwordSecret=given(name=peer.password_secret, namespace=peer.password_secret_namespace),
        bfdProfile=peer.bfd_profile,
        vrf=peer.vrf,
        enableGracefulRestart=peer.is_graceful_restart,
        ebgpMultiHop=peer.is_ebgp_multihop,
        dualStackAddressFamily=peer.is_dual_stack,
        disableMP=peer.is_mp_disabled,
    )


def peer_annotations(peer: BgpPeer) -> JsonObject:
    """Return the annotations of a BGPPeer."""
    return given(**{ASN_FROM_LABEL: peer.my_asn_label, SOURCE_FROM: str(peer.source_from)})


def profile_spec(profile: BfdProfile) -> JsonObject:
    """Return the spec of a BFDProfile."""
    return given(
        receiveInterval=profile.receive_interval_ms,
        transmitInterval=profile.transmit_interval_ms,
        detectMultiplier=profile.detect_multiplier,
        echoInterval=profile.echo_interval_ms,
        minimumTtl=profile.minimum_ttl,
        echoMode=profile.is_echo,
        passiveMode=profile.is_passive,
    )


def given(**fields: Json) -> JsonObject:
    """Return the fields that are neither None nor empty; 0 and False are kept."""
    return {key: value for key, value in fields.items() if value not in (None, "", [], {})}


def _selection(advertisement: AdvertisementDraft | BgpAdvertisement) -> JsonObject:
    return {
        "ipAddressPools": [*sorted(advertisement.pools)],
        "ipAddressPoolSelectors": _selectors(advertisement.pool_selectors),
        "nodeSelectors": _selectors(advertisement.node_selectors),
        "serviceSelectors": _selectors(advertisement.service_selectors),
    }


def _selectors(selectors: Iterable[LabelSelector]) -> JsonArray:
    # two spellings of one selector are valid, but one spelling twice is not
    return [_selector(selector) for selector in dict.fromkeys(selectors)]


def _selector(selector: LabelSelector) -> JsonObject:
    return given(
        matchExpressions=[
            given(key=term.key, operator=term.operator.value, values=[*term.values])
            for term in selector.requirements
        ]
    )


def _duration(seconds: float | None) -> str:
    return "" if seconds is None else format_duration(round(seconds * SECOND))
