"""An event loop for each simulated program, on the world's clock.

With its own loop, a program can be paused or killed between any two events.
"""

import asyncio
from collections import deque

LEAST_WAIT_S = 1e-5
"""An overdue timer takes so long, so that one which sets itself again lets the clock move."""


class ProcessLoop(asyncio.AbstractEventLoop):
    def __init__(self, process):
        self.process = process
        self._world = process.world
        self._node = process.node
        self._ready = deque()
        self._inputs, self._timers = [], []
        """What has arrived or expired during a pause."""

    def call(self, callback, *arguments):
        """Run a callback, and all that it makes ready, as soon as the process runs."""
        if self._node.process is not self.process:
            return
        if self._node.paused:
            self._inputs.append((callback, arguments))
        elif asyncio._get_running_loop():
            self._world.after(0.0, self.call, callback, *arguments)
        else:
            self.run(callback, *arguments)

    def run(self, callback, *arguments):
        """The same at once, even for a process that the node does not have yet."""
        if not self._world.platform.is_in_place:
            with self._world.platform:
                self.run(callback, *arguments)
            return
        asyncio._set_running_loop(self)
        try:
            callback(*arguments)
            while self._ready:
                _run(self._ready.popleft())
        finally:
            asyncio._set_running_loop(None)

    def resume(self):
        """Sockets are read before timers fire."""
        inputs, timers = self._inputs, self._timers
        self._inputs, self._timers = [], []
        for callback, arguments in inputs:
            self.call(callback, *arguments)
        for timer in timers:
            self._expire(timer)

    def start(self, coroutine):
        """Create a task whose exception ends the story."""
        task = self.create_task(coroutine)
        task.add_done_callback(lambda _: task.cancelled() or task.result())
        return task

    def _expire(self, timer):
        if timer.cancelled():
            return
        if self._node.paused:
            self._timers.append(timer)
        else:
            self.call(_run, timer)

    # What asyncio and `AnsweringLoop` offer

    def time(self):
        return self._world.now

    def call_soon(self, callback, *arguments, context=None):
        self._ready.append(handle := asyncio.Handle(callback, arguments, self, context))
        return handle

    call_soon_threadsafe = call_soon

    def call_at(self, when, callback, *arguments, context=None):
        timer = asyncio.TimerHandle(when, callback, arguments, self, context)
        self._world.at(max(when, self._world.now + LEAST_WAIT_S), self._expire, timer)
        return timer

    def call_later(self, delay, callback, *arguments, context=None):
        return self.call_at(self._world.now + delay, callback, *arguments, context=context)

    def create_future(self):
        return asyncio.Future(loop=self)

    def create_task(self, coro, **options):
        return asyncio.Task(coro, loop=self, **options)

    def answer(self, sock, callback):
        sock.on_readable = callback

    get_debug = bool

    def call_exception_handler(self, context):
        """Tasks may be left pending, since a story ends without stopping its programs."""
        if "exception" in context:
            raise context["exception"]

    def _timer_handle_cancelled(self, _handle):
        pass


def _run(handle):
    if not handle.cancelled():
        handle._run()
