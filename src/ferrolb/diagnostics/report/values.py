"""The types for a diagnostic command's result: verdict, severity, causes and remedy."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.model import JsonObject


class Severity(StrEnum):
    """How bad a finding or a command's result is; it determines the exit status."""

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
        """Build a message such as "you may not list nodes" around a resource's plural name."""
        clause = cls(start + plural + end)
        clause.parts = (start, plural, end)
        return clause


@dataclass(frozen=True, slots=True)
class Cause:
    """A detail line below a command's verdict: what it is about, and what was found."""

    subject: str
    text: str
    code: str = ""
    do: tuple[str, ...] = ()
    """The remedy for this cause alone, where an answer lists unrelated problems."""
    severity: Severity | None = None
    is_finding: bool = False
    """Whether it tells of a fault or is a remark, as every cause with a `severity` does."""

    @property
    def is_always_shown(self) -> bool:
        """Whether the text output has it even if that takes more than `MAX_LINES`."""
        return self.is_finding or self.severity is not None


@dataclass(frozen=True, slots=True, kw_only=True)
class Answer:
    """The result of a diagnostic command: a one-sentence verdict, its causes, and a remedy."""

    severity: Severity
    code: str
    """The identifier of the verdict; it is stable, so scripts can rely on it."""
    verdict: str
    """The first line of a command's output: what is wrong and why, or that all works."""
    causes: tuple[Cause, ...] = ()
    """The lines below the verdict, the most important first; text output may omit the last."""
    do: Sequence[str] = ()
    """The remedy: commands and comments that can be pasted into a shell together."""
    unknown: tuple[str, ...] = ()
    """Notes on what the command could not read or check, such as forbidden kinds."""
    table: tuple[tuple[str, ...], ...] = ()
    """The heading and rows of a table in the text output, not in JSON; never shortened."""
    footer: str = ""
    """A sentence printed at the end of the command's text output, and not in JSON."""
    details: JsonObject = field(default_factory=dict)
    """Additional, command-specific keys for the JSON and YAML output."""
    shown_as: Severity | None = None
    """The colour and sign, if not those of `severity`: a doubt exits with 0, but is not green."""

    @property
    def tone(self) -> Severity:
        """The severity whose colour and sign the verdict is shown with."""
        return self.shown_as or self.severity

    def exit_status(self, fail_on: Severity = Severity.ERROR) -> int:
        """Return 0 if nothing is wrong, 1 if something is, and 2 if that is not known."""
        if self.severity is Severity.UNKNOWN:
            return 2
        return int(self.severity in {Severity.ERROR, fail_on})
