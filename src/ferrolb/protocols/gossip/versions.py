"""Which protocol versions members understand and speak: the six bytes of the field `Vsn`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.protocols.gossip.constants import (
    PROTOCOL_VERSION,
    PROTOCOL_VERSION_MAX,
    PROTOCOL_VERSION_MIN,
)

if TYPE_CHECKING:
    from collections.abc import Set

_VSN_BYTES: Final = 6
"""The length of memberlist's `Vsn` field.

It has the lowest, highest and current version of memberlist's protocol, then the same three for the
application's protocol (the "delegate").
"""

_MAX_VERSION: Final = 255


class Versions(NamedTuple):
    """A member understands the versions from `least` to `highest`, and speaks `current`."""

    least: int
    highest: int
    current: int


_NONE: Final = Versions(0, 0, 0)

OWN_VERSIONS: Final = bytes(
    (*Versions(PROTOCOL_VERSION_MIN, PROTOCOL_VERSION_MAX, PROTOCOL_VERSION), *_NONE)
)
"""The protocol versions that this member advertises in memberlist's `Vsn`; it has no delegate."""


def protocol_versions(vsn: bytes) -> Versions:
    """Return memberlist's protocol versions from a member's `Vsn` field; all 0 if malformed."""
    return Versions(*vsn[:3]) if len(vsn) == _VSN_BYTES else _NONE


def delegate_versions(vsn: bytes) -> Versions:
    """Return the application's protocol versions in a `Vsn` field; all 0 if it is malformed."""
    return Versions(*vsn[3:]) if len(vsn) == _VSN_BYTES else _NONE


def is_sound(vsn: bytes) -> bool:
    """Return whether a `Vsn` field has a valid range of protocol versions."""
    least, highest, _ = protocol_versions(vsn)
    return 0 < least <= highest


def are_compatible(everybody: Set[bytes], alive: Set[bytes]) -> bool:
    """Return whether all live members understand the protocol version that each member speaks.

    The arguments are the `Vsn` fields of all members and of the live ones. A live member whose
    field is missing or all zeros is taken to understand every version.
    """
    asking = [vsn for vsn in alive if len(vsn) == _VSN_BYTES and any(vsn)]
    for versions_of in (protocol_versions, delegate_versions):
        least = max((versions_of(vsn).least for vsn in asking), default=0)
        highest = min((versions_of(vsn).highest for vsn in asking), default=_MAX_VERSION)
        if not all(least <= versions_of(vsn).current <= highest for vsn in everybody):
            return False
    return True
