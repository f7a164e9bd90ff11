"""Measures the samples that are missing, in several labs at a time."""

from collections import deque
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Final, NamedTuple

from bench.machine import BusyTime, commit, machine
from bench.progress import Progress
from bench.run import compile_source
from bench.trial import Product
from bench.trouble.results import Results, Sample
from bench.trouble.reused_lab import ReusedLab
from bench.trouble.rows import ROWS
from bench.versions import Version, present_version

LABS: Final = 8
"""Each takes 400 MB, and up to 50 of the kernel's 1,024 neighbour entries."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
    """Which samples are wanted."""

    rows: Sequence[str]
    products: Sequence[Product]
    runs: int
    is_anew: bool
    """Otherwise the samples of this MetalLB and of FerroLB's present code are kept."""
    labs: int
    metallb: str
    """The release of its programs."""


class _Job(NamedTuple):
    row: str
    product: Product


def run(plan: Plan, results: Results) -> bool:
    """Complete the results; return whether every run gave its sample."""
    compile_source()
    measured_commit, progress = commit(), Progress()
    versions = {Product.FERROLB: present_version(), Product.METALLB: Version.released(plan.metallb)}

    def is_replaced(sample: Sample) -> bool:
        is_stale = sample.version != versions[sample.product]
        is_wanted = sample.row in plan.rows and sample.product in plan.products
        return is_wanted and (plan.is_anew or is_stale)

    def take(job: _Job, lab: ReusedLab) -> None:
        before = BusyTime.now()
        harm = lab.measure(ROWS[job.row], job.product)
        after = BusyTime.now()
        sample = Sample(
            row=job.row,
            product=job.product,
            version=versions[job.product],
            harm=harm,
            date=f"{datetime.now(UTC):%Y-%m-%d}",
            commit=measured_commit,
            cores=int(machine()["cores"]),
            busy_cores=round((after.machine_s - before.machine_s) / (after.at - before.at), 1),
        )
        results.add(sample)
        progress.tell(f"{job.row}, {job.product}: {harm}; {len(jobs)} runs wait")

    def work() -> None:
        with closing(ReusedLab()) as lab, suppress(IndexError):  # no job is left
            while job := jobs.popleft():
                try:
                    take(job, lab)
                except Exception as error:  # noqa: BLE001 - the other rows are worth their time
                    progress.tell(f"{job.row}, {job.product} failed: {error!r}")

    results.drop(is_replaced)
    jobs = deque(_missing(plan, results))
    with ThreadPoolExecutor(plan.labs) as pool:
        try:
            for worker in [pool.submit(work) for _ in range(plan.labs)]:
                worker.result()
        finally:
            jobs.clear()
    return not _missing(plan, results)


def _missing(plan: Plan, results: Results) -> list[_Job]:
    """Return the runs by the kind of lab that they need; within it, each row's first one first."""
    jobs = [
        _Job(row, product)
        for done in range(plan.runs)
        for row in sorted(plan.rows, key=lambda name: -ROWS[name].watch_s)
        for product in plan.products
        if len(results.of(row, product)) <= done
    ]
    return sorted(jobs, key=lambda job: (job.product, ROWS[job.row].flags))
