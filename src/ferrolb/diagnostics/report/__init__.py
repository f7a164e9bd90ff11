"""What a command answers: a verdict, its causes and what to do, as text or JSON.

Pure. Answers hold raw text; it is escaped here, once, when it is rendered.
"""

from __future__ import annotations

from ferrolb.diagnostics.report.rendering import MAX_LINES, merge_unknown, render_json, render_text
from ferrolb.diagnostics.report.text import (
    advice,
    command,
    commented_out,
    count_of,
    escape,
    name_some,
)
from ferrolb.diagnostics.report.values import AboutKind, Answer, Cause, Severity

__all__ = [
    "MAX_LINES",
    "AboutKind",
    "Answer",
    "Cause",
    "Severity",
    "advice",
    "command",
    "commented_out",
    "count_of",
    "escape",
    "merge_unknown",
    "name_some",
    "render_json",
    "render_text",
]
