"""The supported BGP path attributes, and their encoding in UPDATE messages."""

from __future__ import annotations

from dataclasses import dataclass
from ipaddress import IPv4Address
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.bgp.as_path import Segment, encode_as_path, needs_as4_path
from ferrolb.protocols.bgp.constants import (
    EXTENDED_LENGTH,
    OPTIONAL,
    TRANSITIVE,
    AttributeType,
    Origin,
)

if TYPE_CHECKING:
    from ferrolb.model import Community, IPAddress

_MAX_ONE_OCTET_LENGTH: Final = 255


@dataclass(frozen=True, slots=True, kw_only=True)
class SessionTerms:
    """The session properties that affect an UPDATE's encoding: iBGP, and 4-octet AS numbers."""

    is_internal: bool
    """Both sides are of one AS (iBGP)."""
    has_four_octet_as: bool = True


@dataclass(frozen=True, slots=True, kw_only=True)
class PathAttributes:
    """What an UPDATE says about all of its routes."""

    origin: Origin = Origin.IGP
    as_path: tuple[Segment, ...] = ()
    next_hop: IPAddress | None = None
    multi_exit_disc: int | None = None
    local_pref: int | None = None
    communities: frozenset[Community] = frozenset()
    prepend: int = 0
    """How often a session to another AS repeats the own AS number in `as_path`."""


def encode_attributes(attributes: PathAttributes, terms: SessionTerms) -> bytes:
    """Encode the path attributes except MP_REACH_NLRI, in ascending order of their types.

    An IPv6 next hop is part of MP_REACH_NLRI, so it is not encoded either.
    """
    path = attributes.as_path
    size = 4 if terms.has_four_octet_as else 2
    found = [
        encode_attribute(AttributeType.ORIGIN, TRANSITIVE, bytes((attributes.origin,))),
        encode_attribute(AttributeType.AS_PATH, TRANSITIVE, encode_as_path(path, size=size)),
    ]
    if isinstance(attributes.next_hop, IPv4Address):
        packed = attributes.next_hop.packed
        found.append(encode_attribute(AttributeType.NEXT_HOP, TRANSITIVE, packed))
    if attributes.multi_exit_disc is not None:
        value = attributes.multi_exit_disc.to_bytes(4, "big")
        found.append(encode_attribute(AttributeType.MULTI_EXIT_DISC, OPTIONAL, value))
    if attributes.local_pref is not None:
        value = attributes.local_pref.to_bytes(4, "big")
        found.append(encode_attribute(AttributeType.LOCAL_PREF, TRANSITIVE, value))
    communities = sorted(attributes.communities)
    if value := b"".join(
        community.first.to_bytes(4, "big") for community in communities if not community.is_large
    ):
        found.append(encode_attribute(AttributeType.COMMUNITIES, OPTIONAL | TRANSITIVE, value))
    if not terms.has_four_octet_as and needs_as4_path(path):
        value = encode_as_path(path, size=4)
        found.append(encode_attribute(AttributeType.AS4_PATH, OPTIONAL | TRANSITIVE, value))
    if value := b"".join(
        _encode_large(community) for community in communities if community.is_large
    ):
        kind = AttributeType.LARGE_COMMUNITIES
        found.append(encode_attribute(kind, OPTIONAL | TRANSITIVE, value))
    return b"".join(found)


def encode_attribute(kind: AttributeType, flags: int, value: bytes) -> bytes:
    """Put flags, type and length before a value."""
    if len(value) > _MAX_ONE_OCTET_LENGTH:
        length = len(value).to_bytes(2, "big")
        return bytes((flags | EXTENDED_LENGTH, kind)) + length + value
    return bytes((flags, kind, len(value))) + value


def _encode_large(community: Community) -> bytes:
    numbers = (community.first, community.second, community.third)
    return b"".join(number.to_bytes(4, "big") for number in numbers)
