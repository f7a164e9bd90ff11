"""Why some clients get no answer, however well a Service's addresses are announced."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
from ipaddress import ip_network
from typing import TYPE_CHECKING

from ferrolb.decisions.announce import addresses_of
from ferrolb.diagnostics.explain import kubectl, segment
from ferrolb.diagnostics.explain.catalogue import Finding, of_services
from ferrolb.diagnostics.explain.configuration import routed_inside_subnet
from ferrolb.model import SOURCE_RANGES_ANNOTATION, BadAddress, IPAddress, IPNetwork, Service

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ferrolb.diagnostics.snapshot import Decisions


class Symptom(Enum):
    """What a test connection has shown, besides plain success or silence."""

    NONE = auto()
    NO_ROUTE = auto()
    """This machine or a router has no route."""
    UNRESOLVED = auto()
    """This machine has asked for the address by ARP or NDP, in vain."""
    REFUSED = auto()
    STALLED = auto()
    """The SYN was answered, but nothing after it."""
    UNCONFIRMED = auto()
    """The SYN was answered. Whether more passes is not known, which is no error."""


@dataclass(frozen=True, slots=True)
class Connection:
    """The result of a TCP connection from the user's machine; of several to one port, the worst."""

    ip: IPAddress
    port: int
    took_s: float
    error: str = ""
    source: IPAddress | None = None
    """The local source address of the connection; None if this machine has no route."""
    symptom: Symptom = Symptom.NONE
    mac: str = ""
    """After a failure, to which host on its link this machine has sent the request, if known."""
    insider: str = ""
    """What this machine is, such as "node n1", if a service proxy handles its own connections."""
    tries: int = 1
    successes: int = 0
    """How many of several tries had no error."""

    @property
    def is_intermittent(self) -> bool:
        """Whether some tries have failed, and others have not."""
        return bool(self.error and self.successes)

    @property
    def is_proof(self) -> bool:
        """Whether it shows that the whole way from a client works."""
        return not (self.error or self.insider) and self.symptom is Symptom.NONE

    def describe(self) -> str:
        """Return a phrase such as "TCP port 80 of 192.0.2.1 connected in 1.2 ms"."""
        result = f"connected in {self.took_s * 1000:.1f} ms"
        count = f"{self.successes} of {self.tries} times"
        if self.is_intermittent:
            result = f"connected only {count}; otherwise: {self.error}"
        elif self.error:
            tries = f" ({self.tries} tries)" if self.tries > 1 else ""
            result = f"does not connect: {self.error}{tries}"
        elif self.symptom is Symptom.UNCONFIRMED:
            result = "answered the SYN, but did not confirm the connection"
        elif self.tries > 1:
            result += f", {count}"
        return f"TCP port {self.port} of {self.ip} {result}"


def is_proven(connections: Sequence[Connection]) -> bool:
    """Return whether a client has tried a Service, and all its connections have worked."""
    return bool(connections) and all(connection.is_proof for connection in connections)


def shuts_out(service: Service, source: IPAddress) -> bool:
    """Return whether a Service's source ranges exclude an address."""
    prefixes = map(_prefix, service.source_ranges or service.annotated_source_ranges)
    ranges = [prefix for prefix in prefixes if prefix and prefix.version == source.version]
    return bool(ranges) and not any(source in prefix for prefix in ranges)


def about_clients(
    decisions: Decisions, service: Service, connections: Sequence[Connection]
) -> Iterator[Finding | None]:
    """Yield findings on why clients may not reach a Service, and on a failed connection."""
    ips = addresses_of(service)
    if ips and (pool := decisions.view.pool_of(service, ips)):
        yield routed_inside_subnet(decisions, pool, ips)
    for ip in service.external_ips:
        if not isinstance(ip, BadAddress):
            yield segment.unannounced_external_ip(decisions, service, ip)
    yield from _source_range_findings(
        service, next((connection for connection in connections if connection.error), None)
    )


def why_not_connected(service: Service, failed: Connection) -> Finding:
    """Return the finding for a failed connection; it names source ranges if they apply."""
    *_, found = _source_range_findings(service, failed)
    return found


def _source_range_findings(service: Service, failed: Connection | None) -> Iterator[Finding]:
    """Yield findings about a Service's source ranges, and about a failed connection.

    The field wins over the annotation. Ranges limit only the clients of their IP family.
    """
    written = service.source_ranges or service.annotated_source_ranges
    field = "loadBalancerSourceRanges" if service.source_ranges else SOURCE_RANGES_ANNOTATION
    prefixes = {text: _prefix(text) for text in written}
    key = service.key
    ref = kubectl.ref_of(service)
    if bad := [text for text, prefix in prefixes.items() if prefix is None]:
        yield of_services.BAD_SOURCE_RANGES(service=key, field=field, ranges=bad, ref=ref)
    ranges = [prefix for prefix in prefixes.values() if prefix]
    is_limited = bool(ranges) and all(prefix.prefixlen for prefix in ranges)
    own = [prefix for prefix in ranges if failed and prefix.version == failed.ip.version]
    if failed and not failed.is_intermittent and own and all(prefix.prefixlen for prefix in own):
        source = failed.source
        if source is None or any(source in prefix for prefix in own):
            yield of_services.MAYBE_OUTSIDE_SOURCE_RANGES(
                service=key, field=field, ranges=own, result=failed.describe()
            )
        else:
            fix = (
                kubectl.append(ref, field, str(ip_network(source))) if service.source_ranges else ""
            )
            yield of_services.OUTSIDE_SOURCE_RANGES(
                service=key, field=field, ranges=own, source=source, ref=ref, fix=fix
            )
        return
    if is_limited:
        yield of_services.SOURCE_RANGES(service=key, field=field, ranges=ranges)
    if failed:
        yield of_services.NOT_CONNECTED(service=key, result=failed.describe())


def _prefix(text: str) -> IPNetwork | None:
    try:
        return ip_network(text.strip(), strict=False) if "/" in text else None
    except ValueError:
        return None
