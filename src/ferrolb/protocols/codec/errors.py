"""Errors of reading and writing bytes."""

from __future__ import annotations


class WireError(Exception):
    """Input is malformed: drop it, count it, and never let it end a program.

    Each protocol derives its own errors from it, which may say what to reply to the sender.
    """


class TruncatedError(WireError):
    """Input ends, or its limit does, before a field that must be there."""


class TrailingBytesError(WireError):
    """The input has extra bytes after its expected end."""


class NoRoomError(Exception):
    """What is to be written does not fit a limit or a field: write less, or split it."""
