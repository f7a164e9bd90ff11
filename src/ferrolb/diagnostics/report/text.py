"""Text from a cluster, made safe for a terminal and for a shell."""

from __future__ import annotations

import re
import shlex
from typing import TYPE_CHECKING, Final

from ferrolb.model import join_some

if TYPE_CHECKING:
    from collections.abc import Iterable

_NAMES_SHOWN: Final = 3
"""How many names a message lists before it ends with "and N more"."""

_SHELL_SYNTAX: Final = re.compile(r"""[`$;&|<>(){}'"\\!]""")


def escape(text: str) -> str:
    r"""Return the text with control and direction-changing characters written like `\x1b`."""
    if text.isprintable():
        return text
    return "".join(char if char.isprintable() else ascii(char)[1:-1] for char in text)


def command(*words: object) -> str:
    """Return one line that makes a shell run exactly these words."""
    return " ".join(_quote(str(word)) for word in words)


def advice(text: str) -> str:
    """Return the text as a shell comment, with shell metacharacters removed.

    Interactive zsh does not treat `#` as a comment by default, and would interpret them if pasted.
    """
    return "# " + _SHELL_SYNTAX.sub("", escape(text).replace(";", ","))


def commented_out(side_effect: str, *commands: str) -> tuple[str, ...]:
    """Return a comment that names a drawback, then the commands, commented out."""
    lines = (line if line.startswith("#") else f"# {line}" for line in commands)
    return (advice(f"{side_effect}:"), *lines) if commands else ()


def name_some(names: Iterable[object]) -> str:
    """Return the first names and a count of the rest, such as `a, b, c and 2 more`."""
    return join_some([*names], _NAMES_SHOWN)


def count_of(number: int, noun: str) -> str:
    """Return a number with its noun in singular or plural, such as `1 node` or `2 nodes`."""
    plural = "es" if noun.endswith("s") else "s"
    return f"{number} {noun}{'' if number == 1 else plural}"


def _quote(word: str) -> str:
    if word.isprintable():
        return shlex.quote(word)
    # POSIX.1-2024 section 2.2.4, dollar-single-quotes
    data = word.encode(errors="replace")
    parts = (chr(byte) if bytes([byte]).isalnum() else f"\\{byte:03o}" for byte in data)
    return f"$'{''.join(parts)}'"
