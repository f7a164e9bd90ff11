"""Failovers, measured for hours: `python -m bench.failover`. It resumes if restarted.

Each measurement is `ferrolb lab measure` in a lab of its own. What came out is kept beside this
file, for the page of all benchmarks, and after each one its section of that page is written.
"""

import json
import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from operator import itemgetter
from pathlib import Path
from typing import Any, Final

import click

from bench.figures import percentile
from bench.machine import machine
from bench.plot import Row, plot
from bench.programs import ROOT
from ferrolb.sandbox.lab import LabError, Measured, run_measurement

RESULTS: Final = Path(__file__).with_suffix(".json")
PAGE: Final = ROOT / "docs" / "long-runs.md"
PLOT: Final = "failover.svg"
_SECTION: Final = re.compile(r"(?<=<!-- failover -->\n).*?(?=<!-- end of failover -->)", re.DOTALL)

_COUNTED: Final = {
    "moves": "addresses moved",
    "answered_twice": "questions that two nodes answered",
    "thefts": "claims of what is not its own",
    "requests": "requests",
    "lost_requests": "lost",
    "late_requests": "late",
    "unread_requests": "dropped by the lab's Pods",
}

Parts = Sequence[Mapping[str, Any]]
"""What `ferrolb lab measure` has said, one lab after the other."""
Results = Mapping[str, Parts]


@dataclass(frozen=True, slots=True, kw_only=True)
class Run:
    """One circumstance; `times` labs of so many samples each: a witness remembers minutes."""

    name: str
    title: str
    what: Measured
    fault: str = ""
    nodes: int = 3
    samples: int
    times: int = 1
    is_busy: bool = False


_FAILURES: Final = {"kill": "speaker killed", "crash": "node dead"}
"""The kernel reports a killed speaker. A dead node loses its cable first, and reports nothing."""


def _failure(fault: str, nodes: int, times: int, *, is_busy: bool) -> Run:
    return Run(
        name=f"{fault}-{nodes}-{'busy' if is_busy else 'idle'}",
        title=f"{_FAILURES[fault]}, {nodes} nodes{', CPUs busy' if is_busy else ''}",
        what=Measured.FAILOVER,
        fault=fault,
        nodes=nodes,
        samples=20,
        times=times,
        is_busy=is_busy,
    )


def _steady(fault: str, title: str, samples: int, *, is_busy: bool = False) -> Run:
    name = f"steady-{fault}{'-busy' if is_busy else ''}"
    return Run(
        name=name,
        title=f"{title}{', CPUs busy' if is_busy else ''}",
        what=Measured.STEADINESS,
        fault=fault,
        samples=samples,
        is_busy=is_busy,
    )


RUNS: Final = (
    *(
        _failure(fault, nodes, times, is_busy=is_busy)
        for fault in _FAILURES
        for nodes, times in ((3, 5), (10, 1))
        for is_busy in (False, True)
    ),
    _steady("loss", "30 minutes with 20 % loss at each port", 1_800),
    _steady("bursts", "30 minutes with 5 % loss, ten frames in a row", 1_800),
    _steady("freeze", "500 freezes of the owner of up to 280 ms", 500),
    _steady("loss", "10 minutes with 20 % loss at each port", 600, is_busy=True),
    _steady("api-stop", "10 minutes without the API", 600, is_busy=True),
    Run(
        name="return-freeze",
        title="owner frozen for 1 s and woken",
        what=Measured.RETURN,
        fault="freeze",
        samples=50,
    ),
    Run(
        name="return-port",
        title="owner's cable back after 1 s",
        what=Measured.RETURN,
        fault="port-down",
        samples=50,
    ),
    Run(
        name="return-restart",
        title="restart of a speaker that announces nothing",
        what=Measured.RETURN,
        fault="restart",
        samples=50,
        times=2,
    ),
    *(
        Run(name=f"drain-{how}", title=title, what=Measured.DRAIN, fault=how, samples=20)
        for how, title in (
            ("stop", "SIGTERM for the owner's speaker"),
            ("maintenance", "the owner's Node marked for maintenance"),
            ("rollout", "rollout of all speakers"),
        )
    ),
)


