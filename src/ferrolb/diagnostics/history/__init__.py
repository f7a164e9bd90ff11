"""Reconstructs past assignments, address moves and failures from controller and speaker logs.

Pure: lines come in; changes and answers come out. `collect` fetches the logs, and
`runtime.DecisionLog` writes them. The programs do not import this package.
"""

from __future__ import annotations

from ferrolb.diagnostics.history.changes import Change
from ferrolb.diagnostics.history.logs import Log
from ferrolb.diagnostics.history.moments import MomentError, parse_moment
from ferrolb.diagnostics.history.question import Subject, explain_past
from ferrolb.diagnostics.history.timeline import Moves, find_moves

__all__ = [
    "Change",
    "Log",
    "MomentError",
    "Moves",
    "Subject",
    "explain_past",
    "find_moves",
    "parse_moment",
]
