"""List or run the suites that CI leaves out: long_suites.py [due | SUITE...].

The suites are the last group of the Makefile. Their results go into `tests/results.tsv`.
`due` runs those that have waited longest, for about MINUTES.
"""

import os
import re
import sys
import time
from collections.abc import Iterable, Iterator
from functools import partial
from typing import Final, NamedTuple

from results import (
    GitError,
    current_tree,
    is_failing,
    is_rerun,
    latest_run,
    record,
    selecting_variable,
)
from run_parts import Part, run_parts, say
from version import ROOT

_USAGE_ERROR: Final = 2
_DEFAULT_MINUTES: Final = "60"
_SUITE: Final = re.compile(
    r"^test-(?P<name>[a-z0-9-]+):.*## \[(?P<minutes>\d+) min(?P<needs>[^]]*)\] (?P<text>.+)",
    re.MULTILINE,
)


class _Suite(NamedTuple):
    name: str
    part: Part
    minutes: int
    description: str


def _read_suites() -> dict[str, _Suite]:
    return {
        name: _Suite(
            name, Part(f"test-{name}", tuple(re.findall(r"\w+", needs))), int(minutes), text
        )
        for name, minutes, needs, text in sorted(_SUITE.findall((ROOT / "Makefile").read_text()))
    }


def failing_suites(*, apart_from: Iterable[Part]) -> list[str]:
    """Return the names of the suites whose latest result is FAILED."""
    ignored = {part.target for part in apart_from}
    targets = {name: suite.part.target for name, suite in _read_suites().items()}
    return [
        name for name, target in targets.items() if target not in ignored and is_failing(target)
    ]


def _list(suites: Iterable[_Suite]) -> None:
    for suite in suites:
        cost = ", ".join((f"{suite.minutes} min", *suite.part.needs))
        say(f"  {suite.name:18}{_latest_result(suite)}", f"{'':20}[{cost}] {suite.description}")


def _latest_result(suite: _Suite) -> str:
    run = latest_run(suite.part.target)
    if not run:
        return "never run"
    result = "passed only on a rerun" if is_rerun(run) else run.result
    day = run.finished.partition("T")[0]
    return f"{result} at {run.commit} on {day}, in {run.seconds} s"


def _urgency(suite: _Suite) -> tuple[str, int]:
    """Sort by the last run. Suites that have never run come first, the shortest first."""
    run = latest_run(suite.part.target)
    return (run.finished if run else ""), suite.minutes


def _due_parts(suites: Iterable[_Suite], minutes: int) -> Iterator[Part]:
    """Yield the suites that fit the time which is left when the previous one has ended.

    The most urgent one that this machine can run always fits, or a long suite would never run.
    """
    end = time.monotonic() + 60 * minutes
    has_begun = False
    for suite in sorted(suites, key=_urgency):
        if not has_begun or time.monotonic() + 60 * suite.minutes <= end:
            yield suite.part
            has_begun = has_begun or not suite.part.obstacles()


def _run(parts: Iterable[Part]) -> int:
    if variable := selecting_variable():
        say(f"note: the result is not recorded, because {variable} is set")
        return run_parts(parts)
    try:
        tree = current_tree()
    except (GitError, OSError) as error:
        say(f"note: the result is not recorded: {error}")
        return run_parts(parts)
    return run_parts(parts, partial(record, tree))


def main(names: list[str]) -> int:
    """Run, and return the exit status."""
    suites = _read_suites()
    # Drop options such as --ignore-errors. The command line's variables are in the environment too.
    os.environ.pop("MAKEFLAGS", None)
    if names == ["due"]:
        minutes = os.environ.pop("MINUTES", "") or _DEFAULT_MINUTES  # not each suite's duration
        if not minutes.isdecimal():
            sys.stderr.write(f"error: MINUTES must be a whole number, not {minutes!r}\n")
            return _USAGE_ERROR
        return _run(_due_parts(suites.values(), int(minutes)))
    unknown = [name for name in names if name not in suites]
    if names and not unknown:
        os.environ["FERROLB_TEST_STRICT"] = "1"
        return _run(suites[name].part for name in names)
    _list(suites.values())
    if unknown:
        sys.stderr.write(f"error: unknown SUITE: {' '.join(unknown)}\n")
    return _USAGE_ERROR if unknown else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
