"""An event loop whose clock jumps to the next deadline instead of waiting for it."""

import asyncio
import selectors
import socket
from collections.abc import Coroutine
from ipaddress import ip_address
from typing import Any, override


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
    """Use only without I/O: what comes from outside would come too late."""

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
    async def sock_connect(self, sock, address):
        """Send nothing beyond loopback: the made-up nodes and Pods of tests are silent."""
        if sock.family != socket.AF_UNIX and not ip_address(address[0]).is_loopback:
            await self.create_future()
        await super().sock_connect(sock, address)


def run_virtual[T](main: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine; hours in it take no time."""
    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        return runner.run(main)
