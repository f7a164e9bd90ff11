"""Shows on a terminal how far a command's slow step has come."""

from __future__ import annotations

import sys
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING

import click

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.collect import Progress


@contextmanager
def progress_bar(label: str) -> Iterator[Progress]:
    """Yield a receiver of progress. The bar appears with the first report, and ends when full."""
    with ExitStack() as shown:
        bar = None

        def show(done: int, total: int) -> None:
            nonlocal bar
            if not (total and sys.stderr.isatty()):
                return
            if bar is None:
                new = click.progressbar(
                    length=total,
                    label=label,
                    show_pos=True,
                    show_eta=False,
                    width=0,
                    file=sys.stderr,
                )
                bar = shown.enter_context(new)
            bar.length = total
            bar.update(done - bar.pos)
            if done == total:
                shown.close()
                bar = None

        yield show
