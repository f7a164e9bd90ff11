"""The error for misuse of the work queue's or the reflector's state machine."""

from __future__ import annotations


class ReconcileError(Exception):
    """The work queue or the reflector got an input that is invalid in its state: a caller's bug."""
