"""Hosts of the guest, which are network namespaces, and their programs."""

import gc
import multiprocessing
import os
import subprocess
import sys
import time
import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from multiprocessing.process import BaseProcess
from pathlib import Path
from typing import Any, Final

import ferrolb.speaker.program  # noqa: F401 - imports are slow here, and what is forked has them
from ferrolb.cli import main

LOGS: Final = Path("/run/logs")
"""A folder of the machine outside."""

DEADLINE_S: Final = 120.0


@contextmanager
def inside(host: str) -> Iterator[None]:
    """Let sockets and processes that are made in this block belong to a host."""
    with Path("/proc/self/ns/net").open("rb") as home, Path("/run/netns", host).open("rb") as there:
        os.setns(there)
        try:
            yield
        finally:
            os.setns(home)


def run(host: str, *argv: str, stdin: str = "") -> str:
    with inside(host):
        done = subprocess.run(argv, input=stdin, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{host}: {argv} {stdin}: {done.stderr}"
    return done.stdout


def ip(host: str, *commands: str) -> str:
    return run(host, "ip", "-batch", "-", stdin="\n".join(commands))


def sysctl(host: str, settings: dict[str, int]) -> None:
    with inside(host):
        for name, value in settings.items():
            Path("/proc/sys/net", name).write_text(str(value))


def fork(host: str, log: str, function: Callable[..., object], *arguments: str) -> BaseProcess:
    """Call a function in a new process on a host."""

    def call() -> None:
        warnings.resetwarnings()
        with (LOGS / f"{log}.log").open("a", buffering=1) as sink:
            sys.stdout = sys.stderr = sink
            os.dup2(sink.fileno(), 1)
            os.dup2(sink.fileno(), 2)
            function(*arguments)

    gc.freeze()
    process = multiprocessing.get_context("fork").Process(target=call, daemon=True)
    with inside(host):
        process.start()
    return process


def become_ferrolb(*arguments: str) -> None:
    sys.argv = ["ferrolb", *arguments]
    main()


def become(*argv: str) -> None:
    os.execvp(argv[0], argv)  # noqa: S606 - no shell is wanted


def wait_for(what: str, look: Callable[[], Any], wanted: object) -> None:
    """Wait until `look` returns what is wanted."""
    end = time.monotonic() + DEADLINE_S
    while (seen := look()) != wanted:
        assert time.monotonic() < end, f"{what}: {seen} instead of {wanted}"
        time.sleep(0.3)
