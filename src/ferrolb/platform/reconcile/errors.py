"""The error for misuse of the work queue's or the reflector's state machine."""

from __future__ import annotations


class ReconcileError(Exception):
    """A machine was given an input that cannot happen in its state: the caller has a defect."""
