"""BGP communities: their syntax, and the aliases that Community objects define."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.errors import Issue
from ferrolb.decisions.config.names import explain_name
from ferrolb.decisions.config.reading import Reader, object_name
from ferrolb.model import Community, Json, quote

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

_LARGE_MARKER: Final = "large"
_LARGE_PARTS: Final = 4
_MAX_16: Final = 2**16 - 1
_MAX_32: Final = 2**32 - 1

_WELL_KNOWN: Final = {"no-export": "65535:65281", "no-advertise": "65535:65282"}
"""Names that routers accept and MetalLB does not (RFC 1997)."""


@dataclass(frozen=True, slots=True)
class BadCommunity:
    """Text that is no community, and why; `may_be_alias` when it looks like a name."""

    message: str
    may_be_alias: bool = False


@dataclass(frozen=True, slots=True)
class CommunityDraft:
    """The valid aliases of one Community object, not yet checked against other such objects."""

    aliases: tuple[tuple[str, Community], ...] = ()
    lines: tuple[int, ...] = field(default=(), compare=False)
    """For each alias its index in `spec.communities`."""
    name: str = field(default="", compare=False)


def parse_community(text: str) -> Community | BadCommunity:
    """Parse `A:B` (16 bits each) or `large:A:B:C` (32 bits each), all decimal."""
    parts = text.split(":")
    if len(parts) == 2:
        numbers = _numbers(parts, text, _MAX_16)
        if isinstance(numbers, BadCommunity):
            return numbers
        return Community((numbers[0] << 16) + numbers[1])
    if len(parts) != _LARGE_PARTS:
        return BadCommunity(f"invalid community format: {text}", may_be_alias=":" not in text)
    if parts[0] != _LARGE_MARKER:
        return BadCommunity(
            "invalid community value: invalid marker for large community, expected community to be "
            f"of format large:<uint32>:<uint32>:<uint32> but got {quote(text)} instead"
        )
    numbers = _numbers(parts[1:], text, _MAX_32)
    if isinstance(numbers, BadCommunity):
        return numbers
    return Community(numbers[0], numbers[1], numbers[2], is_large=True)


def resolve_community(text: str, aliases: Mapping[str, Community]) -> Community | BadCommunity:
    """Return the community with this alias, or else parse the text as a community."""
    return aliases[text] if text in aliases else parse_community(text)


def explain_community(text: str, aliases: Collection[str] | None = None) -> str:
    """Return advice on what to write instead of an invalid BGP community.

    `aliases` are the defined alias names, one of which may be suggested. Pass None for a field that
    accepts only numeric communities.
    """
    typed = re.sub(r"[\s\"'`]", "", text).lower()
    for meant in (typed, f"{_LARGE_MARKER}:{typed}", _WELL_KNOWN.get(typed.replace("_", "-"), "")):
        if isinstance(parse_community(meant), Community):
            return f"write {meant}"
    usual = f"write one community as A:B (each up to {_MAX_16}) or as large:A:B:C"
    if aliases is None or ":" in text:
        return usual
    return f"no Community object defines this name; {explain_name(text, aliases) or usual}"


def read_community(raw: Json) -> tuple[CommunityDraft, list[Issue]]:
    """Parse a Community object; return its valid aliases, and its errors.

    If an alias name is repeated, the first valid definition counts and the others are errors.
    """
    reader = Reader()
    spec = reader.mapping(reader.mapping(raw, "").get("spec"), "spec")
    aliases: dict[str, Community] = {}
    lines: list[int] = []
    for index, item in enumerate(reader.items(spec.get("communities"), "spec.communities")):
        path = f"spec.communities[{index}]"
        entry = reader.mapping(item, path)
        name = reader.text(entry.get("name"), f"{path}.name")
        written = reader.text(entry.get("value"), f"{path}.value")
        value = parse_community(written)
        if isinstance(value, BadCommunity):
            text = f"parsing community {quote(name)}: {value.message}"
            reader.report(f"{path}.value", text, cause=explain_community(written))
        elif name in aliases:
            reader.report(f"{path}.name", duplicate_alias(name))
        else:
            aliases[name] = value
            lines.append(index)
    draft = CommunityDraft(tuple(aliases.items()), tuple(lines), name=object_name(raw)[1])
    return draft, reader.issues


def duplicate_alias(name: str) -> str:
    """Return the message for an alias that is defined twice."""
    return f"duplicate definition of community {quote(name)}"


def _numbers(parts: list[str], text: str, limit: int) -> list[int] | BadCommunity:
    numbers: list[int] = []
    for part in parts:
        cause = ""
        digits = part.lstrip("0") or "0"
        if not (part.isascii() and part.isdigit()):
            cause = "invalid syntax"
        # int() raises on very long input, and the limit has ten digits
        elif len(digits) > len(str(_MAX_32)) or int(digits) > limit:
            cause = "value out of range"
        if cause:
            cause = f"strconv.ParseUint: parsing {quote(part)}: {cause}"
            return BadCommunity(
                f"invalid community value: invalid section {quote(part)} of community "
                f"{quote(text)}, err: {quote(cause)}"
            )
        numbers.append(int(digits))
    return numbers


class CommunityLedger:
    """Collects the accepted BGP community aliases, to detect names that are defined twice."""

    def __init__(self) -> None:
        self._names: dict[str, str] = {}  # the object that defines each alias

    def conflicts(self, draft: CommunityDraft) -> list[Issue]:
        """Return an error for each alias of a Community object that another one already defines."""
        return [
            Issue(
                f"spec.communities[{line}].name",
                duplicate_alias(name),
                conflicts_with=self._names[name],
            )
            for line, (name, _) in zip(draft.lines, draft.aliases, strict=True)
            if name in self._names
        ]

    def add(self, draft: CommunityDraft, place: int) -> None:
        """Record a Community object's alias names, so that later duplicates are detected."""
        del place
        self._names.update((name, draft.name) for name, _ in draft.aliases)

    def covers(self, draft: CommunityDraft) -> bool:
        """Return whether every alias name of this Community object has been recorded by `add`."""
        return all(name in self._names for name, _ in draft.aliases)
