"""Value types for BGP: communities, peers, BFD profiles, advertisements and routes."""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import TYPE_CHECKING, Final, NamedTuple, override

from ferrolb.model.extent import NO_EXTENT, Extent
from ferrolb.model.selector import LabelSelector, Operator, Requirement

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping
    from ipaddress import IPv4Address

    from ferrolb.model.address import IPAddress, IPNetwork
    from ferrolb.model.names import PoolName

BGP_PORT: Final = 179
"""The TCP port of BGP (RFC 4271 section 8.2.1)."""

MAX_ASN: Final = 2**32 - 1
"""The largest AS number (RFC 6793)."""

_MAX_16: Final = 2**16 - 1


@dataclass(frozen=True, slots=True, order=True)
class Community:
    """A community as three numbers; a standard one, A:B, counts as ((A<<16)+B, 0, 0).

    Sorts by these numbers, a standard community before an equal large one.
    """

    first: int
    second: int = 0
    third: int = 0
    is_large: bool = False

    @override
    def __str__(self) -> str:
        if self.is_large:
            return f"{self.first}:{self.second}:{self.third}"
        return f"{self.first >> 16}:{self.first & _MAX_16}"


GRACEFUL_SHUTDOWN: Final = Community(0xFFFF0000)
"""The community that asks routers to prefer other paths (RFC 8326)."""


class DynamicAsn(StrEnum):
    """`spec.dynamicASN`: whether the router's AS number must equal ours, or differ from it."""

    INTERNAL = "internal"
    """The router must be in our AS (iBGP)."""
    EXTERNAL = "external"
    """The router must be in any other AS (eBGP)."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BgpPeer:
    """One BGPPeer: a router, and how nodes talk to it."""

    name: str
    my_asn: int
    my_asn_label: str = ""
    """The key of the Node label whose value replaces `my_asn` on each node."""
    peer_asn: int | DynamicAsn
    local_asn: int | None = None
    """The AS number to present to this router instead of `my_asn`."""
    address: IPAddress | None = None
    """The router's address; None for whichever router is at the other end of `interface`."""
    interface: str = ""
    port: int = BGP_PORT
    source_address: IPAddress | None = None
    source_from: IPNetwork | str = ""
    """The CIDR or interface in which each node finds its `source_address`."""
    hold_time_s: float | None = None
    """The proposed hold time. For all three timers, None means the default."""
    keepalive_time_s: float | None = None
    connect_time_s: float | None = None
    router_id: IPv4Address | None = None
    node_selectors: tuple[LabelSelector, ...] = ()
    """The peer applies to nodes that match any of these; to all nodes if there are none."""
    password: str = field(default="", repr=False)
    password_secret: str = ""
    """The name of the Secret with the BGP password, in the namespace where FerroLB runs."""
    password_secret_namespace: str = ""
    """The namespace written in `passwordSecret`; it is not used for the lookup."""
    bfd_profile: str = ""
    vrf: str = ""
    is_graceful_restart: bool = False
    is_ebgp_multihop: bool = False
    is_dual_stack: bool = False
    """Whether one BGP session carries both IPv4 and IPv6 routes."""
    is_mp_disabled: bool = False
    """`disableMP`, which overrides `is_dual_stack_by_default`."""
    has_older_crd: bool = field(default=False, compare=False)
    """Whether the CRD lacks `dualStackAddressFamily`: up to MetalLB 0.14 and OpenShift 4.19."""
    is_dual_stack_by_default: bool = False
    """Whether the session carries both families unasked, as in the FRR modes of those releases."""

    @property
    def endpoint(self) -> tuple[str, int, str]:
        """The router's address or interface, port and VRF; a node has one session for each."""
        return (str(self.address or self.interface), self.port, self.vrf)

    @property
    def exit_name(self) -> str:
        """The router's name in an `Extent`."""
        return " ".join(map(str, self.endpoint)).rstrip()

    @property
    def shown_asn(self) -> int:
        """Our AS number as the router sees it. As in FRR, it decides between iBGP and eBGP."""
        return self.local_asn or self.my_asn

    @property
    def is_internal(self) -> bool:
        """Whether the session is iBGP."""
        return self.peer_asn in (self.shown_asn, DynamicAsn.INTERNAL)

    @property
    def is_external_in_frr_k8s(self) -> bool:
        """Whether the session is eBGP, whether or not frr-k8s gets `local_asn`."""
        return not self.is_internal and self.peer_asn != self.my_asn

    @property
    def has_node_values(self) -> bool:
        """Whether each node has its own AS number or source address."""
        return bool(self.my_asn_label or self.source_from)

    @property
    def selectors(self) -> tuple[LabelSelector, ...]:
        """`node_selectors`, narrowed to the nodes that have the label with their AS number."""
        if not self.my_asn_label:
            return self.node_selectors
        has_label = Requirement(self.my_asn_label, Operator.EXISTS)
        written = self.node_selectors or (LabelSelector(),)
        return tuple(LabelSelector((*one.requirements, has_label)) for one in written)

    def asn_at(self, labels: Mapping[str, str]) -> int | None:
        """Return the AS number of a node with these labels; None if its label has none."""
        if not self.my_asn_label:
            return self.my_asn
        text = labels.get(self.my_asn_label, "")
        is_number = text.isascii() and text.isdigit() and len(text) <= len(str(MAX_ASN))
        return int(text) if is_number and 0 < int(text) <= MAX_ASN else None

    def with_asn(self, asn: int) -> BgpPeer:
        """Return the peer for a node in this AS. In the router's AS, `ebgpMultiHop` is void."""
        is_multihop = self.is_ebgp_multihop and asn != self.peer_asn
        return replace(self, my_asn=asn, is_ebgp_multihop=is_multihop)

    def as_session(self) -> BgpPeer:
        """Return one node's peer without the fields whose change leaves its session alone."""
        return replace(self, node_selectors=(), my_asn_label="", source_from="")

    def is_twin_of(self, other: BgpPeer) -> bool:
        """Return whether two BGPPeers differ in nothing but their names."""
        return replace(self, name=other.name) == other

    def carries(self, version: int) -> bool:
        """Return whether the router is sent prefixes of this IP version."""
        if self.is_dual_stack_by_default and not self.is_mp_disabled:
            return True
        return self.is_dual_stack or self.address is None or self.address.version == version

    def is_at(self, labels: Mapping[str, str]) -> bool:
        """Return whether a node with these labels talks to the router."""
        has_label = not self.my_asn_label or self.my_asn_label in labels
        return has_label and selects_node(self.node_selectors, labels)


