"""Tells those who use this node's failover time whether a move would keep its connections."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.speaker.options import DEFAULT_FAILOVER_TIMES

if TYPE_CHECKING:
    from ferrolb.speaker.interfaces.component import Interfaces
    from ferrolb.speaker.members.membership import Members
    from ferrolb.speaker.options import SpeakerOptions

STARTING: Final = "the speaker is starting"


class FailoverTime:
    """The time is long until `set_risk` says that a move would keep the connections."""

    def __init__(
        self, options: SpeakerOptions, interfaces: Interfaces, members: Members | None
    ) -> None:
        gossip = options.gossip
        self.times: Final = DEFAULT_FAILOVER_TIMES if gossip is None else gossip.failover_times
        self._short_source = "" if gossip is None else gossip.failover_time_source
        self._interfaces = interfaces
        self._members = members
        self.risk = options.why_not_keeping or STARTING
        """Why a move would break this node's connections; empty if it would not."""
        interfaces.set_failover_time(self.times.long_s)

    @property
    def source(self) -> str:
        """Where the shortest time in force comes from, for `ferrolb explain node`."""
        is_long = self.risk and self.times.long_s != self.times.short_s
        return "the default without kept connections" if is_long else self._short_source

    def set_risk(self, risk: str, *, has_flows: bool) -> None:
        """Set `risk`, and whether this node announces an address with UDP or SCTP.

        A lost link counts for all of its addresses at once, so it waits for the slowest.
        """
        self.risk = risk
        is_long = bool(risk) or has_flows
        self._interfaces.set_failover_time(self.times.long_s if is_long else self.times.harmless_s)
        if self._members is not None:
            self._members.metadata.publish_harmless(is_harmless=not risk)
