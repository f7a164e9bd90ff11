"""Judges a node's API server by its readiness checks. It does no I/O.

A move breaks every connection to the API, so it needs a server that is clearly better. The weaker
the evidence against the holder's server, the stronger it must be for the other: see `_REPLACED_BY`.
What strikes all servers, such as load or a fault of etcd, thus moves nothing.
"""

from __future__ import annotations

from enum import Enum, auto
from math import inf
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Collection

STEADY_S: Final = 2.0
"""Seconds for which checks must keep failing, or keep passing, before that counts.

An API server asks etcd once a second, and is asked twice a second. So when etcd fails, every node
has seen a sign of that before the first one's server counts as failing.
"""

CALM_S: Final = 5.0
"""Seconds after a late answer for which a server counts as slow."""

UNREADY_S: Final = 10.0
"""Seconds of failed checks after which even a slow server is the better one."""

STAYS_S: Final = 1.0
"""A server that passes a check so long after this program's SIGTERM is not ending with it."""

LAST_MISSES: Final = 3
"""So many late answers in a row after SIGTERM show that a server which was prompt is ending.

A server that has lost its etcd can be too busy to say that it is shutting down.
"""


class Check(Enum):
    """What a readiness check has found."""

    PASSED = auto()
    LATE = auto()
    """No answer has come within `--api-timeout`. It may still come."""
    UNCHECKED = auto()
    """The server answers, but one side refuses the other's credentials; clients may have better."""
    FAILED = auto()
    DOWN = auto()
    """The server's port is closed, it is shutting down, or it does not listen on the address."""


class Server(Enum):
    """The state of an API server, the best first.

    The value has its words in the gossip.
    """

    READY = ("ready",)
    SLOW = ("changing", "slow")
    """It passes its checks, but an answer has recently been late."""
    CHANGING = ("changing",)
    """Its readiness is unknown, or has changed less than `STEADY_S` ago."""
    UNCHECKED = ("unready", "unchecked")
    """It has answered for `STEADY_S`, but this node cannot learn whether it is ready."""
    FAILING = ("unready", "failing")
    """It has passed no check for `STEADY_S`."""
    UNREADY = ("unready",)
    """It has passed no check for `UNREADY_S`, or since it was down."""
    DOWN = ("unready", "down")

    @classmethod
    def from_words(cls, words: Collection[str]) -> Server:
        """Return the state that a node's words in the gossip name; CHANGING if they name none."""
        return next(
            (state for state in _MOST_WORDS_FIRST if {*state.value} <= {*words}), cls.CHANGING
        )

    @property
    def summary(self) -> str:
        """The word for this state in `ferrolb vip status`."""
        return self.name.lower() if self in (Server.SLOW, Server.UNCHECKED) else self.value[0]

    @property
    def may_keep(self) -> bool:
        """Whether a node with such a server keeps the address, however good the others are."""
        return self not in _REPLACED_BY

    @property
    def successors(self) -> tuple[Server, ...]:
        """The states of the servers that may follow this one at the address, the best first."""
        return _REPLACED_BY.get(self, (Server.READY, Server.SLOW))


_REPLACED_BY: Final = {
    Server.UNCHECKED: (Server.READY,),
    Server.FAILING: (Server.READY,),
    Server.UNREADY: (Server.READY, Server.SLOW, Server.UNCHECKED),
    Server.DOWN: (Server.READY, Server.SLOW, Server.CHANGING, Server.UNCHECKED),
}
_MOST_WORDS_FIRST: Final = sorted(Server, key=lambda state: -len(state.value))


class Checks:
    """Derives the state of this node's API server from its checks.

    It has no timer, so a pause of this program is not taken for a failure of the server.
    """

    def __init__(self) -> None:
        self.state = Server.CHANGING
        self._passing_since = self._failing_since = self._unchecked_since = inf
        self._late_at = -inf

    def on_check(self, check: Check, *, now: float) -> None:
        """Update `state`; `now` is monotonic seconds."""
        is_unchecked = check is Check.UNCHECKED
        if check is not Check.LATE:
            self._unchecked_since = min(self._unchecked_since, now) if is_unchecked else inf
        if is_unchecked and now >= self._unchecked_since + STEADY_S:
            self.state = Server.UNCHECKED
            self._failing_since = inf
        else:  # a starting server refuses anonymous requests for a moment
            self._judge(Check.FAILED if is_unchecked else check, now)

    def on_pause(self, *, now: float) -> None:
        """Note that this program has not run for `STEADY_S`, and may have missed late answers."""
        self._late_at = now
        if self.state is Server.READY:
            self.state = Server.SLOW

    def _judge(self, check: Check, now: float) -> None:
        if check is Check.PASSED:
            self._passing_since, self._failing_since = min(self._passing_since, now), inf
        else:
            self._failing_since = -inf if check is Check.DOWN else min(self._failing_since, now)
        if check is Check.LATE:
            self._late_at = now
        failing_s = now - self._failing_since
        if check is Check.FAILED or failing_s >= STEADY_S:
            self._passing_since = inf
        if check is Check.DOWN:
            self.state = Server.DOWN
        elif failing_s >= STEADY_S:
            self.state = Server.FAILING if failing_s < UNREADY_S else Server.UNREADY
        elif now < self._passing_since + STEADY_S:
            self.state = Server.CHANGING
        else:
            self.state = Server.SLOW if now < self._late_at + CALM_S else Server.READY


class LastChecks:
    """Tells after SIGTERM whether the API server is ending too, or only this program."""

    def __init__(self, before: Server, *, now: float) -> None:
        self.since: Final = now
        self._was_prompt = before is Server.READY
        self._misses = 0
        self.is_ending = self.stays = False

    def on_check(self, check: Check, *, now: float) -> None:
        """Update `is_ending` and `stays`; neither is true while the answer is open."""
        self._misses = self._misses + 1 if check is Check.LATE else 0
        has_fallen_silent = self._was_prompt and self._misses >= LAST_MISSES
        self.is_ending |= check in (Check.FAILED, Check.DOWN) or has_fallen_silent
        answers = check in (Check.PASSED, Check.UNCHECKED)
        self.stays = answers and not self.is_ending and now >= self.since + STAYS_S