class PeerFaultKind(StrEnum):
    """Why a node does not find its own AS number or source address."""

    NO_LABEL = "noLabel"
    BAD_LABEL = "badLabel"
    NO_ADDRESS = "noAddress"
    SEVERAL_ADDRESSES = "severalAddresses"


@dataclass(frozen=True, slots=True)
class PeerFault:
    """A BGPPeer asks a node for its own AS number or source address, and the node finds none."""

    peer: BgpPeer
    kind: PeerFaultKind
    text: str
    """What is wrong, as the rest of a sentence that begins with the node."""
    fix: str
    kept: BgpPeer | None = None
    """The peer with the earlier values, if the node keeps its session."""

    @property
    def kept_values(self) -> str:
        """Those earlier values in words; empty without a session."""
        if self.kept is None:
            return ""
        source = self.kept.source_address
        return f"AS {self.kept.my_asn}" + (f" and the source address {source}" if source else "")


@dataclass(frozen=True, slots=True, kw_only=True)
class BfdProfile:
    """One BFDProfile (RFC 5880). Times are in milliseconds; None means the default."""

    name: str
    receive_interval_ms: int | None = None
    transmit_interval_ms: int | None = None
    detect_multiplier: int | None = None
    echo_interval_ms: int | None = None
    minimum_ttl: int | None = None
    is_echo: bool = False
    is_passive: bool = False


class RangeLength(NamedTuple):
    """The length of the routes to one range of a pool; None if it gets no route."""

    version: int
    first: IPAddress
    last: IPAddress
    length: int | None


