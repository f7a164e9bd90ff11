"""Builds the spec of one node's FRRConfiguration, with the same fields as MetalLB writes.

It does no I/O. Defaults that the API server would fill in are written out, so that the object reads
back unchanged. https://github.com/metallb/frr-k8s, API frrk8s.metallb.io/v1beta1.

frr-k8s merges all FRRConfigurations of a node, and refuses them if two disagree about a router,
even if one only omits a default that the other spells out. So the spec comes in several variants,
to find one that merges with the users' own FRRConfigurations.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from types import MappingProxyType
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import format_duration
from ferrolb.model import DynamicAsn
from ferrolb.platform.kube.writers.frr_form import forms

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ferrolb.model import (
        BfdProfile,
        BgpPeer,
        Community,
        IPAddress,
        Json,
        JsonObject,
        NodeName,
        Route,
    )
    from ferrolb.platform.kube.writers.frr_form import FrrForm


type _Routes = list[tuple[str, Route]]
"""Routes, each with its prefix as text: a unique key, by which MetalLB sorts them."""

HOSTNAME_LABEL: Final = "kubernetes.io/hostname"
"""The label by which an FRRConfiguration selects its node. A kubelet may set it to another value
than the name of its Node."""

_FILTERED: Final = "filtered"
_NONE: Final = "<nil>"
"""The placeholder for an unset router ID or source address in MetalLB's sort keys."""

_MAX_TIME_S: Final = 2**16 - 1
"""The longest timer value that FRR accepts. One invalid line keeps it from loading all others."""

_BFD_DEFAULTS: Final = {"receiveInterval": 300, "transmitInterval": 300, "echoInterval": 50}
"""FRR's default BFD intervals, in ms."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FrrNode:
    """The peers, routes and BFD profiles that go into one node's FRRConfiguration."""

    node: NodeName
    hostname: str = ""
    """The Node's label `kubernetes.io/hostname`; empty: the node's name."""
    peers: Sequence[BgpPeer] = ()
    routes: Mapping[str, tuple[Route, ...]] = field(default_factory=lambda: MappingProxyType({}))
    """The routes to advertise by BGPPeer name, only of the address families that the peer has."""
    bfd_profiles: Sequence[BfdProfile] = ()
    addresses: frozenset[IPAddress] | None = None
    """The node's own addresses, the only sources that FRR can connect from; None: unknown."""

    @property
    def name(self) -> str:
        """The name of the node's FRRConfiguration."""
        return f"metallb-{self.node}"

    @property
    def is_empty(self) -> bool:
        """Whether the node has neither peers nor BFD profiles."""
        return not (self.peers or self.bfd_profiles)

    def forms(self) -> list[FrrForm]:
        """Return the variants of the FRRConfiguration to offer frr-k8s, the preferred first."""
        return forms(self.peers, self.bfd_profiles, self.addresses)

    def spec(self, form: FrrForm | None = None) -> JsonObject:
        """Return the FRRConfiguration's `spec` in the given variant, or in the preferred one."""
        form = form or self.forms()[0]
        bgp: JsonObject = {}
        if self.peers:
            bgp["routers"] = _routers(self, form)
        if self.bfd_profiles:
            profiles = _sort_by_name(self.bfd_profiles)
            bgp["bfdProfiles"] = [_bfd_profile(profile, form) for profile in profiles]
        return {
            "bgp": bgp,
            "nodeSelector": {"matchLabels": {HOSTNAME_LABEL: self.hostname or self.node}},
            "raw": {},
        }


def _sort_by_name(profiles: Iterable[BfdProfile]) -> list[BfdProfile]:
    return sorted(profiles, key=lambda profile: profile.name)


def _routers(node: FrrNode, form: FrrForm) -> list[Json]:
    by_key: dict[str, list[BgpPeer]] = {}
    for peer in node.peers:
        by_key.setdefault(f"{peer.my_asn}@{peer.router_id or _NONE}@{peer.vrf}", []).append(peer)
    return [_router(node, by_key[key], form) for key in sorted(by_key)]


def _router(node: FrrNode, peers: Sequence[BgpPeer], form: FrrForm) -> JsonObject:
    first = peers[0]
    router: JsonObject = {"asn": first.my_asn}
    if first.router_id is not None:
        router["id"] = str(first.router_id)
    if first.vrf:
        router["vrf"] = first.vrf
    neighbors: list[Json] = []
    prefixes: set[str] = set()
    for peer in sorted(peers, key=_session_key):
        routes = sorted((str(route.prefix), route) for route in node.routes.get(peer.name, ()))
        neighbors.append(_neighbor(peer, routes, form))
        prefixes.update(text for text, _ in routes)
    router["neighbors"] = neighbors
    if prefixes:
        router["prefixes"] = [*sorted(prefixes)]
    return router


