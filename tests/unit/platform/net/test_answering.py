import asyncio
import signal
import socket
import subprocess
import sys
import threading
import time
from contextlib import asynccontextmanager
from typing import override

import pytest

from ferrolb.platform.net import AnsweringLoop
from ferrolb.platform.net.answering import POLL_EVERY_S, STALL_S, FreezeDetector, answering_loop

DEADLINE_S = 5.0


class Echo:
    """Answers datagrams with themselves, and counts."""

    def __init__(self):
        self.sock, self.client = socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.sock.setblocking(False)
        self.client.settimeout(DEADLINE_S)
        self.answers = 0
        self.schedules = None

    def __call__(self):
        self.sock.send(self.sock.recv(64))
        self.answers += 1
        if self.schedules is not None:
            asyncio.get_running_loop().call_soon(self.schedules)
        return self.schedules is not None

    def ask(self, text=b"who has"):
        self.client.send(text)
        return self.client.recv(64) == text

    def close(self):
        self.sock.close()
        self.client.close()


@pytest.fixture
def echo():
    echo = Echo()
    yield echo
    echo.close()


@asynccontextmanager
async def asking(echo):
    """Ask without a pause, each question after the answer to the last."""
    stop = threading.Event()

    def ask():
        while not stop.is_set():
            assert echo.ask()

    thread = threading.Thread(target=ask)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        await asyncio.to_thread(thread.join)


def run(main):
    with asyncio.Runner(loop_factory=AnsweringLoop) as runner:
        return runner.run(asyncio.wait_for(main(), DEADLINE_S))


def test_questions_are_answered_without_a_round_of_the_loop(echo):
    rounds = 0

    class Loop(AnsweringLoop):
        @override
        def time(self):  # asked for in each round
            nonlocal rounds
            rounds += 1
            return super().time()

    async def main():
        answering_loop().answer(echo.sock, echo)
        before = rounds
        asked = await asyncio.to_thread(lambda: [echo.ask() for _ in range(100)])
        assert all(asked)
        assert 0 < rounds - before < 20

    with asyncio.Runner(loop_factory=Loop) as runner:
        runner.run(asyncio.wait_for(main(), DEADLINE_S))
    assert echo.answers == 100


@pytest.mark.parametrize(("is_stalled", "expected"), [(False, [0, 1, 2]), (True, [0, 0, 0])])
def test_questions_are_answered_between_the_tasks_of_one_turn(echo, is_stalled, expected):
    beat = FreezeDetector()

    async def work():
        echo.client.send(b"who has")
        time.sleep(2 * POLL_EVERY_S)  # noqa: ASYNC251 - it stands for computing
        beat.at -= 2 * STALL_S
        return echo.answers

    async def main():
        answering_loop().answer(echo.sock, echo)
        if is_stalled:
            answering_loop().keep(beat)
        return await asyncio.gather(work(), work(), work())

    assert run(main) == expected


def test_timers_and_other_sockets_have_their_turn_while_questions_come_thick(echo):
    async def main():
        loop = answering_loop()
        loop.answer(echo.sock, echo)
        async with asking(echo):
            late_s = []
            for _ in range(20):
                due = loop.time() + 0.01
                await asyncio.sleep(0.01)
                late_s.append(loop.time() - due)
            reader, writer = await asyncio.open_connection(sock=other)
            writer.write(b"x")
            assert await asyncio.to_thread(far.recv, 1) == b"x"
            await asyncio.to_thread(far.send, b"y")
            assert await reader.read(1) == b"y"
            writer.close()
        # the first is a matter of the loop, the last one of the machine
        assert min(late_s) < 0.01

    other, far = socket.socketpair()
    with far:
        run(main)
    assert echo.answers > 20


def test_what_an_answer_leaves_to_the_loop_is_done_at_once(echo):
    async def main():
        done = asyncio.Event()
        echo.schedules = done.set
        answering_loop().answer(echo.sock, echo)
        echo.client.send(b"who has")
        start = time.monotonic()
        await done.wait()
        # nothing else wakes the loop but the deadline
        assert time.monotonic() - start < DEADLINE_S / 2

    run(main)


def test_ignored_source_can_be_closed(echo):
    async def main():
        loop = answering_loop()
        loop.answer(echo.sock, echo)
        assert await asyncio.to_thread(echo.ask)
        loop.ignore(echo.sock)
        echo.client.send(b"who has")
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        assert echo.answers == 1
        loop.answer(echo.sock, echo)
        assert await asyncio.to_thread(echo.client.recv, 64) == b"who has"

    run(main)


def test_a_failure_is_told_and_the_next_question_answered(echo):
    told: list[Exception] = []

    def answer():
        if not told:
            raise ValueError("once")
        return echo()

    async def main():
        loop = answering_loop()
        loop.set_exception_handler(lambda _, context: told.append(context["exception"]))
        loop.answer(echo.sock, answer)
        assert await asyncio.to_thread(echo.ask)

    run(main)
    assert [str(error) for error in told] == ["once"]


def test_another_loop_is_refused():
    async def main():
        answering_loop()

    with pytest.raises(TypeError, match="AnsweringLoop"):
        asyncio.run(main())


def test_time_passes_as_in_any_loop():
    async def main():
        start = time.monotonic()
        await asyncio.sleep(0.02)
        return time.monotonic() - start

    assert run(main) >= 0.02


def test_a_loop_that_stood_still_says_so_and_one_that_waits_does_not():
    stalls = []

    async def work():
        beat = FreezeDetector()
        beat.on_stall = lambda: stalls.append(len(stalls))
        asyncio.get_running_loop().keep(beat)
        await asyncio.sleep(1.2 * STALL_S)
        assert stalls == []
        asyncio.get_running_loop().call_soon(time.sleep, 1.2 * STALL_S)
        await asyncio.sleep(0.01)
        assert stalls == [0]

    run(work)


RESPONDER = """
import asyncio, os, sys
from ferrolb.platform.net.answering import AnsweringLoop, FreezeDetector

def answer():
    os.read(0, 64)
    os.write(1, b"stale\\n" if beat.is_stall else b"fresh\\n")
    return False

beat, loop = FreezeDetector(), AnsweringLoop()
loop.keep(beat)
loop.answer(0, answer)
loop.run_forever()
"""


def test_what_came_while_the_process_was_stopped_in_its_wait_counts_as_stale():
    """The signal interrupts the wait, which then reports its time-out and not what has come."""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 0}
    with subprocess.Popen([sys.executable, "-c", RESPONDER], **pipes) as process:
        try:
            process.stdin.write(b"?")
            assert process.stdout.readline()
            time.sleep(0.02)
            process.send_signal(signal.SIGSTOP)
            time.sleep(2 * STALL_S)
            process.stdin.write(b"?")
            process.send_signal(signal.SIGCONT)
            assert process.stdout.readline() == b"stale\n"
        finally:
            process.kill()
