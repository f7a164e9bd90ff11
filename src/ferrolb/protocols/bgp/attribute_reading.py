"""Decodes path attributes, and classifies their errors as RFC 7606 prescribes."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import IntEnum
from ipaddress import IPv4Address
from typing import TYPE_CHECKING, Final

from ferrolb.model import Community
from ferrolb.protocols.bgp.as_path import Segment, decode_as_path, merge_as4_path
from ferrolb.protocols.bgp.attributes import PathAttributes, SessionTerms
from ferrolb.protocols.bgp.constants import (
    EXTENDED_LENGTH,
    OPTIONAL,
    TRANSITIVE,
    AddressFamily,
    AttributeType,
    ErrorCode,
    Origin,
    UpdateError,
)
from ferrolb.protocols.bgp.errors import BgpError
from ferrolb.protocols.bgp.reachability import Reachable, decode_reach, decode_unreach
from ferrolb.protocols.codec import WireError

if TYPE_CHECKING:
    from ferrolb.model import IPAddress
    from ferrolb.protocols.bgp.prefixes import Prefix

_T = AttributeType

_LOOPBACK_OCTET: Final = 127
_FIRST_MULTICAST_OCTET: Final = 224


class Handling(IntEnum):
    """RFC 7606's handling of a bad attribute, the mildest first; a reset raises `BgpError`."""

    DISCARD = 1
    """Attribute discard: the attribute counts as absent."""
    WITHDRAW = 2
    """Treat-as-withdraw: the UPDATE's routes count as withdrawn."""


@dataclass(frozen=True, slots=True)
class Flaw:
    """Something that is wrong with an attribute and does not end the session."""

    handling: Handling
    error: BgpError
    """The error as RFC 4271 would report it.

    It is raised if treat-as-withdraw applies but the UPDATE announces no routes (RFC 7606 section
    5.2).
    """


@dataclass(frozen=True, slots=True)
class _Rule:
    flags: int
    lengths: tuple[int, ...] = ()
    """The attribute's allowed lengths; empty if it has no fixed length."""
    multiple: int = 0
    """If set, the attribute's length must be a positive multiple of this."""
    flawed: Handling = Handling.WITHDRAW
    is_internal: bool = False
    """The attribute is for iBGP only, and is discarded if an external peer sends it."""


_WELL_KNOWN: Final = TRANSITIVE
_BOTH: Final = OPTIONAL | TRANSITIVE

_RULES: Final[dict[int, _Rule]] = {
    _T.ORIGIN: _Rule(_WELL_KNOWN, (1,)),
    _T.AS_PATH: _Rule(_WELL_KNOWN),
    _T.NEXT_HOP: _Rule(_WELL_KNOWN, (4,)),
    _T.MULTI_EXIT_DISC: _Rule(OPTIONAL, (4,)),
    _T.LOCAL_PREF: _Rule(_WELL_KNOWN, (4,), is_internal=True),
    _T.ATOMIC_AGGREGATE: _Rule(_WELL_KNOWN, (0,), flawed=Handling.DISCARD),
    _T.AGGREGATOR: _Rule(_BOTH, (6, 8), flawed=Handling.DISCARD),
    _T.COMMUNITIES: _Rule(_BOTH, multiple=4),
    _T.ORIGINATOR_ID: _Rule(OPTIONAL, (4,), is_internal=True),
    _T.CLUSTER_LIST: _Rule(OPTIONAL, multiple=4, is_internal=True),
    _T.MP_REACH_NLRI: _Rule(OPTIONAL),
    _T.MP_UNREACH_NLRI: _Rule(OPTIONAL),
    _T.EXTENDED_COMMUNITIES: _Rule(_BOTH, multiple=8),
    _T.AS4_PATH: _Rule(_BOTH, flawed=Handling.DISCARD),
    _T.AS4_AGGREGATOR: _Rule(_BOTH, (8,), flawed=Handling.DISCARD),
    _T.IPV6_EXTENDED_COMMUNITIES: _Rule(_BOTH, multiple=20),
    _T.LARGE_COMMUNITIES: _Rule(_BOTH, multiple=12),
}
"""The valid flags and lengths of each path attribute, and how its errors are handled.

RFC 7606 section 7; RFC 6793 section 6 for AS4_*, RFC 8092 section 5 for large communities.
"""


