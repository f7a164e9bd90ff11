"""Measures steps and saves each; one that fails does not end the run."""

import compileall
import tempfile
import traceback
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path

import ferrolb
from bench.cases import CASES, Step
from bench.machine import BusyTime, commit
from bench.progress import Progress
from bench.saved import Done, Saved
from bench.trial import Sizes, Trial


def run(steps: Sequence[Step], saved: Saved) -> None:
    """Measure the steps in order. One that fails has no saved result afterwards."""
    compile_source()
    progress = Progress()
    for number, step in enumerate(steps, start=1):
        title = f"{number} of {len(steps)}, {step}"
        progress.step(title)
        saved.drop(step)
        try:
            done = _measure(step, saved.run.circumstances.sizes, progress)
        except Exception:  # noqa: BLE001 - the other cases are worth their time
            progress.tell(f"{title} failed:\n{traceback.format_exc()}")
        else:
            saved.put(done)
            progress.tell(f"{title}: {done.took_s:.0f} s")


def compile_source() -> None:
    """Write FerroLB's bytecode, or each start of a program would compile."""
    compileall.compile_dir(Path(ferrolb.__file__).parent, quiet=2)


def _measure(step: Step, sizes: Sizes, progress: Progress) -> Done:
    date, before = f"{datetime.now(UTC):%Y-%m-%d}", BusyTime.now()
    with tempfile.TemporaryDirectory(prefix="ferrolb-bench-") as folder:
        trial = Trial(product=step.product, sizes=sizes, folder=Path(folder), progress=progress)
        CASES[step.case].run(trial)
    after = BusyTime.now()
    return Done(
        step=step,
        date=date,
        commit=commit(),
        took_s=round(after.at - before.at, 1),
        others_cores=round(after.others_share(before), 2),
        samples=trial.samples,
    )
