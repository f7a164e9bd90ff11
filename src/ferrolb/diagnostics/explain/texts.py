"""Extracts values that no structured field has from the messages of events and conditions.

Nothing else in this package looks into a message; it is quoted whole. If a wording changes, a
reader finds nothing, and the answer is less specific.
"""

from __future__ import annotations

import re
from typing import Final

_ANNOUNCING: Final = re.compile(r'announcing from node "([^"]+)"(?: with protocol "(\w+)")?')
_VIOLATION: Final = re.compile(r'violates PodSecurity "(\w+)')


def announcer_in(message: str) -> tuple[str, str]:
    """Return node and protocol of a `nodeAssigned` event, whose wording is MetalLB's.

    The event has no field for either. FerroLB's speakers name no protocol.
    """
    found = _ANNOUNCING.search(message)
    return (found[1], found[2] or "") if found else ("", "")


def violated_level_in(message: str) -> str:
    """Return the level in the API server's refusal of a Pod by Pod Security; else ""."""
    found = _VIOLATION.search(message)
    return found[1] if found else ""


def is_about_resource(missing_right: str, resource: str) -> bool:
    """Return whether a line of the condition `MissingRights` names a resource.

    Released programs write each line as the rule to add, with the resource in double quotes.
    """
    return f'"{resource}"' in missing_right or f'"{resource}/status"' in missing_right
