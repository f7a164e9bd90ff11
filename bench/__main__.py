"""The command line of the benchmarks."""

import signal
import sys
from collections.abc import Collection
from dataclasses import replace
from pathlib import Path
from typing import Final, NoReturn

import click
from tests.support.metallb_published import with_manifest

from bench import pages, saved
from bench.cases import CASES, Step, steps
from bench.outdated import outdated_cases
from bench.planned import results as planned_results
from bench.planned import run as planned_work
from bench.planned import table as planned_table
from bench.planned.columns import COLUMNS
from bench.planned.events import EVENTS
from bench.programs import ROOT, BenchError, has_metallb, metallb_program, metallb_version
from bench.run import run
from bench.servers import Server
from bench.tables import to_tables
from bench.trial import TINY, Product, Sizes
from bench.trouble import results as trouble_results
from bench.trouble import run as trouble
from bench.trouble import table as trouble_table
from bench.trouble.rows import ROWS
from bench.versions import MixedVersionsError

TROUBLE: Final = "trouble"
PLANNED: Final = "planned"


@click.command(
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
    epilog="""\b
MetalLB is measured too if FERROLB_METALLB_DIR names a folder with its programs `controller` and
`speaker`. Use its newest release. Real nodes take the newest manifest that `make manifests`
has got for it.
\b
Each step's results are kept until FerroLB's code, MetalLB, Python, Kubernetes or the machine
changes, so an interrupted run resumes. A failed step is reported and left out, with exit status 1.
A run of all cases beside MetalLB replaces bench/results.jsonl, from which it also resumes.
With --publish, the named cases replace only their own samples there.
Whenever committed samples change, the manual's figures are written again, as by `make docs`.
\b
The case `trouble` runs only if it is named, and alone. It measures what bench/trouble/results.jsonl
lacks for the present code. With --quick or --runs, its samples go to the folder of --results.
\b
The case `planned` also runs only alone. It measures what bench/planned/results.jsonl lacks for the
present code, in the chosen columns and events. With --quick, it keeps no earlier samples, and its
own go to the folder of --results, as its timelines always do.
""",
)
@click.option(
    "--case",
    "cases",
    type=click.Choice([*CASES, TROUBLE, PLANNED]),
    multiple=True,
    help="Measure only this, also if it has results; may be repeated.",
)
@click.option(
    "--runs",
    type=click.IntRange(1),
    help="Of `speakers`, `bgp`, `connections`, `rest`, `large`, `clients` and `planned` "
    "(default 3), `trouble` (5), and `arrival` (at least 3).",
)
@click.option(
    "--row",
    "rows",
    type=click.Choice(list(ROWS)),
    metavar="NAME",
    multiple=True,
    help="Of `trouble`: only this row; may be repeated.",
)
@click.option(
    "--product",
    type=click.Choice([product.value for product in Product], case_sensitive=False),
    help="Of `trouble`: measure only this one.",
)
@click.option("--anew", is_flag=True, help="Of `trouble` and `planned`: replace the kept results.")
@click.option(
    "--labs",
    type=click.IntRange(1, 16),
    help=f"How many run at a time, of `trouble` (default {trouble.LABS}) and `planned` (1).",
)
@click.option(
    "--column",
    "columns",
    type=click.Choice(list(COLUMNS)),
    multiple=True,
    help="Of `planned`: only this column; may be repeated.",
)
@click.option(
    "--event",
    "events",
    type=click.Choice(list(EVENTS)),
    multiple=True,
    help="Of `planned`: only this event; may be repeated.",
)
@click.option(
    "--image",
    type=click.Path(exists=True, dir_okay=False, resolve_path=True, path_type=Path),
    help="Of `planned`: an archive of `make image`, with ferrolb.yaml beside it; saves the build.",
)
@click.option("--quick", is_flag=True, help="Tiny sizes and one run: shows only that it works.")
@click.option("--dev-server", is_flag=True, help="Use `ferrolb devserver` wherever possible.")
@click.option("--publish", is_flag=True, help="With --case: store them in bench/results.jsonl.")
@click.option(
    "--outdated",
    is_flag=True,
    help="For a release: measure and publish the README's cases, and those whose code has "
    "changed since their samples.",
)
@click.option("--kept-only", is_flag=True, help="Measure nothing; report the kept results.")
@click.option(
    "--page",
    type=click.Path(dir_okay=False, path_type=Path),
    help="Write the benchmarks' page here, instead of the manual.",
)
@click.option(
    "--results",
    type=click.Path(file_okay=False, path_type=Path),
    default=ROOT / "build" / "bench",
    help="The folder for the results, outside the committed samples; default build/bench.",
)
def main(  # noqa: PLR0913 - one for each option
    *,
    cases: tuple[str, ...],
    runs: int | None,
    rows: tuple[str, ...],
    product: str | None,
    anew: bool,
    labs: int | None,
    columns: tuple[str, ...],
    events: tuple[str, ...],
    image: Path | None,
    quick: bool,
    dev_server: bool,
    publish: bool,
    outdated: bool,
    kept_only: bool,
    page: Path | None,
    results: Path,
) -> None:
    """Measure controller and speakers beside MetalLB's, and print the tables."""
    metallb = _checked_metallb()
    if outdated:
        cases += tuple(outdated_cases(saved.Run.read(saved.PUBLISHED)))
        publish = True
    if cases != (PLANNED,) and (PLANNED in cases or columns or events or image):
        raise click.UsageError("`planned` runs alone; only it has --column, --event and --image")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    sizes = replace(TINY if quick else Sizes(), server=Server.DEV if dev_server else Server.REAL)
    if cases == (TROUBLE,):
        plan = trouble.Plan(
            rows=list(dict.fromkeys(rows or ROWS)),
            products=_products(product),
            runs=runs or sizes.faults,
            is_anew=anew,
            labs=labs or trouble.LABS,
            metallb=metallb,
        )
        path = results / "trouble.jsonl" if quick or runs else trouble_results.PUBLISHED
        _trouble(plan, path, page, kept_only=kept_only)
    if TROUBLE in cases or rows or product or (anew and cases != (PLANNED,)):
        raise click.UsageError(
            "`trouble` runs alone, and only it has --row and --product; `planned` also has --anew"
        )
    if cases == (PLANNED,):
        work = planned_work.Plan(
            columns=[] if kept_only else _columns(columns),
            events=list(dict.fromkeys(events or (["scale"] if quick else EVENTS))),
            runs=runs or sizes.repeats,
            is_anew=anew or quick,
            labs=labs or 1,
            image=image,
            timelines=results,
        )
        _planned(work, results / "planned.jsonl" if quick else planned_results.PUBLISHED, page)
    is_comparable = sizes == Sizes() and has_metallb()
    if publish and not is_comparable:
        raise click.UsageError("--publish needs MetalLB, and neither --quick nor --dev-server")
    wanted = list(
        steps(
            cases or CASES,
            runs=runs or sizes.repeats,
            least_runs=sizes.repeats,
            has_metallb=has_metallb(),
        )
    )
    circumstances = saved.Circumstances.now(sizes, metallb=metallb and with_manifest(metallb))
    kept = saved.Saved(results, circumstances)
    if not kept_only:
        run([step for step in wanted if cases or step not in kept.run.done], kept)
    is_published = is_comparable and (publish or not cases) and bool(kept.run.done)
    if is_published:
        _publish(kept.run, wanted if cases else None)
    click.echo(to_tables(kept.run, cases or CASES))
    _write_figures(page, is_published=is_published, run=kept.run)
    sys.exit(not kept.run.done.keys() >= {*wanted})