@dataclass(slots=True)
class AttributeReader:
    """Decodes the path attributes of one UPDATE, and collects their values and errors."""

    terms: SessionTerms
    flaws: list[Flaw] = field(default_factory=list)
    reachable: Reachable | None = None
    unreachable: tuple[AddressFamily, list[Prefix]] | None = None
    seen: set[int] = field(default_factory=set)
    _values: dict[int, bytes] = field(default_factory=dict)
    _paths: dict[int, tuple[Segment, ...]] = field(default_factory=dict)

    def read(self, data: bytes, start: int, end: int) -> None:
        """Read the attributes in `data[start:end]`.

        Raises:
            BgpError: the error ends the session.
        """
        while start < end:
            size = 4 if data[start] & EXTENDED_LENGTH else 3
            value = start + size
            after = value + int.from_bytes(data[start + 2 : value], "big") if value <= end else end
            if value > end or after > end:  # RFC 7606 section 4
                self._note(UpdateError.MALFORMED_ATTRIBUTE_LIST, "an attribute leaves its field")
                return
            known = len(self.flaws)
            try:
                self._read_one(data[start], data[start + 1], data[value:after])
            except BgpError as error:
                error.data = data[start:after]
                raise
            for flaw in self.flaws[known:]:
                flaw.error.data = data[start:after]
            start = after

    def attributes(self) -> PathAttributes:
        """Return the decoded path attributes; a malformed or absent one has its default."""
        values = self._values
        path = self._paths.get(_T.AS_PATH, ())
        if _T.AS4_PATH in self._paths:
            path = merge_as4_path(path, self._paths[_T.AS4_PATH])
        next_hop: IPAddress | None = None
        if _T.NEXT_HOP in values:
            next_hop = IPv4Address(values[_T.NEXT_HOP])
        elif self.reachable is not None:
            next_hop = self.reachable.next_hop
        return PathAttributes(
            origin=Origin(values.get(_T.ORIGIN, b"\0")[0]),
            as_path=path,
            next_hop=next_hop,
            multi_exit_disc=_number(values.get(_T.MULTI_EXIT_DISC)),
            local_pref=_number(values.get(_T.LOCAL_PREF)),
            communities=frozenset(
                [Community(number) for number in _numbers(values.get(_T.COMMUNITIES))]
                + _large_communities(_numbers(values.get(_T.LARGE_COMMUNITIES)))
            ),
        )

    def require(self, *kinds: AttributeType) -> None:
        """Record an error for each missing mandatory path attribute (RFC 7606 section 3 d)."""
        for kind in kinds:
            if kind not in self.seen:
                detail = f"{kind.name} is missing"
                self._note(UpdateError.MISSING_WELL_KNOWN, detail, data=bytes((kind,)))

    def _read_one(self, flags: int, kind: int, value: bytes) -> None:
        rule = _RULES.get(kind)
        if kind in self.seen:
            if kind in (_T.MP_REACH_NLRI, _T.MP_UNREACH_NLRI):  # RFC 7606 section 3 g
                raise _error(UpdateError.MALFORMED_ATTRIBUTE_LIST, f"two attributes {kind}")
            detail = f"attribute {kind} again"
            self._note(UpdateError.MALFORMED_ATTRIBUTE_LIST, detail, Handling.DISCARD)
            return
        self.seen.add(kind)
        if rule is None:
            if not flags & OPTIONAL:
                raise _error(UpdateError.UNRECOGNIZED_WELL_KNOWN, f"attribute {kind}")
            return
        if (flags ^ rule.flags) & _BOTH:
            self._on_wrong_flags(flags, kind)
        elif rule.is_internal and not self.terms.is_internal:
            detail = f"attribute {kind} from another AS"
            self._note(UpdateError.OPTIONAL_ATTRIBUTE, detail, Handling.DISCARD)
        elif not _has_length(rule, len(value)):
            detail = f"attribute {kind} of {len(value)} bytes"
            self._note(UpdateError.ATTRIBUTE_LENGTH, detail, rule.flawed)
        else:
            self._keep(kind, value, rule)

    def _on_wrong_flags(self, flags: int, kind: int) -> None:
        detail = f"attribute {kind} with flags {flags:#x}"
        if kind in (_T.MP_REACH_NLRI, _T.MP_UNREACH_NLRI):  # RFC 7606 section 5.3
            raise _error(UpdateError.OPTIONAL_ATTRIBUTE, detail)
        self._note(UpdateError.ATTRIBUTE_FLAGS, detail)

    def _keep(self, kind: int, value: bytes, rule: _Rule) -> None:
        match kind:
            case _T.MP_REACH_NLRI:
                self.reachable = decode_reach(value)
            case _T.MP_UNREACH_NLRI:
                self.unreachable = decode_unreach(value)
            case _T.AS_PATH | _T.AS4_PATH:
                self._keep_path(kind, value, rule)
            case _T.ORIGIN if value[0] > max(Origin):
                self._note(UpdateError.INVALID_ORIGIN, f"ORIGIN {value[0]}")
            case _T.NEXT_HOP if not _is_host(value):
                self._note(UpdateError.INVALID_NEXT_HOP, f"NEXT_HOP {IPv4Address(value)}")
            case _T.AGGREGATOR if not self._is_aggregator(value):
                self._note(UpdateError.OPTIONAL_ATTRIBUTE, "AGGREGATOR", rule.flawed)
            case _:
                self._values[kind] = value

    def _keep_path(self, kind: int, value: bytes, rule: _Rule) -> None:
        is_real = kind == _T.AS4_PATH
        if is_real and self.terms.has_four_octet_as:  # RFC 6793 section 4.1
            detail = "AS4_PATH from a peer with AS numbers of 4 octets"
            self._note(UpdateError.OPTIONAL_ATTRIBUTE, detail, Handling.DISCARD)
            return
        size = 4 if is_real or self.terms.has_four_octet_as else 2
        try:
            self._paths[kind] = decode_as_path(value, size=size)
        except WireError as error:
            self._note(UpdateError.MALFORMED_AS_PATH, str(error), rule.flawed)

    def _is_aggregator(self, value: bytes) -> bool:
        """Return whether a value is a valid AGGREGATOR: a nonzero AS (RFC 7607) and an address."""
        size = 4 if self.terms.has_four_octet_as else 2
        return len(value) == size + 4 and any(value[:size])

    def _note(
        self,
        subcode: UpdateError,
        detail: str,
        handling: Handling = Handling.WITHDRAW,
        *,
        data: bytes = b"",
    ) -> None:
        self.flaws.append(Flaw(handling, _error(subcode, detail, data)))


def _has_length(rule: _Rule, length: int) -> bool:
    if rule.multiple:
        return length > 0 and length % rule.multiple == 0
    return not rule.lengths or length in rule.lengths


def _is_host(value: bytes) -> bool:
    """Return whether a next hop can be a host's address (RFC 4271 section 6.3)."""
    return 0 < value[0] < _FIRST_MULTICAST_OCTET and value[0] != _LOOPBACK_OCTET


def _number(value: bytes | None) -> int | None:
    return None if value is None else int.from_bytes(value, "big")


def _numbers(value: bytes | None) -> list[int]:
    """Split a value into numbers of 4 bytes."""
    data = value or b""
    return [int.from_bytes(data[at : at + 4], "big") for at in range(0, len(data), 4)]


def _large_communities(numbers: list[int]) -> list[Community]:
    triples = zip(numbers[::3], numbers[1::3], numbers[2::3], strict=True)
    return [Community(first, second, third, is_large=True) for first, second, third in triples]


def _error(subcode: UpdateError, detail: str, data: bytes = b"") -> BgpError:
    return BgpError(ErrorCode.UPDATE, subcode, detail, data=data)
