"""Prometheus metrics of a speaker's BGP sessions, under MetalLB's names where possible.

Written by hand: several counters lack the `_total` that the client library would add.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.protocols.bgp import MessageType, Peer, State

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping

    from ferrolb.platform.telemetry.metrics import Registry


def _sent_counter(kind: MessageType) -> Callable[[Peer], int]:
    return lambda peer: peer.counters.sent[kind]


def _received_counter(kind: MessageType) -> Callable[[Peer], int]:
    return lambda peer: peer.counters.received[kind]


type _Series = tuple[tuple[str, str, str, Callable[[Peer], int]], ...]

_SERIES: Final[_Series] = (
    (
        "session_up",
        "gauge",
        "BGP session state (1 is up, 0 is down)",
        lambda peer: peer.state is State.ESTABLISHED,
    ),
    (
        "announced_prefixes_total",
        "gauge",
        "Number of prefixes currently being advertised on the BGP session",
        lambda peer: peer.routes.told,
    ),
    (
        "pending_prefixes_total",
        "gauge",
        "Number of prefixes that should be advertised on the BGP session",
        lambda peer: len(peer.routes),
    ),
    (
        "updates_total",
        "counter",
        "Number of BGP UPDATE messages sent",
        _sent_counter(MessageType.UPDATE),
    ),
    (
        "updates_total_received",
        "counter",
        "Number of BGP UPDATE messages received",
        _received_counter(MessageType.UPDATE),
    ),
    ("opens_sent", "counter", "Number of BGP open messages sent", _sent_counter(MessageType.OPEN)),
    (
        "opens_received",
        "counter",
        "Number of BGP open messages received",
        _received_counter(MessageType.OPEN),
    ),
    (
        "notifications_sent",
        "counter",
        "Number of BGP notification messages sent",
        _sent_counter(MessageType.NOTIFICATION),
    ),
    (
        "keepalives_sent",
        "counter",
        "Number of BGP keepalive messages sent",
        _sent_counter(MessageType.KEEPALIVE),
    ),
    (
        "keepalives_received",
        "counter",
        "Number of BGP keepalive messages received",
        _received_counter(MessageType.KEEPALIVE),
    ),
    (
        "route_refresh_sent",
        "counter",
        "Number of BGP route refresh messages sent",
        _sent_counter(MessageType.ROUTE_REFRESH),
    ),
    (
        "total_sent",
        "counter",
        "Number of total BGP messages sent",
        lambda peer: peer.counters.sent.total(),
    ),
    (
        "total_received",
        "counter",
        "Number of total BGP messages received",
        lambda peer: peer.counters.received.total(),
    ),
)


_OWN_SERIES: Final[_Series] = (
    (
        "unanswered_total",
        "counter",
        "Number of times the router was silent for 5 seconds before there was a session",
        lambda peer: peer.counters.unanswered,
    ),
    (
        "graceful_restart_refused",
        "gauge",
        "Whether graceful restart is configured, and the established session lacks it",
        lambda peer: peer.lacks_restart,
    ),
)


def follow_bgp(registry: Registry, sessions: Callable[[], Iterable[tuple[str, Peer]]]) -> None:
    """Add the series of BGP, read at each scrape.

    Args:
        registry: of the program.
        sessions: returns each session with the value of its label `peer`, `ADDRESS:PORT`.
    """
    registry.add_text(lambda: _lines(dict(sessions())))


def _lines(sessions: Mapping[str, Peer]) -> Iterator[str]:
    for prefix, series in (("metallb_bgp", _SERIES), ("ferrolb_bgp", _OWN_SERIES)):
        for name, kind, text, read in series if sessions else ():
            yield f"# HELP {prefix}_{name} {text}\n# TYPE {prefix}_{name} {kind}\n"
            for label, peer in sessions.items():
                yield f'{prefix}_{name}{{peer="{label}"}} {int(read(peer))}.0\n'