def _publish(run: saved.Run, only: Collection[Step] | None) -> None:
    """Replace the committed samples; with `only`, those of the cases that have all these steps."""
    if only is not None:
        incomplete = {step.case for step in only if step not in run.done}
        for case in sorted(incomplete):
            click.echo(f"The case `{case}` lacks a step, and is not published.", err=True)
        complete = [step for step in only if step.case not in incomplete]
        run = saved.Run.read(saved.PUBLISHED).with_cases_of(run, complete)
    run.write(saved.PUBLISHED)


def _checked_metallb() -> str:
    """Return MetalLB's release; empty if it is not to be measured."""
    try:
        for name in ("controller", "speaker") if has_metallb() else ():
            metallb_program(name)
        return metallb_version()
    except BenchError as error:
        raise click.UsageError(str(error)) from None


def _columns(names: tuple[str, ...]) -> list[str]:
    available = [name for name, column in COLUMNS.items() if column.product in _products(None)]
    for name in names:
        if name not in available:
            raise click.UsageError(f"--column={name} needs FERROLB_METALLB_DIR")
    return list(dict.fromkeys(names or available))


def _products(name: str | None) -> list[Product]:
    available = list(Product) if has_metallb() else [Product.FERROLB]
    if name and name not in available:
        raise click.UsageError(f"--product={name} needs FERROLB_METALLB_DIR")
    return [Product(name)] if name else available


def _trouble(plan: trouble.Plan, path: Path, page: Path | None, *, kept_only: bool) -> NoReturn:
    results = trouble_results.Results(path)
    is_complete = kept_only or trouble.run(plan, results)
    click.echo(trouble_table.to_table(results, plan.rows))
    _write_figures(page, is_published=path == trouble_results.PUBLISHED, trouble=results)
    sys.exit(not is_complete)


def _planned(plan: planned_work.Plan, path: Path, page: Path | None) -> NoReturn:
    results = planned_results.Results(path)
    is_complete = planned_work.run(plan, results)
    samples = results.read()
    click.echo("requests without a whole answer\n")
    click.echo("\n\n".join(planned_table.to_parts(samples).values()))
    _write_figures(page, is_published=path == planned_results.PUBLISHED, planned=samples)
    sys.exit(not is_complete)


def _write_figures(page: Path | None, *, is_published: bool, **measured: object) -> None:
    """Write the named page from what was measured, or else the manual if its samples are new."""
    try:
        if page:
            pages.write(pages.to_pages(replace(pages.Samples.published(), **measured), page))
        elif is_published:
            pages.write(pages.to_manual(pages.Samples.published()))
    except MixedVersionsError as error:
        click.echo(f"The samples are kept, but no page is written: {error}", err=True)


if __name__ == "__main__":
    main(prog_name="python -m bench")
