"""`ferrolb status --watch`: prints an answer again whenever it changes."""

from __future__ import annotations

import asyncio
import json
import sys
from contextlib import aclosing, suppress
from datetime import UTC, datetime
from typing import TYPE_CHECKING, NoReturn

import click

from ferrolb.cli.asking import Asking, for_same_cluster, print_answer
from ferrolb.diagnostics.collect import CollectError, follow_answers
from ferrolb.diagnostics.report import Answer, Severity, render_json, render_text
from ferrolb.platform.runtime import on_stop_signal

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ferrolb.diagnostics.collect import SnapshotReader


def keep_responding(
    asking: Asking, question: Callable[[SnapshotReader], Awaitable[Answer]], *, fail_on: str
) -> NoReturn:
    """Print each changed answer until a signal arrives, and exit with the last one's status."""
    display = _Display(asking)
    with suppress(asyncio.CancelledError):
        asyncio.run(display.follow(question))
    sys.exit(2 if display.answer is None else display.answer.exit_status(Severity(fail_on)))


class _Display:
    """Prints each changed result of `ferrolb status --watch` below the earlier ones."""

    def __init__(self, asking: Asking) -> None:
        self._asking = asking
        self._shown: object = None
        self.answer: Answer | None = None

    async def follow(self, question: Callable[[SnapshotReader], Awaitable[Answer]]) -> None:
        if task := asyncio.current_task():
            on_stop_signal(task.cancel)
        try:
            async with (
                self._asking.connect() as client,
                aclosing(
                    follow_answers(client, question, lb_namespace=self._asking.lb_namespace)
                ) as answers,
            ):
                async for answer in answers:
                    self._show(answer)
        except CollectError as error:
            self._show(Answer(severity=Severity.UNKNOWN, code=error.code, verdict=str(error)))

    def _show(self, answer: Answer) -> None:
        self.answer = answer
        output = self._asking.output
        shown = (
            answer if output in {"json", "yaml"} else render_text(answer, is_wide=output == "wide")
        )
        if shown == self._shown:
            return
        self._shown = shown
        if output == "json":
            click.echo(json.dumps(render_json(for_same_cluster(self._asking, answer))))
        else:
            click.echo(f"--- # {datetime.now(UTC):%H:%M:%S} UTC")
            print_answer(self._asking, answer)
