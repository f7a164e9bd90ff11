"""Write every figure of the manual from the committed samples. Part of `make docs`."""

import re
import zlib
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final, Self

import click
import msgspec

from bench import saved, tables
from bench.origins import to_origins
from bench.planned import results as planned_results
from bench.planned import table as planned_table
from bench.programs import ROOT
from bench.readme import with_figures
from bench.rows import SECTIONS
from bench.trial import Product
from bench.trouble import results as trouble_results
from bench.trouble import table as trouble_table
from bench.trouble.chart import to_chart
from bench.trouble.rows import ROWS
from bench.versions import MixedVersionsError, Version, only_name

_TEMPLATE: Final = Path(__file__).with_name("benchmarks.md")
_HEAD: Final = "<!-- `make docs` writes this page from bench/benchmarks.md and the samples. -->\n\n"


@dataclass(frozen=True, slots=True, kw_only=True)
class Samples:
    """All that the manual shows."""

    run: saved.Run
    trouble: trouble_results.Results
    planned: list[planned_results.Sample]

    @classmethod
    def published(cls) -> Self:
        return cls(
            run=saved.Run.read(saved.PUBLISHED),
            trouble=trouble_results.Results(trouble_results.PUBLISHED),
            planned=planned_results.Results(planned_results.PUBLISHED).read(),
        )

    def checksum(self) -> int:
        """Return a number that changes with any sample, also one that moves no median."""
        samples = [self.run.done[step] for step in sorted(self.run.done)]
        return zlib.crc32(msgspec.json.encode([samples, self.trouble.samples, self.planned]))

    def versions_apart(self) -> dict[str, Version]:
        """Return FerroLB's version in each measured case that has a file of its own.

        Raises:
            MixedVersionsError: a case has several versions of one product.
        """
        found = {}
        for product in Product:
            of_trouble = [one.version for one in self.trouble.samples if one.product is product]
            of_planned = planned_table.versions_of(self.planned, product)
            for case, versions in (("trouble", of_trouble), ("planned", of_planned)):
                only_name(versions, table=f"the table of `{case}`")
                if versions and product is Product.FERROLB:
                    found[case] = versions[0]
        return found


def to_pages(samples: Samples, page: Path) -> dict[Path, str]:
    """Return the text of the benchmarks' page."""
    run, apart = samples.run, samples.versions_apart()
    template = _TEMPLATE.read_text(encoding="utf-8")
    details = {case: tables.detail_table(run, case) for case in SECTIONS}
    text = template.format(
        **asdict(run.circumstances.sizes),
        minutes=round(sum(done.took_s for done in run.done.values()) / 60, -1),
        checksum=samples.checksum(),
        origins=to_origins(run, apart),
        headlines=tables.headline_table(run),
        tables=details,
        other_losses="\n\n".join(details[case] for case in SECTIONS if f"[{case}]" not in template),
        trouble=trouble_table.to_table(samples.trouble, trouble_table.notable(samples.trouble)),
        trouble_runs=trouble_table.to_runs(samples.trouble),
        planned=planned_table.to_summary(samples.planned),
    )
    return {page: _HEAD + re.sub(r" *\n\n+", "\n\n", text)}


def to_all_tables(samples: Samples) -> str:
    """Return every figure, also those that the page leaves out."""
    ordinary = tables.to_tables(samples.run, SECTIONS)
    trouble = trouble_table.to_table(samples.trouble, list(ROWS))
    return "\n\n".join([ordinary, trouble, *planned_table.to_parts(samples.planned).values()])


def to_manual(samples: Samples) -> dict[Path, str]:
    """Return the text of each file of the manual that shows a figure."""
    readme = ROOT / "README.md"
    return {
        **to_pages(samples, ROOT / "docs" / "benchmarks.md"),
        ROOT / "docs" / "images" / "ordinary-trouble.svg": to_chart(samples.trouble),
        readme: with_figures(readme.read_text(encoding="utf-8"), samples.run, samples.planned),
    }


def write(texts: dict[Path, str]) -> None:
    for path, text in texts.items():
        path.write_text(text, encoding="utf-8")


@click.command(help=__doc__)
@click.option("--check", is_flag=True, help="Write nothing, and fail if a file is outdated.")
@click.option("--all", "prints_all", is_flag=True, help="Write nothing, and print every figure.")
def main(*, check: bool, prints_all: bool) -> None:
    if prints_all:
        click.echo(to_all_tables(Samples.published()))
        return
    try:
        texts = to_manual(Samples.published())
    except MixedVersionsError as error:
        raise click.ClickException(str(error)) from None
    if not check:
        write(texts)
    elif outdated := [path for path in texts if path.read_text(encoding="utf-8") != texts[path]]:
        names = ", ".join(str(path.relative_to(ROOT)) for path in outdated)
        raise click.ClickException(f"the samples do not match {names}: run `make docs`")


if __name__ == "__main__":
    main(prog_name="python -m bench.pages")
