"""Counts the work of FerroLB's own code. Unlike a time, the count is the same on any machine."""

import asyncio
import sys
from collections import Counter, defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

import ferrolb
from ferrolb.speaker.layer2.services import ServiceAnnouncer

_ROOT = str(Path(ferrolb.__file__).parent)

SLOW_PASS_S = 0.05
"""A millisecond of CPU, with a quota of 20m."""


@dataclass
class Work:
    lines: int = 0
    """Lines that were run; each round of a loop counts."""
    calls: Counter[str] = field(default_factory=Counter)
    """By qualified name. A coroutine counts each time that it goes on."""


@contextmanager
def counting() -> Iterator[Work]:
    work = Work()

    def on_line(_frame, event, _argument):
        work.lines += event == "line"
        return on_line

    def on_call(frame, _event, _argument):
        if not frame.f_code.co_filename.startswith(_ROOT):
            return None
        work.calls[frame.f_code.co_qualname] += 1
        return on_line

    before = sys.gettrace()
    sys.settrace(on_call)
    try:
        yield work
    finally:
        sys.settrace(before)


def slow_down_passes(monkeypatch):
    """From now on, each pass takes `SLOW_PASS_S`. A speaker's passes share one CPU."""
    cpus = defaultdict(asyncio.Lock)

    async def reconcile_slowly(announcer, key, reconcile=ServiceAnnouncer.reconcile):
        async with cpus[announcer]:
            await asyncio.sleep(SLOW_PASS_S)
        return await reconcile(announcer, key)

    monkeypatch.setattr(ServiceAnnouncer, "reconcile", reconcile_slowly)
