"""Run one program: its task, its signals, its exit status."""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ferrolb.platform.telemetry import Logger, finish_output, get_logger

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine

LAST_WORDS: Final = Path("/dev/termination-log")
"""The file whose content Kubernetes puts into the Pod's status when the container ends."""

STOP_DEADLINE_S: Final = 1.8
"""Seconds from SIGTERM until the process ends by force. Users are promised 2 s."""


class StartupError(Exception):
    """The program cannot start; the text says why and what to do. Ends it with status 1."""


def run_program(
    main: Callable[[], Coroutine[object, object, None]],
    *,
    make_loop: Callable[[], asyncio.AbstractEventLoop] | None = None,
    lingers_s: float = 0.0,
) -> int:
    """Run `main` until it returns, fails, or a signal cancels it; return the exit status.

    SIGTERM and SIGINT cancel `main`, which has `STOP_DEADLINE_S` to tidy up; a second one ends the
    process at once with status 1. A failure is logged once and gives status 1.

    `make_loop` makes the event loop, if it is not to be asyncio's own. `lingers_s` extends the
    deadline for a program that goes on working after the signal.
    """
    with asyncio.Runner(loop_factory=make_loop) as runner:
        return runner.run(_supervise(main, STOP_DEADLINE_S + lingers_s))


async def _supervise(main: Callable[[], Coroutine[object, object, None]], deadline_s: float) -> int:
    log = get_logger()
    loop = asyncio.get_running_loop()
    task = loop.create_task(main())
    signals: list[signal.Signals] = []

    def stop(number: signal.Signals) -> None:
        signals.append(number)
        if len(signals) > 1:
            finish_output()
            os._exit(1)
        log.info("stopping", signal=number.name)
        loop.call_later(deadline_s, _end_by_force, log, deadline_s)
        task.cancel()

    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, stop, number)
    try:
        await task
    except asyncio.CancelledError:
        return 0 if signals else 1
    except StartupError as error:
        _say(error)
        return 1
    except Exception as error:  # noqa: BLE001 - the one place where a program's failure ends
        return _report(log, error)
    return 0


def _report(log: Logger, error: Exception) -> int:
    """Log why the program failed and return exit status 1; a `StartupError` has no traceback."""
    leaf: BaseException = error
    while isinstance(leaf, BaseExceptionGroup):
        leaf = leaf.exceptions[0]
    if isinstance(leaf, StartupError):
        _say(leaf)
    else:
        log.error("program failed", error=repr(leaf), exc_info=error)
    return 1


def _say(error: StartupError) -> None:
    sys.stderr.write(f"error: {error}\n")
    leave_last_words(str(error), LAST_WORDS)


def leave_last_words(text: str, path: Path) -> None:
    """Write why the program ends to the container's termination log, if that file exists."""
    with contextlib.suppress(OSError), path.open("r+", encoding="utf-8") as file:
        file.write(text)


def _end_by_force(log: Logger, deadline_s: float) -> None:
    log.error("not stopped in time, ending by force", deadline_s=deadline_s)
    finish_output()
    os._exit(1)
