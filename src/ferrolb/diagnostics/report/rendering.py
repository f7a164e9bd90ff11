"""Formats a diagnostic command's result as lines for a terminal, or as one JSON document."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.report.text import escape
from ferrolb.diagnostics.report.values import AboutKind
from ferrolb.model import hanging_lines, table_lines

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.diagnostics.report.values import Answer, Cause
    from ferrolb.model import JsonObject

MAX_LINES: Final = 10
"""The lines that a command fills unless its output is wide. Only findings make it print more."""

_MAX_LINE_CHARS: Final = 400
"""The length at which a line is cut, as messages can be very long. Commands are never cut."""

_MAX_PADDING: Final = 28
"""The most padding for the labels of detail lines, so that a long one does not shift them all."""


def render_text(answer: Answer, *, is_wide: bool = False, width: int | None = None) -> list[str]:
    """Format a result as escaped lines; unless `is_wide`, omit details that do not fit.

    The table and the causes are then wrapped to `width`. Commands stay whole, to be copied.
    """
    limit = None if is_wide else _MAX_LINE_CHARS
    unknown = [_line(merge_unknown(answer.unknown), limit)] if answer.unknown else []
    end = []
    if answer.footer:
        end.append(_line(answer.footer, limit))
    if answer.do:
        end += ["Do:", *(f"  {escape(line)}" for line in answer.do)]
    room = MAX_LINES - 1 - len(unknown) - len(end)
    causes = answer.causes if is_wide else _causes_that_fit(answer.causes, room)
    padding = min(max((len(escape(cause.subject)) for cause in causes), default=0), _MAX_PADDING)
    lines = [_line(answer.verdict, limit), *_table(answer.table, width)]
    for cause in causes:
        subject = f"{escape(cause.subject):{padding}}   " if cause.subject else ""
        code = f" [{cause.code}]" if is_wide and cause.code else ""
        line = _line(f"  {subject}{cause.text}{code}", limit)
        start = 2 + len(subject)
        lines += hanging_lines(line[:start], line[start:], width=width)
        lines += [f"  {'':{padding}}   {escape(line)}" for line in cause.do]
    if hidden := len(answer.causes) - len(causes):
        has_detail = not all(cause.is_always_shown for cause in causes)
        omitted = f"and {hidden} more" if has_detail else "details are left out"
        lines.append(f"  {omitted}: -o wide shows all")
    for text in unknown:
        lines += hanging_lines("  not known: ", text, width=width)
    return lines + end


def render_json(answer: Answer) -> JsonObject:
    """Return a command's whole result as a JSON object; escaping is left to the encoder."""
    return {
        "verdict": answer.verdict,
        "code": str(answer.code),
        "severity": answer.severity.value,
        "causes": [_cause_json(cause) for cause in answer.causes],
        "do": [*answer.do, *(line for cause in answer.causes for line in cause.do)],
        "unknown": list(map(str, answer.unknown)),
        **answer.details,
    }


def _cause_json(cause: Cause) -> JsonObject:
    found: JsonObject = {"subject": cause.subject, "code": str(cause.code), "text": cause.text}
    if cause.severity is not None:
        found["severity"] = cause.severity.value
    if cause.do:
        found["do"] = list(cause.do)
    return found


def merge_unknown(unknown: Sequence[str]) -> str:
    """Join the notes on what a command could not read into one line.

    Notes that differ only in the resource are merged, as in "you may not list nodes, pods".
    """
    kinds: dict[tuple[str, str], list[str]] = {}
    for text in unknown:
        start, kind, end = text.parts if isinstance(text, AboutKind) else (text, "", "")
        kinds.setdefault((start, end), []).append(kind)
    return "; ".join(
        start + ", ".join(dict.fromkeys(plurals)) + end for (start, end), plurals in kinds.items()
    )


def _causes_that_fit(causes: Sequence[Cause], room: int) -> Sequence[Cause]:
    """Return all findings, and the first details that fit beside them in `room` lines.

    One line is left to count the omitted ones.
    """
    details = [index for index, cause in enumerate(causes) if not cause.is_always_shown]
    excess = sum(1 + len(cause.do) for cause in causes) - room
    omitted: set[int] = set()
    while details and excess + bool(omitted) > 0:
        excess -= 1 + len(causes[details[-1]].do)
        omitted.add(details.pop())
    return [cause for index, cause in enumerate(causes) if index not in omitted]


def _table(rows: Sequence[Sequence[str]], width: int | None) -> list[str]:
    cells = [[_line(cell, _MAX_LINE_CHARS) for cell in row] for row in rows]
    return table_lines(cells, width=width, indent="  ", gap="   ")


def _line(text: str, limit: int | None) -> str:
    text = escape(text)
    return text if limit is None or len(text) <= limit else f"{text[:limit]}..."
