"""The parts of an answer."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ferrolb.model import JsonObject


class Severity(StrEnum):
    """How bad an answer is; it determines the exit status."""

    OK = "ok"
    WARNING = "warning"
    ERROR = "error"
    UNKNOWN = "unknown"


class AboutKind(str):
    """A text such as "you may not list nodes" that keeps its parts, to be merged with others."""

    __slots__ = ("parts",)
    parts: tuple[str, str, str]

    @classmethod
    def of(cls, start: str, plural: str, end: str = "") -> AboutKind:
        """Return the clause `start + plural + end`."""
        clause = cls(start + plural + end)
        clause.parts = (start, plural, end)
        return clause


@dataclass(frozen=True, slots=True)
class Cause:
    """One line below the verdict: what it is about, and what was found."""

    subject: str
    text: str
    code: str = ""
    do: tuple[str, ...] = ()
    """The remedy for this cause alone, where an answer lists unrelated problems."""
    severity: Severity | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Answer:
    """The result of a command."""

    severity: Severity
    code: str
    """The identifier of the verdict; it is stable, so scripts can rely on it."""
    verdict: str
    """One sentence that names the cause."""
    causes: tuple[Cause, ...] = ()
    """The lines below the verdict, the most important first; text output may omit the last."""
    do: tuple[str, ...] = ()
    """The remedy: commands and comments that can be pasted into a shell together."""
    unknown: tuple[str, ...] = ()
    """What could not be read."""
    table: tuple[tuple[str, ...], ...] = ()
    """A heading and rows, for text only; never shortened."""
    footer: str = ""
    """A closing sentence, for text only."""
    details: JsonObject = field(default_factory=dict)
    """More keys for JSON and YAML."""

    def exit_status(self, fail_on: Severity = Severity.ERROR) -> int:
        """Return 0 if nothing is wrong, 1 if something is, and 2 if that is not known."""
        if self.severity is Severity.UNKNOWN:
            return 2
        return int(self.severity in {Severity.ERROR, fail_on})
