"""The command line of the benchmarks."""

import signal
import sys
from dataclasses import replace
from pathlib import Path
from typing import Final, NoReturn

import click
from tests.support.metallb_published import with_manifest

from bench.cases import CASES, steps
from bench.page import Pages, to_pages, to_tables
from bench.planned import results as planned_results
from bench.planned import run as planned_work
from bench.planned import table as planned_table
from bench.planned.columns import COLUMNS
from bench.planned.events import EVENTS
from bench.programs import ROOT, BenchError, has_metallb, metallb_program, metallb_version
from bench.run import run
from bench.saved import Saved
from bench.servers import Server
from bench.trial import TINY, Product, Sizes
from bench.trouble import run as trouble
from bench.trouble import table as trouble_table
from bench.trouble.chart import CHART, to_chart
from bench.trouble.results import PUBLISHED, Results
from bench.trouble.rows import ROWS

PAGE: Final = ROOT / "docs" / "benchmarks.md"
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
\b
The case `trouble` runs only if it is named, and alone. It measures what bench/trouble/results.jsonl
lacks for the present code, and writes its table into the page. With --quick or --runs, its results
go to the folder of --results instead, and no page is written unless it is named.
\b
The case `planned` also runs only alone. It measures what bench/planned/results.jsonl lacks for the
present code, in the chosen columns and events, and writes its tables into both pages. With --quick,
it changes neither, and keeps no earlier samples. Its timelines go to the folder of --results.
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
    help="Of `speakers`, `bgp`, `rest` and `clients` (default 3), `trouble` (5), `planned` (1).",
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
@click.option("--kept-only", is_flag=True, help="Measure nothing; report the kept results.")
@click.option(
    "--page",
    type=click.Path(dir_okay=False, path_type=Path),
    help="The page to write, with measurements.md beside it; default docs/benchmarks.md, "
    "for all cases beside MetalLB.",
)
@click.option(
    "--results",
    type=click.Path(file_okay=False, path_type=Path),
    default=ROOT / "build" / "bench",
    help="The folder for the results, a JSON file for each step; default build/bench.",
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
    kept_only: bool,
    page: Path | None,
    results: Path,
) -> None:
    """Measure controller and speakers beside MetalLB's, and print the tables."""
    metallb = _checked_metallb()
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
        if quick or runs:
            _trouble(plan, Results(results / "trouble.jsonl"), page, kept_only=kept_only)
        _trouble(plan, Results(PUBLISHED), page or PAGE, kept_only=kept_only)
    if TROUBLE in cases or rows or product or (anew and cases != (PLANNED,)):
        raise click.UsageError(
            "`trouble` runs alone, and only it has --row and --product; `planned` also has --anew"
        )
    if cases == (PLANNED,):
        work = planned_work.Plan(
            columns=[] if kept_only else _columns(columns),
            events=list(dict.fromkeys(events or (["scale"] if quick else EVENTS))),
            runs=runs or 1,
            is_anew=anew or quick,
            labs=labs or 1,
            image=image,
            timelines=results,
        )
        if quick:
            _planned(work, results / "planned.jsonl", page)
        _planned(work, planned_results.PUBLISHED, page or PAGE)
    wanted = list(steps(cases or CASES, runs=runs or sizes.repeats, has_metallb=has_metallb()))
    saved = Saved(results, sizes, metallb=metallb and with_manifest(metallb))
    if not kept_only:
        run([step for step in wanted if cases or not saved.get(step)], sizes, saved)
    done = {step: result for step in wanted if (result := saved.get(step))}
    missing = [step for step in wanted if step not in done]
    if page is None and not cases and sizes == Sizes() and has_metallb():
        page = PAGE
    if page and done:
        pages = to_pages(done, missing, sizes)
        text = trouble_table.with_table(pages.benchmarks, Results(PUBLISHED))
        samples = planned_results.Results(planned_results.PUBLISHED).read()
        _write_pages(page, Pages(text, pages.measurements), samples)
    click.echo(to_tables(done, sizes, cases or CASES))
    sys.exit(bool(missing))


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


def _trouble(
    plan: trouble.Plan, results: Results, page: Path | None, *, kept_only: bool
) -> NoReturn:
    is_complete = kept_only or trouble.run(plan, results)
    if page:
        text = trouble_table.with_table(PAGE.read_text(encoding="utf-8"), results)
        page.write_text(text, encoding="utf-8")
    if page == PAGE:
        CHART.write_text(to_chart(results), encoding="utf-8")
    click.echo(trouble_table.to_table(results, plan.rows))
    sys.exit(not is_complete)


def _planned(plan: planned_work.Plan, path: Path, page: Path | None) -> NoReturn:
    results = planned_results.Results(path)
    is_complete = planned_work.run(plan, results)
    samples = results.read()
    if page:
        present = Pages(
            benchmarks=PAGE.read_text(encoding="utf-8"),
            measurements=PAGE.with_name("measurements.md").read_text(encoding="utf-8"),
        )
        _write_pages(page, present, samples)
    click.echo("requests without a whole answer\n")
    click.echo("\n\n".join(planned_table.to_parts(samples).values()))
    sys.exit(not is_complete)


def _write_pages(page: Path, pages: Pages, samples: list[planned_results.Sample]) -> None:
    texts = {page: pages.benchmarks, page.with_name("measurements.md"): pages.measurements}
    for path, text in texts.items():
        path.write_text(planned_table.with_tables(text, samples), encoding="utf-8")


if __name__ == "__main__":
    main(prog_name="python -m bench")
