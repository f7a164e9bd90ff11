"""Measures columns, each in a lab of its own; one that fails does not end the run."""

import os
import tempfile
import traceback
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

from bench.machine import machine
from bench.planned.builds import Build, make_build
from bench.planned.columns import COLUMNS
from bench.planned.counting import count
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
    image: Path | None
    """FerroLB's; None builds it from the present code."""
    timelines: Path
    """The folder for them."""


def run(plan: Plan, results: Results) -> bool:
    """Measure and save the samples; return whether all were taken."""
    is_complete = True
    products = {COLUMNS[column].product for column in plan.columns}
    with tempfile.TemporaryDirectory(prefix="ferrolb-bench-") as folder:
        builds = {one: make_build(one, Path(folder), image=plan.image) for one in products}
        for column in plan.columns:
            try:
                _measure_column(column, builds[COLUMNS[column].product], plan, results)
            except Exception:  # noqa: BLE001 - the other columns are worth their time
                Progress().tell(f"{column} failed:\n{traceback.format_exc()}")
                is_complete = False
    return is_complete


def _measure_column(column: str, build: Build, plan: Plan, results: Results) -> None:
    progress = Progress()
    path = plan.timelines / f"planned-{column}-{now():%Y%m%d-%H%M%S}.txt"
    progress.tell(f"{column}: installing {build.version}; the timeline will be in {path}")
    samples = []
    with _scene(column, build, path) as scene:
        for event in plan.runs * list(plan.events):
            progress.step(f"{column}, {event}")
            sample = _measure_event(scene, column=column, event=event, version=build.version)
            samples.append(sample)
            results.put(samples)
            scene.timeline.write()
            progress.tell(to_report(sample))


@contextmanager
def _scene(column: str, build: Build, path: Path) -> Iterator[Scene]:
    with installed(COLUMNS[column], image=build.image, manifest=build.manifest) as lab:
        timeline = Timeline(lab, path)
        with closing(Watchers(lab, column, timeline)) as watchers:
            try:
                yield Scene(lab, watchers, timeline)
            finally:
                timeline.write()


def _measure_event(scene: Scene, *, column: str, event: str, version: str) -> Sample:
    scene.await_speakers()
    scene.spread_replicas()
    scene.await_calm()

    start = now()
    scene.timeline.add(Note(Kind.BEGIN, event))
    EVENTS[event].act(scene)
    scene.await_replicas()
    scene.await_calm()
    scene.timeline.add(Note(Kind.END, event))

    notes = scene.timeline.since(start)
    return Sample(
        column=column,
        event=event,
        version=version,
        date=f"{start:%Y-%m-%d}",
        took_s=round((now() - start).total_seconds()),
        cores=int(machine()["cores"]),
        load=round(os.getloadavg()[0], 1),
        warnings=[f"{note.subject} {note.text}" for note in notes if note.kind is Kind.WARNING],
        losses=count(notes, (target.name for target in targets_of(COLUMNS[column]))),
    )
