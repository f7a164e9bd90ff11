"""Programs as a lab starts them, where they need no network."""

import asyncio
import os
import signal
import sys
from pathlib import Path

import pytest
from tests.support.cluster import wait_until

from ferrolb.sandbox.lab.errors import LabError
from ferrolb.sandbox.lab.supervising.programs import Program

PARENT = """
import signal, subprocess, sys
with subprocess.Popen(["sleep", "60"], start_new_session=True) as child:
    print(child.pid, flush=True)
    signal.signal(signal.SIGTERM, lambda *_: child.kill())
"""


async def a_family(folder: Path) -> tuple[Program, int]:
    """Start a program with a child in a session of its own; return it and the child's pid."""
    log = folder / "log"
    program = Program("family", [sys.executable, "-c", PARENT], log)
    await program.start()
    wait_until("there is a child", lambda: log.read_text().endswith("\n"))
    return program, int(log.read_text())


def wait_stopped(pid: int, *, is_stopped: bool) -> None:
    """Wait until the kernel has stopped a process, or lets it go on."""
    wait_until(f"{is_stopped=}", lambda: (state_of(pid) == "T") == is_stopped)


def state_of(pid: int) -> str:
    return Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rpartition(")")[2].split()[0]


def test_freezing_stops_the_children_too_until_thawed(tmp_path):
    async def scenario():
        program, child = await a_family(tmp_path)
        try:
            program.freeze()
            for pid in (program.status().pid, child):
                wait_stopped(pid, is_stopped=True)
            assert program.state == "frozen"
            program.thaw()
            for pid in (program.status().pid, child):
                wait_stopped(pid, is_stopped=False)
            assert program.state == "running"
        finally:
            await program.stop()
        assert program.status().exit_status == 0

    asyncio.run(scenario())


def test_children_of_a_frozen_program_that_is_killed_go_on(tmp_path):
    """One of them may be there to clean up behind it."""

    async def scenario():
        program, child = await a_family(tmp_path)
        try:
            program.freeze()
            wait_stopped(child, is_stopped=True)
            await program.kill()
            assert program.status().exit_status == -signal.SIGKILL
            wait_stopped(child, is_stopped=False)
        finally:
            os.kill(child, signal.SIGKILL)

    asyncio.run(scenario())


@pytest.mark.parametrize(
    ("ending", "text"), [("sleep 60", "was not ready within 1 s"), ("false", "did not start")]
)
def test_who_waits_for_a_program_in_vain_is_told_its_last_words(tmp_path, ending, text):
    async def is_ready():
        return False

    async def scenario():
        program = Program("web", ["sh", "-c", f"echo no such interface; exec {ending}"], log)
        await program.start()
        try:
            wait_until("it has said it", lambda: log.read_text().endswith("\n"))
            await program.reaches(is_ready, lacking="was not ready", within_s=1.0, every_s=0.05)
        finally:
            await program.stop()

    log = tmp_path / "log"
    with pytest.raises(LabError, match=f"web {text}:\nno such interface"):
        asyncio.run(scenario())
