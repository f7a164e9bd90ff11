"""Translates Go's flag syntax for click (C-29): one dash or two, `=value` or a following value."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.model import read_boolean

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence


class GoFlagError(ValueError):
    """A boolean flag has a value that says neither yes nor no; the text names it."""


def normalise(
    arguments: Sequence[str], *, flags: Iterable[str], booleans: Iterable[str]
) -> list[str]:
    """Rewrite Go-style arguments as click expects them; what is not known is left as it is.

    `flags` are the names of all long options without dashes, `booleans` those without a value:
    `--x=false` drops the option, `--x=true` leaves it bare. Everything behind `--` is kept.

    Raises:
        GoFlagError: a boolean flag with a value that is no boolean.
    """
    known, bare = frozenset(flags), frozenset(booleans)
    result: list[str] = []
    for position, argument in enumerate(arguments):
        if argument == "--":
            return result + list(arguments[position:])
        name, equals, value = argument.lstrip("-").partition("=")
        if not argument.startswith("-") or name not in known:
            result.append(argument)
        elif name not in bare:
            result.append(f"--{name}{equals}{value}")
        elif not equals or (is_set := read_boolean(value)):
            result.append(f"--{name}")
        elif is_set is None:
            raise GoFlagError(f"invalid boolean value {value!r} for -{name}: use true or false")
    return result