@click.command(context_settings={"help_option_names": ["-h", "--help"]})
@click.option("--only", type=click.Choice([run.name for run in RUNS]), multiple=True)
@click.option("--quick", is_flag=True, help="One sample each: shows that it works, no more.")
@click.option("--anew", is_flag=True, help="Forget what was measured before.")
@click.option(
    "--results", type=click.Path(dir_okay=False, path_type=Path), default=RESULTS, show_default=True
)
@click.option(
    "--page", type=click.Path(dir_okay=False, path_type=Path), default=PAGE, show_default=True
)
def main(*, only: tuple[str, ...], quick: bool, anew: bool, results: Path, page: Path) -> None:
    """Measure what takes hours, and write it into the page; what is there already is kept."""
    if quick and results == RESULTS:
        raise click.UsageError("--quick needs a file of its own: --results")
    found = {} if anew else load(results)
    failures = 0
    for run in RUNS:
        parts = found.setdefault(run.name, [])
        while (not only or run.name in only) and len(parts) < (1 if quick else run.times):
            click.echo(f"{run.title}: part {len(parts) + 1} of {run.times}", err=True)
            try:
                report = _measure(run, samples=1 if quick else run.samples)
            except LabError as error:
                click.echo(f"left out: {error}", err=True)
                failures += 1
                break
            parts.append({**report, "machine": machine()})
            results.write_text(json.dumps(found, indent=1) + "\n", encoding="utf-8")
            write(found, page)
    sys.exit(failures > 0)


def _measure(run: Run, samples: int) -> Mapping[str, Any]:
    return run_measurement(
        run.what,
        nodes=run.nodes,
        samples=samples,
        fault=run.fault,
        speaker_arguments=("--failover-profile=fast",),
        is_busy=run.is_busy,
    )


def load(path: Path = RESULTS) -> dict[str, list[dict[str, Any]]]:
    """Return what has been measured so far."""
    return json.loads(path.read_text(encoding="utf-8")) if path.exists() else {}


def write(found: Results, page: Path) -> None:
    """Put the figures into their section of the page, and the plot beside it."""
    text = "\n".join(section(found)) + "\n"
    if page.exists():
        old = page.read_text(encoding="utf-8")
        page.write_text(_SECTION.sub(lambda _: text, old), encoding="utf-8")
    rows = [
        Row(run.title, series(found.get(run.name, ()))["frame, IPv4"])
        for run in RUNS
        if run.what is Measured.FAILOVER and found.get(run.name)
    ]
    if rows:
        page.with_name(PLOT).write_text(plot(rows), encoding="utf-8")


def section(found: Results) -> Iterator[str]:
    """Return the lines of the section."""
    measured = [(run, found[run.name]) for run in RUNS if found.get(run.name)]
    if not measured:
        yield "Not measured yet: `make bench-failover` takes three hours on a quiet machine."
        return
    yield from ("| milliseconds | | samples | p50 | p99 | max |", "|---|---|---|---|---|---|")
    for run, parts in measured:
        for name, times in series(parts).items():
            figures = " | ".join(f"{percentile(times, share):.0f}" for share in (0.5, 0.99, 1))
            yield f"| {run.title} | {name} | {len(times)} | {figures} |"
    if any(run.what is Measured.FAILOVER for run, _ in measured):
        yield from ("", f"![Failure to the first frame of the next owner]({PLOT})")
    yield from (
        "",
        f"| | {' | '.join(_COUNTED.values())} | invariants broken |",
        f"|---{'|---' * len(_COUNTED)}|---|",
    )
    for run, parts in measured:
        counts = [
            sum(map(itemgetter(name), parts)) if name in parts[0] else "" for name in _COUNTED
        ]
        breaches = sum(len(part["violations"]) for part in parts)
        yield f"| {run.title} | {' | '.join(map(str, counts))} | {breaches} |"


def series(parts: Parts) -> dict[str, list[float]]:
    """Return the times of all parts together."""
    found: dict[str, list[float]] = {}
    for part in parts:
        for name, times in part.get("series", {}).items():
            found.setdefault(name, []).extend(times)
    return {name: times for name, times in found.items() if times}


if __name__ == "__main__":
    main(prog_name="python -m bench.failover")
