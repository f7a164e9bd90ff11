"""Divides a remedy into the steps that the page shows, each with its own button.

In a terminal, a remedy is pasted whole. So advice is a shell comment there, and a command with a
side effect is commented out below a line that names it. On the page, the user chooses a command.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable

_PROGRAMS: Final = "kubectl|oc|helm|ferrolb|printf|sysctl -w|tcpdump|traceroute|journalctl|ip"

_COMMAND: Final = re.compile(rf"(?:{_PROGRAMS}) ")

_ADVISED_COMMAND: Final = re.compile(rf"(.*:) ((?:{_PROGRAMS}) .*)")
"""Advice that ends with a command, such as `add addresses to the pool: kubectl edit ...`."""


class Step(NamedTuple):
    """Advice or a side effect, and the commands that belong to it. Either may be empty."""

    note: str
    commands: list[str]


def steps_of(lines: Iterable[str]) -> list[Step]:
    """Return the steps of a remedy's lines, with no command commented out."""
    steps: list[Step] = []
    last = ""
    for line in lines:
        text = line.removeprefix("# ")
        is_commented = last in {"heading", "commented"} and _COMMAND.match(text)
        if text == line or is_commented:
            kind = "command" if text == line else "commented"
            if last not in {"heading", kind}:
                steps.append(Step("", []))
            steps[-1].commands.append(text)
        else:
            found = _ADVISED_COMMAND.fullmatch(text)
            note, commands = (found[1], [found[2]]) if found else (text, [])
            if last == "heading":  # a side effect must stay with its commands
                note = f"{steps.pop().note} {note}"
            kind = "heading" if not found and (last == "heading" or note.endswith(":")) else ""
            steps.append(Step(note, commands))
        last = kind
    return steps
