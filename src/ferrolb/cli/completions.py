"""What the Tab key offers without asking the cluster."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable

    import click

_PLAIN: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9./:-]*")
"""Matches names that are safe to offer to the shell; a saved file may contain any text."""


def complete_code(context: click.Context, _option: click.Parameter, incomplete: str) -> list[str]:
    """Complete a code that the command's `--ignore` accepts."""
    from ferrolb.diagnostics.explain import CATALOGUE
    from ferrolb.diagnostics.plan import CODES

    if context.command.name == "plan":
        return matching(CODES, incomplete)
    codes = (entry.code for section in CATALOGUE.values() for entry in section.values())
    return matching(codes, incomplete)


def matching(names: Iterable[str], incomplete: str) -> list[str]:
    """Return the shell-safe names that begin with `incomplete`, sorted."""
    return sorted(
        {name for name in names if name.startswith(incomplete) and _PLAIN.fullmatch(name)}
    )
