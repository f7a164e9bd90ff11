"""The service proxy's rules as text: Services and endpoints in, one nftables table out.

An address is translated where a packet comes in (or leaves the node's own programs); which
endpoint it goes to is drawn at random. Services with the same endpoints share a chain: maps grow
cheaply in nftables, chains do not.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ferrolb.model import IPAddress, IPNetwork
    from ferrolb.sandbox.lab.network.topology import NodeHost

TABLE: Final = "ferrolb-proxy"

_MARK: Final = "0x4000"
"""Set on packets whose source becomes the node's."""

_PROTOCOLS: Final = ("TCP", "UDP")


@dataclass(frozen=True, slots=True)
class ProxyEndpoint:
    """Where a connection may go."""

    address: IPAddress
    port: int
    node: str
    is_ready: bool = True
    """False if it terminates and still serves. It is then used only where no other is."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ProxyPort:
    """One port of a Service."""

    protocol: str
    port: int
    endpoints: tuple[ProxyEndpoint, ...] = ()
    """Usable ones, of both families."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ProxyService:
    """One Service, as far as a proxy depends on it."""

    name: str
    internal: tuple[IPAddress, ...] = ()
    """Cluster addresses."""
    external: tuple[IPAddress, ...] = ()
    """Addresses of the load balancer."""
    is_local: bool = False
    """externalTrafficPolicy Local: endpoints of the node itself only, the client's address kept."""
    sources: tuple[IPNetwork, ...] = ()
    """loadBalancerSourceRanges. As with kube-proxy, a family without a range is open to all."""
    ports: tuple[ProxyPort, ...] = ()
    health_port: int = 0

    def is_ready_on(self, node: str) -> bool:
        """Return whether a node has a ready endpoint."""
        endpoints = (endpoint for port in self.ports for endpoint in port.endpoints)
        return any(endpoint.is_ready and endpoint.node == node for endpoint in endpoints)


@dataclass(slots=True)
class _Rules:
    """What collects while Services are gone through."""

    chains: dict[tuple[int, bool, tuple[ProxyEndpoint, ...]], str] = field(default_factory=dict)
    arriving: dict[tuple[IPAddress, str, int], str] = field(default_factory=dict)
    leaving: dict[tuple[IPAddress, str, int], str] = field(default_factory=dict)
    known: set[IPAddress] = field(default_factory=set)
    filters: list[str] = field(default_factory=list)

    def chain(self, endpoints: tuple[ProxyEndpoint, ...], *, hides_client: bool) -> str:
        """Return the chain that leads to one of these endpoints, all of one family."""
        endpoints = tuple(endpoint for endpoint in endpoints if endpoint.is_ready) or endpoints
        key = (endpoints[0].address.version, hides_client, endpoints)
        return self.chains.setdefault(key, f"to-{len(self.chains)}")


def proxy_rules(services: Iterable[ProxyService], node: NodeHost) -> str:
    """Return the table of one node, replacing the one there is in one transaction."""
    rules = _Rules()
    for service in sorted(services, key=lambda port: port.name):
        _add(rules, service, node.name)
    return "".join(f"{line}\n" for line in _lines(rules, node))


def _add(rules: _Rules, service: ProxyService, node: str) -> None:
    for address in (*service.internal, *service.external):
        is_external = address in service.external
        if is_external:
            rules.known.add(address)
        for port in service.ports:
            if port.protocol not in _PROTOCOLS:
                continue
            usable = tuple(
                endpoint
                for endpoint in port.endpoints
                if endpoint.address.version == address.version
            )
            key = (address, port.protocol.lower(), port.port)
            if is_external:
                rules.filters += _filter(key, service.sources)
            if usable:
                # a node's own programs reach any endpoint, as themselves
                rules.leaving.setdefault(key, rules.chain(usable, hides_client=False))
            is_local = is_external and service.is_local
            if is_local:
                usable = tuple(endpoint for endpoint in usable if endpoint.node == node)
            if usable:
                hides = is_external and not is_local
                rules.arriving.setdefault(key, rules.chain(usable, hides_client=hides))


