"""Errors of the gossip package."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.protocols.codec import WireError

if TYPE_CHECKING:
    from ferrolb.protocols.gossip.constants import DropReason


class GossipError(Exception):
    """Base of the exceptions that this package raises."""


class SettingsError(GossipError):
    """The gossip's configuration is invalid, or a member's metadata is too long."""


class KeyringError(GossipError):
    """The gossip's encryption keys are invalid; the program should report that and not start."""


class MalformedError(WireError):
    """Input cannot be used: drop it, and count it under `reason`. It never leaves this package."""

    def __init__(self, reason: DropReason, detail: str) -> None:
        super().__init__(detail)
        self.reason = reason
