"""Predicts what a change would do to Services' addresses and announcements.

It runs the controller's and speakers' own decision code, and does no I/O. `plan` reports the
result, and `explain` asks for it before it advises a deletion.
"""

from __future__ import annotations

from ferrolb.diagnostics.forecast.announcers import can_bind
from ferrolb.diagnostics.forecast.change import Change, Step, Target
from ferrolb.diagnostics.forecast.effects import Comparison, Effect, EffectCode, Placement

__all__ = [
    "Change",
    "Comparison",
    "Effect",
    "EffectCode",
    "Placement",
    "Step",
    "Target",
    "can_bind",
]
