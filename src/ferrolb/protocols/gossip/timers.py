"""The kinds of timers, and the schedule of the periodic ones."""

from __future__ import annotations

from enum import IntEnum
from typing import Final, NamedTuple

_ROUNDING_S: Final = 1e-6
"""Tolerance for rounding errors, so that a periodic timer does not fire twice at one time."""


class TimerKind(IntEnum):
    """What a gossip timer is for. Of two that are due at one moment the smaller goes first."""

    STREAM = 0
    RELAY = 1
    PROBE_TIMEOUT = 2
    PROBE_VERDICT = 3
    SUSPICION = 4
    PROBE = 5
    PUSH_PULL = 6
    GOSSIP = 7
    LEAVE = 8
    WATCH = 9
    URGENT_BROADCAST = 10
    TURN = 11
    LIFELINE = 12
    PORT_CHECK = 13


class Timer(NamedTuple):
    """Identifies a gossip timer by its kind and subject.

    `subject` tells timers of one kind apart: it is a TCP stream's ID, a ping's sequence number or a
    member's number. It is 0 for kinds with only one timer.
    """

    kind: TimerKind
    subject: int = 0


def next_in_phase(phase: float, interval: float, now: float) -> float:
    """Return the first of `phase`, `phase + interval`, … that is after `now`."""
    due = phase + max(0, (now - phase) // interval + 1) * interval
    return due if due > now + _ROUNDING_S else due + interval
