"""The condition in which the leading controller lists recently freed addresses.

The Lease has a copy of its message, which outlasts the controller's Pod. Other releases parse the
lines, so keep their form.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.state import MAX_CONDITION_CHARS, Condition, read_conditions
from ferrolb.model import BadAddress, ServiceKey, parse_address

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.model import IPAddress, Json

_TYPE: Final = "ferrolb.io/freedAddresses"
_LINE: Final = re.compile(r"(\S{1,45}) ([^\s/]+)/(\S+) (\S+Z)( taken)?")


@dataclass(frozen=True, slots=True, kw_only=True)
class Freed:
    """A freed address, the Service that had it last, and the time at which it was freed."""

    ip: IPAddress
    service: ServiceKey
    at: float
    """When the address was freed, in monotonic seconds."""
    is_taken: bool = False
    """Whether another Service has had it since. Only the commands' answers use such an entry."""


def freed_condition(freed: Sequence[Freed], *, wall: datetime, now: float) -> Condition:
    """Return the status condition that lists the most recently freed addresses; about 600 fit.

    `wall` and `now` are the current time on the wall clock and on the monotonic clock.
    """
    lines = []
    room = MAX_CONDITION_CHARS
    for entry in reversed(freed):
        at = (wall + timedelta(seconds=entry.at - now)).astimezone(UTC)
        line = f"{entry.ip} {entry.service} {at:%Y-%m-%dT%H:%M:%SZ}{' taken' * entry.is_taken}"
        if (room := room - len(line) - 1) < 0:
            break
        lines.append(line)
    return Condition(type=_TYPE, is_true=True, reason="Observed", message="\n".join(lines))


def read_freed(state: Json, *, wall: datetime, now: float = 0.0) -> list[Freed]:
    """Return the recently freed addresses in the controller's ConfigurationState, oldest first."""
    messages = (one.message for one in read_conditions(state) if one.type == _TYPE)
    return parse_freed(next(messages, ""), wall=wall, now=now)


def parse_freed(message: str, *, wall: datetime, now: float) -> list[Freed]:
    """Return the addresses in the message of a `freed_condition`, oldest first."""
    freed = []
    for found in map(_LINE.fullmatch, reversed(message.splitlines())):
        if found is None or isinstance(ip := parse_address(found[1]), BadAddress):
            continue
        try:
            age_s = (wall - datetime.fromisoformat(found[4])).total_seconds()
        except ValueError, TypeError:
            continue
        key = ServiceKey(found[2], found[3])
        freed.append(Freed(ip=ip, service=key, at=now - max(age_s, 0), is_taken=bool(found[5])))
    return freed
