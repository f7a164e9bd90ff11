"""Measures the missing samples, each column in a lab of its own; one that fails ends no other."""

import tempfile
import threading
import traceback
from collections import Counter
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

from bench.machine import BusyTime, machine
from bench.planned.builds import Build, make_build
from bench.planned.columns import COLUMNS
from bench.planned.events import EVENTS
from bench.planned.installing import installed
from bench.planned.notes import Kind, Note, now
from bench.planned.results import Results, Sample
from bench.planned.scene import Scene
from bench.planned.table import to_report
from bench.planned.targets import targets_of
from bench.planned.timeline import Timeline
from bench.planned.watching import Watchers
from bench.progress import Progress


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
    """Which samples are wanted."""

    columns: Sequence[str]
    events: Sequence[str]
    runs: int
    is_anew: bool
    """Otherwise the samples of the same code are kept, and count as runs."""
    labs: int
    """How many columns are measured at a time."""
    image: Path | None
    """FerroLB's; None builds it from the present code."""
    timelines: Path
    """The folder for them."""


def run(plan: Plan, results: Results) -> bool:
    """Complete the results; return whether all samples were taken."""
    stopping = threading.Event()

    def measure(column: str) -> bool:
        build = builds[COLUMNS[column].product]
        try:
            _measure_column(column, build, plan, results, stopping)
        except Exception:  # noqa: BLE001 - the other columns are worth their time
            if not stopping.is_set():
                Progress().tell(f"{column} failed:\n{traceback.format_exc()}")
            return False
        return True

    products = {COLUMNS[column].product for column in plan.columns}
    with (
        tempfile.TemporaryDirectory(prefix="ferrolb-bench-") as folder,
        ThreadPoolExecutor(plan.labs) as pool,
    ):
        builds = {one: make_build(one, Path(folder), image=plan.image) for one in products}
        try:
            outcomes = list(pool.map(measure, plan.columns))
        finally:
            stopping.set()
    return all(outcomes)


def _measure_column(
    column: str, build: Build, plan: Plan, results: Results, stopping: threading.Event
) -> None:
    def is_replaced(sample: Sample) -> bool:
        is_wanted = sample.column == column and sample.event in plan.events
        return is_wanted and (plan.is_anew or sample.source != build.source)

    results.drop(is_replaced)
    done = Counter(sample.event for sample in results.read() if sample.column == column)
    missing = [event for turn in range(plan.runs) for event in plan.events if done[event] <= turn]
    if not missing:
        return
    progress = Progress()
    path = plan.timelines / f"planned-{column}-{now():%Y%m%d-%H%M%S}.txt"
    progress.tell(f"{column}: installing {build.version}; the timeline will be in {path}")
    with _scene(column, build, path, stopping) as scene:
        for event in missing:
            progress.step(f"{column}, {event}")
            sample = _measure_event(scene, column=column, event=event, build=build)
            results.add(sample)
            progress.tell(to_report(sample))


@contextmanager
def _scene(column: str, build: Build, path: Path, stopping: threading.Event) -> Iterator[Scene]:
    with installed(column, build) as lab:
        timeline = Timeline(lab, path)
        with closing(Watchers(lab, column, timeline)) as watchers:
            try:
                yield Scene(lab, watchers, timeline, stopping)
            finally:
                timeline.write()


def _measure_event(scene: Scene, *, column: str, event: str, build: Build) -> Sample:
    scene.await_speakers()
    scene.spread_replicas()
    scene.await_calm()

    start, before = now(), BusyTime.now()
    scene.timeline.add(Note(Kind.BEGIN, event))
    EVENTS[event].act(scene)
    scene.await_replicas()
    scene.await_calm()
    scene.timeline.add(Note(Kind.END, event))
    notes, after = scene.timeline.since(start), BusyTime.now()
    scene.timeline.write()

    took_s = after.at - before.at
    lost = Counter(note.subject for note in notes if note.kind is Kind.LOST)
    return Sample(
        column=column,
        event=event,
        version=build.version,
        source=build.source,
        commit=build.commit,
        date=f"{start:%Y-%m-%d}",
        took_s=round(took_s),
        cores=int(machine()["cores"]),
        busy_cores=round((after.machine_s - before.machine_s) / took_s, 1),
        warnings=[f"{note.subject} {note.text}" for note in notes if note.kind is Kind.WARNING],
        lost={target.name: lost[target.name] for target in targets_of(COLUMNS[column])},
    )
