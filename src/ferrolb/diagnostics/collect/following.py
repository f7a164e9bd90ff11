"""Recomputes a command's answer whenever the objects that it reads have changed."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.collect.live import LiveSource
from ferrolb.diagnostics.collect.reading import SnapshotReader
from ferrolb.diagnostics.collect.source import CollectError
from ferrolb.diagnostics.report import Answer, Severity
from ferrolb.platform.kube import half_to_full
from ferrolb.platform.reconcile import Backoff

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Awaitable, Callable

    from ferrolb.platform.kube import ApiClient


_SETTLE_S: Final = 1.0
"""The wait between a watch event and recomputing a command's output.

One `kubectl apply` causes several events, and controller and speakers must react.
"""

_AGE_S: Final = 10.0
"""How often a command's output is recomputed without a watch event, as Leases and events age."""

_RETRY: Final = Backoff(base_s=0.5, cap_s=15.0)
"""The backoff between attempts while lists or watches fail."""


async def follow_answers[T](
    client: ApiClient, question: Callable[[SnapshotReader], Awaitable[T]], *, lb_namespace: str = ""
) -> AsyncGenerator[T | Answer]:
    """Rerun a command's `question` after each change in the cluster, and yield its answer.

    While the cluster cannot be read, the answer is "not known".

    Raises:
        CollectError: the first answer failed, or waiting cannot help.
    """
    source = LiveSource(client)
    clock = asyncio.get_running_loop().time
    has_answered = False
    outage = None
    failures = 0
    lost = 0
    try:
        while True:
            source.changed.clear()
            began = clock()
            try:
                answer: T | Answer = await question(
                    SnapshotReader(source, lb_namespace=lb_namespace)
                )
                await source.drop_unused()
                has_answered = True
                outage = None
            except CollectError as error:
                # a starting API server refuses requests until it has read the roles
                if not has_answered or error.code in {"notWatchable", "unauthorized"}:
                    raise
                answer = outage = outage or _unknown_answer(error)
            took_s = clock() - began
            yield answer
            if outage or failures:  # a starting API server may have refused some lists
                await source.forget_unwatched()
            if outage is None:
                await _wait_for_change(source, took_s)
            failures = failures + 1 if outage or source.lost_watches > lost else 0
            lost = source.lost_watches
            if failures:
                await asyncio.sleep(_RETRY.delay_s(failures, half_to_full))
    finally:
        await source.close()


async def _wait_for_change(source: LiveSource, took_s: float) -> None:
    """Wait until watched objects have changed and settled, or the command's output is too old.

    The pauses grow with the work, so that a large cluster does not keep a core busy.
    """
    with suppress(TimeoutError):
        async with asyncio.timeout(_AGE_S * max(took_s, 1)):
            await source.changed.wait()
    await asyncio.sleep(max(_SETTLE_S, took_s))


def _unknown_answer(error: CollectError) -> Answer:
    since = f"everything, since {datetime.now(UTC):%H:%M:%S} UTC"
    return Answer(severity=Severity.UNKNOWN, code=error.code, verdict=str(error), unknown=(since,))
