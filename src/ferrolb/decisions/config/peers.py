"""Parses BGPPeers, and finds conflicts between two of them."""

from __future__ import annotations

import re
from dataclasses import dataclass, replace
from ipaddress import IPv4Address
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.diagnosis import explain_address
from ferrolb.decisions.config.durations import SECOND, format_duration, parse_duration
from ferrolb.decisions.config.errors import Issue
from ferrolb.decisions.config.names import explain_name
from ferrolb.decisions.config.peer_annotations import read_asn_label, read_source_from
from ferrolb.decisions.config.reading import Reader, object_name
from ferrolb.decisions.config.selectors import parse_selectors
from ferrolb.model import (
    BGP_PORT,
    MAX_ASN,
    BadAddress,
    BgpPeer,
    DynamicAsn,
    IPAddress,
    Json,
    JsonObject,
    LabelSelector,
    object_at,
    parse_address,
    quote,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

PEER_KIND: Final = "BGPPeer"
DUAL_STACK_FIELD: Final = "dualStackAddressFamily"

_MAX_PORT: Final = 2**16 - 1
_MIN_HOLD_S: Final = 3
"""RFC 4271 section 4.2: a hold time is 0 or at least this."""

_LINK_LOCAL: Final = re.compile(r"\W*fe80:[^%]*(?:%(?P<interface>[\w.-]{1,15}))?", re.IGNORECASE)
_KEEPALIVES_PER_HOLD_TIME: Final = 3
"""As RFC 4271 section 10 suggests."""


def read_peer(raw: Json) -> tuple[BgpPeer, list[Issue]]:
    """Parse one BGPPeer (v1beta2); return its valid parts and the issues.

    This does not check that its Secret and BFDProfile exist.
    """
    reader = Reader()
    spec = reader.mapping(reader.mapping(raw, "").get("spec"), "spec")
    name = object_name(raw)[1]
    label = read_asn_label(raw, reader)
    my_asn, peer_asn, local_asn = _asns(spec, reader, has_label=bool(label))
    interface = _interface(spec, reader)
    timers = _timers(spec, reader)
    address = _address(spec, "peerAddress", "invalid BGPPeer address", reader)
    router_id = _address(spec, "routerID", "invalid router ID", reader)
    if router_id is not None and not isinstance(router_id, IPv4Address):
        cause = "write it as an IPv4 address, also for an IPv6 session"
        reader.report("spec.routerID", f"invalid router ID {quote(router_id)}", cause=cause)
    source = _address(spec, "sourceAddress", "invalid source IP", reader)
    selectors = _node_selectors(spec, name, reader)
    password, secret, secret_namespace = _password(spec, raw, reader)
    peer = BgpPeer(
        name=name,
        my_asn=my_asn,
        my_asn_label=label,
        peer_asn=peer_asn,
        local_asn=local_asn,
        address=address,
        interface=interface,
        port=reader.number(spec, "peerPort", (1, _MAX_PORT)) or BGP_PORT,
        source_address=source,
        source_from=read_source_from(raw, address, reader),
        hold_time_s=None if timers.hold is None else timers.hold / SECOND,
        keepalive_time_s=None if timers.keepalive is None else timers.keepalive / SECOND,
        connect_time_s=None if timers.connect is None else timers.connect / SECOND,
        router_id=router_id if isinstance(router_id, IPv4Address) else None,
        node_selectors=selectors,
        password=password,
        password_secret=secret,
        password_secret_namespace=secret_namespace,
        bfd_profile=reader.text(spec.get("bfdProfile"), "spec.bfdProfile"),
        vrf=reader.text(spec.get("vrf"), "spec.vrf"),
        is_graceful_restart=reader.switch(spec, "enableGracefulRestart"),
        is_ebgp_multihop=reader.switch(spec, "ebgpMultiHop"),
        is_dual_stack=reader.switch(spec, DUAL_STACK_FIELD),
        is_mp_disabled=reader.switch(spec, "disableMP"),
    )
    prefix = f"parsing peer {name} "
    return peer, [replace(issue, message=prefix + issue.message) for issue in reader.issues]


def has_older_crd(stored: Json) -> bool:
    """Return whether a BGPPeer from the API server shows that its CRD is from before MetalLB 0.15.

    Speakers may not read CRDs. But every later CRD has a default for `dualStackAddressFamily`,
    which the server fills in.
    """
    spec = object_at(stored, "spec")
    return bool(spec) and DUAL_STACK_FIELD not in spec


def missing_profile(peer: BgpPeer, profiles: Collection[str]) -> list[Issue]:
    """Return an issue if the peer names a BFDProfile that is not among `profiles`."""
    if not peer.bfd_profile or peer.bfd_profile in profiles:
        return []
    name = peer.bfd_profile if peer.bfd_profile.isprintable() else quote(peer.bfd_profile)
    text = f"peer {peer.name} referencing non existing bfd profile {name}"
    cause = explain_name(peer.bfd_profile, sorted(profiles)) or "create it in the same namespace"
    return [Issue("spec.bfdProfile", text, transient=True, cause=cause)]


def conflicting_peer(
    peer: BgpPeer, others: Iterable[BgpPeer], nodes: Iterable[Mapping[str, str]]
) -> Issue | None:
    """Return an issue if another BGPPeer connects one of the same nodes to the same router.

    One with the same spec does not count, since both share a session.
    `nodes` has each Node's labels. If it is empty, all BGPPeers are assumed to share a node.
    """
    known = list(nodes)
    for other in others:
        is_duplicate = other.endpoint == peer.endpoint and not peer.is_twin_of(other)
        if is_duplicate and _share_node(peer, other, known):
            text = (
                f"peer {_format_endpoint(peer)} already exists, FRR mode doesn't support duplicate "
                "BGPPeers selecting the same node"
            )
            path = "spec.interface" if peer.address is None else "spec.peerAddress"
            return Issue(
                path, text, cause=f"it is that of BGPPeer {other.name}", conflicts_with=other.name
            )
    return None


def twin_remark(twin: BgpPeer) -> Issue:
    """Return the warning for a BGPPeer that has the same spec as `twin`."""
    text = (
        f"it has the same spec as BGPPeer {twin.name}, so both share one session and its routes; "
        "delete the one that you no longer need"
    )
    return Issue("spec", text)


def contradicting_peer(
    peer: BgpPeer, others: Iterable[BgpPeer], nodes: Iterable[Mapping[str, str]]
) -> Issue | None:
    """Return an issue if FRR cannot run this BGPPeer on one node together with one of `others`.

    FRR needs one port per router, one router ID per node, and one local AS number per VRF.
    """
    known = list(nodes)
    for other in others:
        if not _share_node(peer, other, known):
            continue
        cause = f"that is what BGPPeer {other.name} has"
        if peer.endpoint[::2] == other.endpoint[::2]:
            text = (
                f"peer {_format_endpoint(peer)} has another port than {other.port}, "
                "FRR has one for each"
            )
            return Issue("spec.peerPort", text, cause=cause)
        if peer.router_id != other.router_id:
            text = (
                f"peer {peer.router_id or ''} has RouterID different from {other.router_id or ''}, "
                "in FRR mode peers selecting the same node must all have the same RouterID"
            )
            return Issue("spec.routerID", text, cause=cause)
        if peer.vrf == other.vrf and peer.my_asn != other.my_asn:
            text = (
                f"peer {_format_endpoint(peer)} has myAsn different from "
                f"{_format_endpoint(other)}, in FRR mode peers "
                "selecting the same node must have the same myAsn within the same VRF"
            )
            return Issue("spec.myASN", text, cause=cause)
    return None


def _format_endpoint(peer: BgpPeer) -> str:
    return peer.endpoint[0] + (f"-{peer.vrf}" if peer.vrf else "")


def _share_node(peer: BgpPeer, other: BgpPeer, nodes: list[Mapping[str, str]]) -> bool:
    return not nodes or any(peer.is_at(labels) and other.is_at(labels) for labels in nodes)


def _asns(
    spec: JsonObject, reader: Reader, *, has_label: bool
) -> tuple[int, int | DynamicAsn, int | None]:
    mine = reader.number(spec, "myASN", (0, MAX_ASN)) or 0
    theirs = reader.number(spec, "peerASN", (0, MAX_ASN)) or 0
    local = reader.number(spec, "localASN", (1, MAX_ASN))
    text = reader.text(spec.get("dynamicASN"), "spec.dynamicASN")
    if has_label:
        mine = 0  # the schema requires the field, but no node uses it
    elif not mine:
        reader.report("spec.myASN", "missing local ASN")
    if not theirs and not text:
        reader.report("spec.peerASN", "missing peer ASN and dynamicASN")
    if theirs and text:
        reader.report("spec.dynamicASN", "both peer ASN and dynamicASN specified")
    if text and text not in list(DynamicAsn):
        reader.report("spec.dynamicASN", f"invalid dynamicASN {text}")
    if mine and theirs == mine and spec.get("ebgpMultiHop") is True:
        text_of_hops = "invalid ebgp-multihop parameter set for an ibgp peer"
        reader.report("spec.ebgpMultiHop", text_of_hops)
    return mine, DynamicAsn(text) if text in list(DynamicAsn) else theirs, local


def _interface(spec: JsonObject, reader: Reader) -> str:
    """Return a BGPPeer's `interface`, checking that it has either that or a `peerAddress`."""
    interface = reader.text(spec.get("interface"), "spec.interface")
    written = reader.text(spec.get("peerAddress"), "spec.peerAddress")
    if not written and not interface:
        reader.report("spec.peerAddress", "peer has no Address or Interface specified")
    if written and interface:
        cause = "remove peerAddress: the speaker finds it" if _LINK_LOCAL.match(written) else ""
        reader.report(
            "spec.interface", "peer has both Address and Interface specified", cause=cause
        )
    return interface


def _address(spec: JsonObject, key: str, complaint: str, reader: Reader) -> IPAddress | None:
    text = spec.get(key)
    if not isinstance(text, str) or not text:
        return None
    address = parse_address(text)
    if isinstance(address, BadAddress):
        reader.report(f"spec.{key}", f"{complaint} {quote(text)}", cause=_advice_for(key, text))
        return None
    return address


def _advice_for(key: str, text: str) -> str:
    """Return advice for an invalid address field; for a link-local one, to use `interface`."""
    link_local = _LINK_LOCAL.match(text)
    if link_local is None or key == "routerID":
        return explain_address(text)
    return (
        f'for a link-local session, write "interface: {link_local["interface"] or "NAME"}" and '
        "neither peerAddress nor sourceAddress"
    )


@dataclass(frozen=True, slots=True)
class _Timers:
    """The timers of a BGPPeer, in nanoseconds."""

    hold: int | None
    keepalive: int | None
    connect: int | None


def _timers(spec: JsonObject, reader: Reader) -> _Timers:
    hold, keepalive, connect = (
        _duration(spec, key, reader) for key in ("holdTime", "keepaliveTime", "connectTime")
    )
    if hold is None and keepalive is not None:
        hold = _KEEPALIVES_PER_HOLD_TIME * keepalive
    elif hold is not None and keepalive is None:
        keepalive = hold // _KEEPALIVES_PER_HOLD_TIME
    if hold is not None and keepalive is not None:
        prefix = "invalid BGPPeer timers: "
        if hold < 0 or 0 < hold // SECOND < _MIN_HOLD_S:
            text = f"invalid hold time {quote(format_duration(hold))}: must be 0 or >=3s"
            reader.report("spec.holdTime", prefix + text)
        if keepalive > hold:
            shown = quote(format_duration(keepalive)), quote(format_duration(hold))
            text = f"invalid keepaliveTime {shown[0]}, must be lower than holdTime {shown[1]}"
            reader.report("spec.keepaliveTime", prefix + text)
    return _Timers(hold, keepalive, connect)


def _duration(spec: JsonObject, key: str, reader: Reader) -> int | None:
    text = reader.text(spec.get(key), f"spec.{key}")
    if not text:
        return None
    found = parse_duration(text)
    if found is None:
        reader.report(f"spec.{key}", f"invalid duration {quote(text)}", cause="write it like 90s")
    return found


def _node_selectors(spec: JsonObject, name: str, reader: Reader) -> tuple[LabelSelector, ...]:
    parsed = parse_selectors(
        spec.get("nodeSelectors"), path="spec.nodeSelectors", field="nodeSelectors"
    )
    reader.issues += parsed.duplicates
    for invalid in parsed.invalid:
        context = f"failed to convert peer {name} node selector"
        reader.report(invalid.issue.path, f"{invalid.issue.message}\n{context}")
    return parsed.selectors


def _password(spec: JsonObject, raw: Json, reader: Reader) -> tuple[str, str, str]:
    password = reader.text(spec.get("password"), "spec.password")
    path = "spec.passwordSecret"
    reference = reader.mapping(spec.get("passwordSecret"), path)
    secret = reader.text(reference.get("name"), f"{path}.name")
    if password and secret:
        place = "/".join(quote(part) for part in object_name(raw))
        text = f"can not have both password and secret ref set in peer config {place}"
        reader.report(path, text)
    return password, secret, reader.text(reference.get("namespace"), f"{path}.namespace")
