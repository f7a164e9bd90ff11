"""The condition that the controller writes on a Service."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

ADDRESS_ASSIGNED: Final = "ferrolb.io/addressAssigned"
"""The type of the condition that says whether a Service has its address."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AddressCondition:
    """Whether a Service has its address, and why not. Equality ignores the message."""

    is_assigned: bool
    reason: str
    message: str = field(compare=False)
