"""Metrics about unannounced Services, absent or crashed speakers, and outages during failovers."""

from __future__ import annotations

from collections import Counter
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

from prometheus_client import Histogram

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping

    from ferrolb.platform.telemetry.metrics import Registry

FAILOVER_BUCKETS_S: Final = (0.06, 0.25, 0.3, 0.4, 0.5, 0.75, 1, 2, 4, 6, 8, 15, 30, 60, 300)
"""Histogram buckets, dense around the usual failover times: 0.06 s, 0.35 s, and 5 to 8 s with
MetalLB's timing."""


class UnannouncedGauge:
    """The gauge of Services that no node announces, by reason.

    Each Service is counted by only one program, the controller or a speaker, so queries should sum
    over all Pods.
    """

    def __init__(self, registry: Registry, reasons: Iterable[str]) -> None:
        """Export a series for each reason why a Service can be unannounced, even at zero."""
        self._reasons = tuple(reasons)
        self._sources: list[Callable[[], Iterable[str]]] = []
        registry.add_text(self._write)

    @contextmanager
    def following(self, source: Callable[[], Iterable[str]]) -> Iterator[None]:
        """Call `source` at each scrape; it returns one reason per unannounced Service."""
        self._sources.append(source)
        try:
            yield
        finally:
            self._sources.remove(source)

    def _write(self) -> Iterator[str]:
        name = "ferrolb_services_silent"
        counts = Counter(reason for source in self._sources for reason in source())
        yield f"# HELP {name} Number of Services with an address that no node announces\n"
        yield f"# TYPE {name} gauge\n"
        for reason in self._reasons:
            yield f'{name}{{reason="{reason}"}} {counts[reason]}.0\n'


def failover_histogram(registry: Registry) -> Histogram:
    """Add the histogram of failover times to a speaker's registry, and return it."""
    return Histogram(
        "ferrolb_layer2_failover_seconds",
        "Time from a speaker's crash or first missed ping until this node took over an address",
        buckets=FAILOVER_BUCKETS_S,
        registry=registry,
    )


def follow_stand_ins(registry: Registry, owners: Callable[[], Iterable[str]]) -> None:
    """Add the gauge of Services for which this node answers ARP or NDP for an absent speaker.

    `owners` returns that speaker's node for each such Service.
    """

    def write() -> Iterator[str]:
        name = "ferrolb_layer2_standing_in"
        yield f"# HELP {name} Number of Services that this node answers for in another's name\n"
        yield f"# TYPE {name} gauge\n"
        for owner, count in sorted(Counter(owners()).items()):
            yield f'{name}{{owner="{owner}"}} {count}.0\n'

    registry.add_text(write)


def follow_speakers_without_api(registry: Registry, nodes: Callable[[], Iterable[str]]) -> None:
    """Add the gauge of other speakers that say in the gossip that they lack the API server."""

    def write() -> Iterator[str]:
        name = "ferrolb_gossip_member_without_api"
        yield f"# HELP {name} 1 for each other speaker that cannot reach the API server\n"
        yield f"# TYPE {name} gauge\n"
        for node in nodes():
            yield f'{name}{{member="{node}"}} 1.0\n'

    registry.add_text(write)


def follow_not_serving(
    registry: Registry, causes: Callable[[], Mapping[str, bool]], *, node: str
) -> None:
    """Add the gauge of the forwarding check's verdict on this node."""

    def write() -> Iterator[str]:
        name = "ferrolb_node_not_serving"
        yield f"# HELP {name} 1 while this node does not serve some addresses for this cause\n"
        yield f"# TYPE {name} gauge\n"
        for cause, is_found in causes().items():
            yield f'{name}{{cause="{cause}",node="{node}"}} {is_found:d}.0\n'

    registry.add_text(write)


def follow_carried(registry: Registry, connections: Callable[[], int]) -> None:
    """Add the gauge of TCP connections still open through this node after their address moved."""

    def write() -> Iterator[str]:
        name = "ferrolb_connections_carried"
        yield f"# HELP {name} Number of open TCP connections to addresses that left this node\n"
        yield f"# TYPE {name} gauge\n"
        yield f"{name} {connections()}.0\n"

    registry.add_text(write)


def follow_redirected(registry: Registry, connections: Callable[[], int]) -> None:
    """Add the counter of new connections that were kept from a dead node's Pods."""

    def write() -> Iterator[str]:
        name = "ferrolb_connections_redirected_total"
        yield f"# HELP {name} Number of times that a new connection was kept from a dead node\n"
        yield f"# TYPE {name} counter\n"
        yield f"{name} {connections()}.0\n"

    registry.add_text(write)


class CrashMetrics:
    """Metrics of the idle TCP connections that reveal other speakers' crashes, and of crashes."""

    def __init__(self, registry: Registry, *, lifelines: Callable[[], int]) -> None:
        """Register the metrics; `lifelines` returns how many speakers are watched for crashes."""
        self._lifelines = lifelines
        self._crashes = 0
        registry.add_text(self._write)

    def on_crash(self) -> None:
        """Count a detected crash of another speaker."""
        self._crashes += 1

    def _write(self) -> Iterator[str]:
        name = "ferrolb_gossip_lifelines"
        yield f"# HELP {name} Number of speakers whose crash this one would detect at once\n"
        yield f"# TYPE {name} gauge\n{name} {self._lifelines()}.0\n"
        name = "ferrolb_gossip_crashes_total"
        yield f"# HELP {name} Number of other speakers' connections that ended without goodbye\n"
        yield f"# TYPE {name} counter\n{name} {self._crashes}.0\n"
