"""Why some clients get no answer, however well a Service's addresses are announced."""

from __future__ import annotations

from dataclasses import dataclass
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


@dataclass(frozen=True, slots=True)
class Connection:
    """The result of one TCP connection from the user's machine."""

    ip: IPAddress
    port: int
    took_s: float
    error: str = ""
    source: IPAddress | None = None
    """This machine's address on the way there; None if it has no route."""

    def describe(self) -> str:
        """Return a clause with the result."""
        result = f"connected in {self.took_s * 1000:.1f} ms"
        if self.error:
            result = f"does not connect: {self.error}"
        return f"port {self.port} of {self.ip} {result}"


def about_clients(
    decisions: Decisions, service: Service, connections: Sequence[Connection]
) -> Iterator[Finding | None]:
    """Yield the findings; one of them is about the first failed connection, if there is one."""
    ips = addresses_of(service)
    if ips and (pool := decisions.view.pool_of(service, ips)):
        yield routed_inside_subnet(decisions, pool, ips)
    for ip in service.external_ips:
        if not isinstance(ip, BadAddress):
            yield segment.unannounced_external_ip(decisions, service, ip)
    yield from _about_sources(service, next((one for one in connections if one.error), None))


def why_not_connected(service: Service, failed: Connection) -> Finding:
    """Return that the Service's source ranges leave out this machine, or else the failure."""
    *_, found = _about_sources(service, failed)
    return found


def _about_sources(service: Service, failed: Connection | None) -> Iterator[Finding]:
    """The field wins over the annotation. Ranges limit only the clients of their IP family."""
    written = service.source_ranges or service.annotated_source_ranges
    field = "loadBalancerSourceRanges" if service.source_ranges else SOURCE_RANGES_ANNOTATION
    prefixes = {text: _prefix(text) for text in written}
    key, ref = service.key, kubectl.ref_of(service)
    if bad := [text for text, one in prefixes.items() if one is None]:
        yield of_services.BAD_SOURCE_RANGES(service=key, field=field, ranges=bad, ref=ref)
    ranges = [one for one in prefixes.values() if one]
    is_limited = bool(ranges) and all(one.prefixlen for one in ranges)
    own = [one for one in ranges if failed and one.version == failed.ip.version]
    if failed and own and all(one.prefixlen for one in own):
        source = failed.source
        if source is None or any(source in one for one in own):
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
