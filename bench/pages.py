"""Write every figure of the manual from the committed samples. Part of `make docs`."""

import zlib
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final, Self

import click
import msgspec

from bench import saved, tables
from bench.planned import results as planned_results
from bench.planned import table as planned_table
from bench.programs import ROOT
from bench.readme import with_figures
from bench.rows import SECTIONS
from bench.trouble import results as trouble_results
from bench.trouble import table as trouble_table
from bench.trouble.chart import to_chart
from bench.trouble.rows import ROWS
from bench.versions import MixedVersionsError

_TEMPLATES: Final = Path(__file__).parent
_HEAD: Final = "<!-- `make docs` writes this page from bench/{template} and the samples. -->\n\n"
_LATER: Final = (
    "\nMeasured later: {cases}, with FerroLB {ferrolb.name}, MetalLB {metallb}, "
    "{python} and {kubernetes}, on {machine[cores]} cores of {machine[cpu]} and {machine[kernel]}. "
    "Other programs kept {others_cores:.2f} cores busy."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Samples:
    """All that the pages show."""

    run: saved.Run
    trouble: trouble_results.Results
    planned: list[planned_results.Sample]
    earlier_planned: list[planned_results.Sample]

    @classmethod
    def published(cls) -> Self:
        return cls(
            run=saved.Run.read(saved.PUBLISHED),
            trouble=trouble_results.Results(trouble_results.PUBLISHED),
            planned=planned_results.Results(planned_results.PUBLISHED).read(),
            earlier_planned=planned_results.Results(planned_results.EARLIER).read(),
        )

    def checksum(self) -> int:
        """Return a number that changes with any sample, also one that moves no median."""
        samples = [self.run.done[step] for step in sorted(self.run.done)]
        others = [self.trouble.samples, self.planned, self.earlier_planned]
        return zlib.crc32(msgspec.json.encode([samples, *others]))


def to_pages(samples: Samples, page: Path) -> dict[Path, str]:
    """Return the text of the benchmarks' page, and of `measurements.md` beside it."""
    run = samples.run
    fields = {
        **asdict(run.circumstances),
        **asdict(run.circumstances.sizes),
        **_effort([done for done in run.done.values() if not done.circumstances]),
        "later": "".join(_later_cases(run)),
        "checksum": samples.checksum(),
        "headlines": tables.headline_table(run),
        "tables": {case: tables.detail_table(run, case) for case in SECTIONS},
        "trouble": trouble_table.to_table(samples.trouble, list(ROWS)),
        "trouble_versions": trouble_table.to_versions(samples.trouble),
        "planned": planned_table.to_parts(samples.planned, samples.earlier_planned),
        "planned_versions": planned_table.to_versions(samples.planned),
    }
    paths = {"benchmarks.md": page, "measurements.md": page.with_name("measurements.md")}
    return {path: _fill(template, fields) for template, path in paths.items()}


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


def _fill(template: str, fields: dict[str, object]) -> str:
    text = _HEAD + (_TEMPLATES / template).read_text(encoding="utf-8")
    return text.format(template=template, **fields)


def _later_cases(run: saved.Run) -> Iterator[str]:
    """Yield a line for each group of cases that was measured apart from the others."""
    later = [case for case in SECTIONS if run.circumstances_of(case) != run.circumstances]
    while later:
        own = run.circumstances_of(later[0])
        cases = [case for case in later if run.circumstances_of(case) == own]
        later = [case for case in later if case not in cases]
        steps = [done for step, done in run.done.items() if step.case in cases]
        names = ", ".join(f"`{case}`" for case in cases)
        yield _LATER.format(cases=names, **asdict(own), **_effort(steps))


def _effort(steps: Sequence[saved.Done]) -> dict[str, float]:
    took_s = sum(done.took_s for done in steps)
    others_s = sum(done.others_cores * done.took_s for done in steps)
    return {"minutes": took_s / 60, "others_cores": others_s / took_s if took_s else 0}


@click.command(help=__doc__)
@click.option("--check", is_flag=True, help="Write nothing, and fail if a file is outdated.")
def main(*, check: bool) -> None:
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