def _filter(key: tuple[IPAddress, str, int], sources: Iterable[IPNetwork]) -> Iterator[str]:
    """Yield the rule that keeps other clients than these from a port, if it needs one."""
    address, protocol, port = key
    family = "ip" if address.version == 4 else "ip6"
    if others := [
        f"{family} saddr != {source}" for source in sources if source.version == address.version
    ]:
        yield f"  {family} daddr {address} {protocol} dport {port} {' '.join(others)} drop"


def _lines(rules: _Rules, node: NodeHost) -> Iterator[str]:
    yield f"add table inet {TABLE}"
    yield f"delete table inet {TABLE}"
    yield f"table inet {TABLE} {{"
    for (version, hides_client, endpoints), name in rules.chains.items():
        yield from _chain(name, version, endpoints, hides_client=hides_client)
    for version, kind in ((4, "ipv4_addr"), (6, "ipv6_addr")):
        yield from _map(f"arriving{version}", kind, _of(rules.arriving, version))
        yield from _map(f"leaving{version}", kind, _of(rules.leaving, version))
        known = ", ".join(sorted(str(ip) for ip in rules.known if ip.version == version))
        elements = f" elements = {{ {known} }};" if known else ""
        yield f" set known{version} {{ type {kind};{elements} }}"
    if rules.filters:
        yield " chain admit { type filter hook prerouting priority dstnat - 10; policy accept;"
        yield from rules.filters
        yield " }"
    yield " chain arrive { type nat hook prerouting priority dstnat; policy accept;"
    yield "  ip daddr . meta l4proto . th dport vmap @arriving4"
    yield "  ip6 daddr . meta l4proto . th dport vmap @arriving6"
    yield " }"
    yield " chain leave { type nat hook output priority -100; policy accept;"
    yield "  ip daddr . meta l4proto . th dport vmap @leaving4"
    yield "  ip6 daddr . meta l4proto . th dport vmap @leaving6"
    yield " }"
    # a pod of the node itself is reached without being forwarded
    yield " chain deliver { type nat hook input priority 100; policy accept;"
    yield f"  meta nfproto ipv4 meta mark and {_MARK} == {_MARK} snat ip to {node.ipv4}"
    yield f"  meta nfproto ipv6 meta mark and {_MARK} == {_MARK} snat ip6 to {node.ipv6}"
    yield " }"
    yield " chain pass { type nat hook postrouting priority srcnat; policy accept;"
    yield f"  meta mark and {_MARK} == {_MARK} masquerade fully-random"
    yield " }"
    # what no node serves would wander between node and router
    yield " chain refuse { type filter hook forward priority filter; policy accept;"
    yield "  ip daddr @known4 drop"
    yield "  ip6 daddr @known6 drop"
    yield " }"
    yield "}"


def _chain(
    name: str, version: int, endpoints: tuple[ProxyEndpoint, ...], *, hides_client: bool
) -> Iterator[str]:
    family = "ip" if version == 4 else "ip6"
    targets = ", ".join(
        f"{number} : {endpoint.address} . {endpoint.port}"
        for number, endpoint in enumerate(endpoints)
    )
    choice = f"numgen random mod {len(endpoints)} map {{ {targets} }}"
    yield f" chain {name} {{"
    if hides_client:
        yield f"  meta mark set meta mark or {_MARK}"
    yield f"  meta l4proto {{ tcp, udp }} dnat {family} to {choice}"
    yield " }"


def _of(
    elements: dict[tuple[IPAddress, str, int], str], version: int
) -> dict[tuple[IPAddress, str, int], str]:
    return {key: chain for key, chain in elements.items() if key[0].version == version}


def _map(name: str, kind: str, elements: dict[tuple[IPAddress, str, int], str]) -> Iterator[str]:
    texts = [
        f"{address} . {protocol} . {port} : goto {chain}"
        for (address, protocol, port), chain in elements.items()
    ]
    filled = f" elements = {{ {', '.join(texts)} }};" if texts else ""
    yield f" map {name} {{ type {kind} . inet_proto . inet_service : verdict;{filled} }}"
