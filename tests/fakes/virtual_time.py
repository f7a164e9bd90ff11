"""An event loop whose clock jumps to the next deadline instead of waiting for it."""

import asyncio
import selectors
from collections.abc import Coroutine
from typing import Any, override

from tests.fakes.host_guard import host_off_limits


class _Selector(selectors.SelectSelector):
    def __init__(self) -> None:
        super().__init__()
        self.now = 1000.0

    @override
    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        if timeout is None:
            raise RuntimeError("nothing is scheduled: this would wait for ever")
        self.now += max(0.0, timeout)
        return super().select(0)


class VirtualLoop(asyncio.SelectorEventLoop):
    """It refuses sockets and processes: what comes from outside would come too late."""

    def __init__(self) -> None:
        self._virtual = _Selector()
        super().__init__(self._virtual)

    @override
    def time(self) -> float:
        return self._virtual.now

    @override
    def call_at(self, when, callback, *args, context=None):
        """Let each wait take time: asyncio ends one below 1 ns before the clock has moved."""
        if when > self.time():
            when = max(when, self.time() + 1e-8)
        return super().call_at(when, callback, *args, context=context)

    @override
    def run_forever(self):
        with host_off_limits():
            super().run_forever()

    @override
    def run_in_executor(self, executor, func, *args):
        """Use no thread, which would escape both the clock and the guard."""

        async def call():
            return func(*args)

        return self.create_task(call())


def run_virtual[T](main: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine; hours in it take no time."""
    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        return runner.run(main)
