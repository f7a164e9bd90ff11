"""Lists the ports and protocols that a Service's addresses offer."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.report import Cause
from ferrolb.model import join_some

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ferrolb.diagnostics.snapshot import Snapshot
    from ferrolb.model import Port, Service

PORTS: Final = "ports"
"""The label of the line about a Service's own ports."""

SHARED: Final = "shared with"
"""The label of the line about the other Services of an address."""

_MAX_SHOWN: Final = 12
"""The most ports or Services in one list: enough for a mail server."""


def port_list(ports: Sequence[Port]) -> str:
    """Return a list such as "TCP/53, UDP/53"."""
    return join_some(ports, _MAX_SHOWN) or "none"


def port_lines(snapshot: Snapshot, service: Service) -> Iterator[Cause]:
    """Yield a line with a Service's ports, and one with those of others at its addresses."""
    sharers = _sharers(snapshot, service)
    text = port_list(service.ports)
    if omitted := _omitted_protocols(snapshot, service, sharers):
        text += (
            f"; no port of the Service leads to {port_list(omitted)}, which its Pods also declare"
        )
    yield Cause(PORTS, text)
    if sharers:
        others = [f"{other.key} ({port_list(other.ports)})" for other in sharers]
        yield Cause(SHARED, join_some(others, _MAX_SHOWN))


def _sharers(snapshot: Snapshot, service: Service) -> list[Service]:
    ips = set(service.addresses_in_status)
    others = (other for other in snapshot.services.values() if other.key != service.key)
    sharers = (other for other in others if ips.intersection(other.addresses_in_status))
    return sorted(sharers, key=lambda other: other.key)


def _omitted_protocols(
    snapshot: Snapshot, service: Service, sharers: Sequence[Service]
) -> list[Port]:
    """Return the Pods' ports that the address offers only with another protocol.

    `kubectl apply` and Helm merge ports by number, and so drop UDP/53 that is added to TCP/53.
    """
    backends = snapshot.backends.get(service.key)
    if backends is None:
        return []
    shared = {(port.protocol, port.port) for other in sharers for port in other.ports}
    omitted: set[Port] = set()
    for pod in backends.pods:
        numbers = {
            pod_port: port.port
            for port, target in backends.targets.items()
            if (pod_port := pod.target(port.protocol, target))
        }
        omitted.update(
            unused
            for unused in pod.ports.keys() - numbers.keys()
            for used, number in numbers.items()
            if unused.port == used.port and (unused.protocol, number) not in shared
        )
    return sorted(omitted, key=str)
