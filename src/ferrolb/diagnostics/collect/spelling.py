"""Suggestions for a name that does not exist."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import most_similar
from ferrolb.diagnostics.report import name_some

if TYPE_CHECKING:
    from collections.abc import Iterable

_MAX_NAME_CHARS: Final = 253
"""No Kubernetes name is longer, and comparing takes quadratic time."""


def did_you_mean(written: str, candidates: Iterable[tuple[str, object]]) -> str:
    """Return " Did you mean …?" for the most similar name, or "" if none is similar.

    Each candidate is a name, and how it is shown; several may have the same name.
    """
    shown: dict[str, list[str]] = {}
    for name, label in candidates:
        shown.setdefault(name, []).append(str(label))
    if similar := most_similar(written[:_MAX_NAME_CHARS].lower(), shown):
        several = "one of " if len(shown[similar]) > 1 else ""
        return f" Did you mean {several}{name_some(sorted(shown[similar]))}?"
    return ""
