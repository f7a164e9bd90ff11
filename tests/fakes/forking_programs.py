"""`ferrolb` programs that start in a moment: forked from a process that has imported everything.

Each line of standard input is a JSON object: the arguments of `ferrolb`, the whole environment, the
file to print into, and whether it gets its own process group. The lines of standard output say what
becomes of the programs: `started PID`, `ended PID STATUS`.
"""

import gc
import json
import os
import runpy
import signal
import sys
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import ferrolb.cli.subjects
import ferrolb.controller
import ferrolb.sandbox.envtest
import ferrolb.speaker.program

if find_spec("cel_expr_python"):  # the newest Python may lack it
    import ferrolb.sandbox.devserver.server  # noqa: F401 - what is forked finds it loaded


def main() -> None:
    signal.signal(signal.SIGCHLD, _on_child)
    gc.freeze()
    for line in sys.stdin:
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGCHLD})  # `started` must come first
        child = os.fork()
        if not child:
            _become(json.loads(line))
            return  # ends as any interpreter does
        _say("started", child)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGCHLD})


def _become(program: dict[str, Any]) -> None:
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGCHLD})
    if program["own_group"]:
        os.setpgid(0, 0)
    flags = os.O_WRONLY | os.O_APPEND | os.O_CREAT
    for opened, wanted in (
        (os.open(os.devnull, os.O_RDONLY), (0,)),
        (os.open(Path(program["log"]), flags, 0o644), (1, 2)),
    ):
        for descriptor in wanted:
            os.dup2(opened, descriptor)
        os.close(opened)
    os.environ.clear()
    os.environ.update(program["env"])
    sys.argv = ["ferrolb", *program["arguments"]]
    runpy.run_module("ferrolb", run_name="__main__")


def _on_child(*_: object) -> None:
    while True:
        try:
            child, status = os.waitpid(-1, os.WNOHANG)
        except ChildProcessError:
            return
        if not child:
            return
        _say("ended", child, os.waitstatus_to_exitcode(status))


def _say(*words: object) -> None:
    # one write, so that a line of the handler does not mix with another
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


if __name__ == "__main__":
    main()
