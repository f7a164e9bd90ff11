"""Parses the messages of events and conditions for values that no structured field holds.

The rest of this package only quotes messages whole. If a message's wording changes, these functions
find nothing, and the diagnosis is merely less specific.
"""

from __future__ import annotations

import re
from typing import Final

from ferrolb.model import BadAddress, IPAddress, parse_address

_ANNOUNCING: Final = re.compile(r'announcing from node "([^"]+)"(?: with protocol "(\w+)")?')
_MARKED: Final = re.compile(r"ip-allocated-from-pool requests nothing.*address-pool: (\S+)$")
_QUOTED: Final = re.compile(r'"([0-9a-f.:]+)"')
_VIOLATION: Final = re.compile(r'violates PodSecurity "(\w+)')


def announcer_in(message: str) -> tuple[str, str]:
    """Return the node and protocol named in a `nodeAssigned` event's message; "" if absent.

    The event has no field for either. MetalLB's speakers name both, FerroLB's only the node.
    """
    found = _ANNOUNCING.search(message)
    return (found[1], found[2] or "") if found else ("", "")


def marked_pool_in(message: str) -> str:
    """Return the pool of a Warning that `ip-allocated-from-pool` is no request; else ""."""
    found = _MARKED.search(message)
    return found[1] if found else ""


def addresses_in(message: str) -> list[IPAddress]:
    """Return the addresses that a message has in quotes."""
    quoted = map(parse_address, _QUOTED.findall(message))
    return [ip for ip in quoted if not isinstance(ip, BadAddress)]


def unlisted_addresses_in(message: str) -> list[IPAddress]:
    """Return the addresses of which a `ClearAssignment` says that no pool has them."""
    named, found, _ = loss_in(message).partition(" is not allowed in config")
    return addresses_in(named) if found else []


def loss_in(message: str) -> str:
    """Return the cause in an event about a lost address, without MetalLB's introduction."""
    return message.rpartition("new IP assignment: ")[2]


def violated_level_in(message: str) -> str:
    """Return the level in the API server's refusal of a Pod by Pod Security; else ""."""
    found = _VIOLATION.search(message)
    return found[1] if found else ""


def is_about_resource(missing_right: str, resource: str) -> bool:
    """Return whether a line of the condition `MissingRights` names a resource.

    Controller and speakers write each line as a missing RBAC rule, with the resource in double
    quotes.
    """
    return f'"{resource}"' in missing_right or f'"{resource}/status"' in missing_right


def is_about_replaced_definition(line: str) -> bool:
    """Return whether a line of the condition `MissingDefinitions` says that the CRD is back."""
    return "installed again" in line
