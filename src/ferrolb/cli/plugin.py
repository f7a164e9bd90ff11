"""`kubectl ferrolb`: kubectl finds a plugin and its completion as programs on the PATH."""

from __future__ import annotations

import sys
from typing import Final

import click
from click.shell_completion import ShellComplete

from ferrolb.cli.root import root

_NAME: Final = "kubectl ferrolb"

_FILES: Final = ":0"
_NO_SPACE: Final = ":6"
_NO_FILES: Final = ":4"
"""The last line of a kubectl completion: Cobra's directive not to offer file names."""


def main() -> None:
    """Run `kubectl-ferrolb`."""
    root(prog_name=_NAME)


def complete() -> None:
    """Run `kubectl_complete-ferrolb`, whose last argument is the incomplete word."""
    *words, incomplete = sys.argv[1:] or [""]
    items = ShellComplete(root, {}, _NAME, "").get_completions(words, incomplete)
    values = [item.value for item in items if item.type == "plain"]
    if len(values) < len(items):
        directive = _FILES
    else:
        directive = _NO_SPACE if any(value.endswith("/") for value in values) else _NO_FILES
    click.echo("\n".join([*values, directive]))