def _session_key(peer: BgpPeer) -> str:
    return (
        f"{peer.peer_asn}@{peer.address or peer.interface}-{peer.my_asn}"
        f"@{peer.source_address or _NONE}"
    )


def _neighbor(peer: BgpPeer, routes: _Routes, form: FrrForm) -> JsonObject:
    neighbor: JsonObject = {
        "port": peer.port,
        "dualStackAddressFamily": peer.is_dual_stack,
        "disableMP": peer.is_mp_disabled and not form.is_explicit,
        **_remote(peer),
        **form.extras(peer),
        **_timers(peer),
        **_password(peer),
        "toAdvertise": _to_advertise_field(peer, routes),
        "toReceive": {"allowed": {"mode": _FILTERED}},
    }
    if peer.bfd_profile:
        neighbor["bfdProfile"] = peer.bfd_profile
    if peer.is_graceful_restart:
        neighbor["enableGracefulRestart"] = True
    if peer.is_ebgp_multihop:
        neighbor["ebgpMultiHop"] = True
    return neighbor


def _remote(peer: BgpPeer) -> JsonObject:
    found: JsonObject = (
        {"interface": peer.interface} if peer.address is None else {"address": str(peer.address)}
    )
    if isinstance(peer.peer_asn, DynamicAsn):
        found["dynamicASN"] = peer.peer_asn.value
    else:
        found["asn"] = peer.peer_asn
    return found


def _timers(peer: BgpPeer) -> JsonObject:
    times = {
        "holdTime": peer.hold_time_s,
        "keepaliveTime": peer.keepalive_time_s,
        "connectTime": peer.connect_time_s,
    }
    return {
        name: format_duration(round(min(seconds, _MAX_TIME_S) * 1_000_000_000))
        for name, seconds in times.items()
        if seconds is not None
    }


def _password(peer: BgpPeer) -> JsonObject:
    if peer.password:
        return {"password": peer.password, "passwordSecret": {}}
    if not peer.password_secret:
        return {"passwordSecret": {}}
    secret: JsonObject = {"name": peer.password_secret}
    if peer.password_secret_namespace:
        secret["namespace"] = peer.password_secret_namespace
    return {"passwordSecret": secret}


def _to_advertise_field(peer: BgpPeer, routes: _Routes) -> JsonObject:
    allowed: JsonObject = {"mode": _FILTERED}
    if routes:
        allowed["prefixes"] = [text for text, _ in routes]
    found: JsonObject = {"allowed": allowed}
    by_preference = _group_prefixes(
        routes, lambda route: [route.local_pref] if route.local_pref else []
    )
    if by_preference:
        found["withLocalPref"] = [
            {"localPref": preference, "prefixes": by_preference[preference]}
            for preference in sorted(by_preference)
        ]
    by_count = _group_prefixes(
        routes, lambda route: [route.as_path_prepend] if route.as_path_prepend else []
    )
    # frr-k8s would prepend for iBGP too, and the router drops such a path as a loop.
    if by_count and peer.is_external_in_frr_k8s:
        found["withAsPathPrepend"] = [
            {"asPathPrepend": count, "prefixes": by_count[count]} for count in sorted(by_count)
        ]
    by_community = _group_prefixes(
        routes, lambda route: [_community(community) for community in route.communities]
    )
    if by_community:
        found["withCommunity"] = [
            {"community": community, "prefixes": by_community[community]}
            for community in sorted(by_community)
        ]
    return found


def _group_prefixes[Key: (int, str)](
    routes: _Routes, keys_of: Callable[[Route], Iterable[Key]]
) -> dict[Key, list[Json]]:
    """Group the routes' prefixes by an attribute, such as community, that `keys_of` returns."""
    found: dict[Key, list[Json]] = {}
    for text, route in routes:
        for key in keys_of(route):
            found.setdefault(key, []).append(text)
    return found


def _community(community: Community) -> str:
    return f"large:{community}" if community.is_large else str(community)


def _bfd_profile(profile: BfdProfile, form: FrrForm) -> JsonObject:
    numbers = {
        "receiveInterval": profile.receive_interval_ms,
        "transmitInterval": profile.transmit_interval_ms,
        "detectMultiplier": profile.detect_multiplier,
        "echoInterval": profile.echo_interval_ms,
        "minimumTtl": profile.minimum_ttl,
    }
    given: JsonObject = {name: value for name, value in numbers.items() if value is not None}
    return {
        "name": profile.name,
        **(_BFD_DEFAULTS if form.is_explicit else {}),
        **given,
        "echoMode": profile.is_echo,
        "passiveMode": profile.is_passive,
    }
