"""The state that the outgoing and the incoming connection of one BGP peer share."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.bgp.constants import RETRY_FIRST_S
from ferrolb.protocols.bgp.routes import Routes
from ferrolb.protocols.bgp.values import ConnectionId, Counters, Event

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.protocols.bgp.negotiation import PeerSettings

_MAX_DOUBLINGS: Final = 16


@dataclass(slots=True, kw_only=True)
class Context:
    """The state that a BGP peer's incoming and outgoing connections share, such as its routes."""

    settings: PeerSettings
    jitter: Callable[[], float]
    """Returns 0.75 to 1.0, by which intervals are shortened (RFC 4271 section 10)."""
    routes: Routes = field(default_factory=Routes)
    counters: Counters = field(default_factory=Counters)
    events: list[Event] = field(default_factory=list)
    is_started: bool = False
    failures: int = 0
    """Failed attempts and short sessions since the last stable one; it sets the backoff."""
    is_plain: bool = False
    """The next OPEN has no capabilities, as the peer has rejected them."""
    refuses_link_local: bool = False
    """The peer has ended a session with a link-local next hop, so later ones have none."""
    has_had_session: bool = False
    last_id: int = 0

    def next_id(self) -> ConnectionId:
        """Return a new, unique connection id."""
        self.last_id += 1
        return ConnectionId(self.last_id)

    def retry_after_s(self) -> float:
        """Count a failure, and return the backoff before the next attempt."""
        doubled = RETRY_FIRST_S * (1 << min(self.failures, _MAX_DOUBLINGS))
        self.failures += 1
        return min(doubled, self.settings.connect_time_s) * self.jitter()
