"""Printing values in the formats that `-o` offers."""

from __future__ import annotations

import json
import os
import sys
from typing import TYPE_CHECKING, Final

import click

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.model import JsonObject

OUTPUT: Final = click.Choice(["text", "json", "yaml"])
"""The output formats that the option `-o` accepts."""


def print_object(value: JsonObject, output: str) -> None:
    """Print `value` as "json" or "yaml"."""
    if output == "json":
        click.echo(json.dumps(value, indent=2))
        return
    import yaml

    click.echo(yaml.safe_dump(value, sort_keys=False), nl=False)


def print_table(rows: Sequence[tuple[str, ...]]) -> None:
    """Print rows, the first of which is the heading, so that they fit the terminal."""
    from ferrolb.model import table_lines

    click.echo("\n".join(table_lines(rows, width=terminal_width())))


def terminal_width() -> int | None:
    """Return the terminal's width; None for a pipe or file, whose lines stay whole for scripts."""
    try:
        return os.get_terminal_size(sys.stdout.fileno()).columns or None
    except OSError:
        return None
