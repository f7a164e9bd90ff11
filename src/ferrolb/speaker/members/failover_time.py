"""Chooses between this node's long and short failover time, and tells those who use it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.speaker.options import DEFAULT_FAILOVER_TIMES

if TYPE_CHECKING:
    from ferrolb.speaker.interfaces.component import Interfaces
    from ferrolb.speaker.members.membership import Members
    from ferrolb.speaker.options import SpeakerOptions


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
        self._risk = "--keep-connections is " + ("starting" if options.keeps_connections else "off")
        interfaces.set_failover_time(self.times.long_s)

    @property
    def source(self) -> str:
        """Where the time in force comes from, for `ferrolb explain node`."""
        if self.times.long_s == self.times.short_s:
            return self._short_source
        if self._risk:
            return f"the default, since {self._risk}"
        return f"{self._short_source} with kept connections"

    def set_risk(self, risk: str) -> None:
        """Set why a move would break this node's connections; empty if it would not."""
        if risk != self._risk:
            self._risk = risk
            seconds = self.times.long_s if risk else self.times.short_s
            self._interfaces.set_failover_time(seconds)
            if self._members is not None:
                self._members.metadata.publish_failover_time(seconds)