@dataclass(frozen=True, slots=True, kw_only=True)
class BgpAdvertisement:
    """One BGPAdvertisement as written; no selectors mean no restriction."""

    name: str
    aggregation_length: int = 32
    aggregation_length_v6: int = 128
    local_pref: int = 0
    """The routes' LOCAL_PREF; 0 if it is not configured."""
    communities: frozenset[Community] = frozenset()
    peers: frozenset[str] = frozenset()
    """Names of BGPPeers; empty: all."""
    pools: frozenset[PoolName] = frozenset()
    pool_selectors: tuple[LabelSelector, ...] = ()
    node_selectors: tuple[LabelSelector, ...] = ()
    service_selectors: tuple[LabelSelector, ...] = ()
    med: int | None = None
    """MULTI_EXIT_DISC; None: it is not sent."""
    prepend: int = 0
    """How many extra copies of our AS number FerroLB's annotation asks for in the AS_PATH."""
    as_path_prepend: int = 0
    """The same by the field `asPathPrepend`. The higher of the two applies."""
    answers_ping: bool = False
    community_names: tuple[tuple[str, Community], ...] = field(default=(), compare=False)
    """Each text of `spec.communities` with its value, so that an alias can be looked up again."""
    exceptions: tuple[RangeLength, ...] = ()
    """The ranges to which it cannot apply as written; sorted and disjoint."""
    extent: Extent = NO_EXTENT
    replaced: tuple[tuple[BgpAdvertisement, float], ...] = field(
        default=(), compare=False, repr=False
    )
    """The versions that have just lost a pool, each with the end of its announcements."""

    @property
    def preference(self) -> tuple[int, int]:
        """`localPref` and `asPathPrepend`, on which all advertisements of a route must agree."""
        return self.local_pref, self.as_path_prepend

    def with_pools(self, names: Iterable[PoolName]) -> BgpAdvertisement:
        """Return a copy that names these pools."""
        return replace(self, pools=frozenset(names))

    @property
    def selects_every_pool(self) -> bool:
        """Whether neither pools nor selectors of pools are given."""
        return not self.pools and not self.pool_selectors

    def selects(self, labels: Mapping[str, str]) -> bool:
        """Return whether it applies to a Service with these labels."""
        selectors = self.service_selectors
        return not selectors or any(selector.matches(labels) for selector in selectors)

    def allows(self, peer: str) -> bool:
        """Return whether it applies to the BGPPeer of this name."""
        return not self.peers or peer in self.peers

    def withholds(self, address: IPAddress, peer: BgpPeer) -> bool:
        """Return whether its extent keeps an address of its pools from one of its peers."""
        return self.extent.limits(address) and peer.exit_name not in self.extent.exits_left(address)

    def length(self, version: int) -> int:
        """Return the aggregation length of an IP version."""
        return self.aggregation_length if version == 4 else self.aggregation_length_v6

    def length_for(self, address: IPAddress) -> int | None:
        """Return the length of the route to an address of its pools; None if it gives none."""
        if self.extent.excludes(address):
            return None
        place: tuple[int, IPAddress] = (address.version, address)
        after = bisect_right(self.exceptions, place, key=lambda one: one[:2])
        if after:
            version, _, last, length = self.exceptions[after - 1]
            if version == address.version and int(address) <= int(last):
                return length
        return self.length(address.version)

    def is_at(self, labels: Mapping[str, str]) -> bool:
        """Return whether the advertisement applies to a node with these labels."""
        return selects_node(self.node_selectors, labels)


@dataclass(frozen=True, slots=True, kw_only=True)
class Route:
    """One prefix as it is announced to a router; the next hop is the node itself."""

    prefix: IPNetwork
    communities: frozenset[Community] = frozenset()
    """The route's standard and large communities."""
    local_pref: int = 0
    """The route's LOCAL_PREF; 0 if it is not configured."""
    med: int | None = None
    """MULTI_EXIT_DISC; None: it is not sent."""
    prepend: int = 0
    """How many extra copies of our AS number are prepended to the AS_PATH for eBGP peers."""
    as_path_prepend: int = 0
    """Those of them that the field `asPathPrepend` asks for; frr-k8s gets no others."""
    is_backup: bool = False
    """Whether the router is to use the route only if it has no other."""


def selects_node(selectors: tuple[LabelSelector, ...], labels: Mapping[str, str]) -> bool:
    """Return whether any of the selectors matches; no selector means every node."""
    return not selectors or any(selector.matches(labels) for selector in selectors)
