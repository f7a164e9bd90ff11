"""Reports addresses that another speaker announces too: in events, log and ConfigurationState."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.announce import several_announcers
from ferrolb.platform.kube import subject_of
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ferrolb.model import IPAddress, ServiceKey
    from ferrolb.speaker.duplicate_announcers import Overlaps
    from ferrolb.speaker.shared import Shared


class DuplicateReports:
    """Keeps a Warning on each Service for as long as another speaker announces it too."""

    def __init__(
        self, shared: Shared, *, announced: Callable[[ServiceKey], Iterable[IPAddress]]
    ) -> None:
        """Create a reporter of addresses that this and another node both announce.

        `announced` returns the addresses of a Service that this node announces.
        """
        self._shared = shared
        self._announced = announced
        self._addresses: dict[ServiceKey, list[IPAddress]] = {}

    def addresses(self) -> tuple[str, ...]:
        """Return the addresses that both this node and another one announce.

        They are sorted, so that both nodes report the same ones if the list has to be cut short.
        """
        return tuple(sorted({str(ip) for ips in self._addresses.values() for ip in ips}))

    def report(self, key: ServiceKey, overlaps: Overlaps) -> None:
        """Begin, update or end a Service's Warning about other nodes that announce it too."""
        if not overlaps and key not in self._addresses:
            return
        shared = self._shared
        service = shared.watches.services.get((key.namespace, key.name))
        ips = [
            ip
            for ip in self._announced(key)
            if any(not listed or str(ip) in listed for listed in overlaps.values())
        ]
        if service is None or not ips:
            shared.recorder.end((self, key))
            if self._addresses.pop(key, None):
                get_logger().info("two nodes no longer announce one address", service=str(key))
            return
        self._addresses[key] = ips
        note = several_announcers(ips, node=shared.node, others=sorted(overlaps))
        if shared.recorder.keep((self, key), subject_of(service), [note]):
            get_logger().warning(
                "another node announces the same address",
                service=str(key),
                ips=[str(ip) for ip in ips],
                nodes=sorted(overlaps),
            )
