"""The table of the samples, with a verdict on each row."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from statistics import mean, median_high
from typing import Final

from bench.trial import Product
from bench.trouble.results import Harm, Outage, Results, Sample
from bench.trouble.rows import ROWS
from bench.trouble.scene import CONNECTIONS

TOLERANCE_S: Final = 1.0

_SECTION: Final = re.compile(r"(?<=<!-- trouble -->\n).*?(?=<!-- end of trouble -->)", re.DOTALL)
_HEAD: Final = (
    "| FerroLB / MetalLB | `--row` | new client, s | cached entry, s "
    f"| broken, of {CONNECTIONS} |\n|---|---|---|---|---|"
)


def with_table(page: str, results: Results) -> str:
    """Return the page with the table of all rows between its markers."""
    return _SECTION.sub(lambda _: f"\n{to_table(results, list(ROWS))}\n\n", page)


def to_table(results: Results, rows: Sequence[str]) -> str:
    """Return the table, the cause of each worse row, and the circumstances."""
    lines, causes = [_HEAD], []
    for name in rows:
        row = ROWS[name]
        ours, theirs = (median_harm(results.of(name, product)) for product in Product)
        worse = _worse(ours, theirs)
        cells = [
            f"**{our} / {their}**" if is_worse else f"{our} / {their}"
            for our, their, is_worse in zip(_texts(ours), _texts(theirs), worse, strict=True)
        ]
        lines.append(f"| {row.label} | `{name}` | {' | '.join(cells)} |")
        if any(worse):
            causes.append(f"- **Worse: `{name}`.** {row.cause or 'The cause is not known.'}")
    parts = (lines, causes, list(_circumstances(results, rows)))
    return "\n\n".join("\n".join(part) for part in parts if part)


def median_harm(samples: Sequence[Sample]) -> Harm | None:
    if not samples:
        return None
    return Harm(
        new=median_high(sample.harm.new for sample in samples),
        cached=median_high(sample.harm.cached for sample in samples),
        broken=median_high(sample.harm.broken for sample in samples),
    )


def _worse(ours: Harm | None, theirs: Harm | None) -> tuple[bool, bool, bool]:
    if ours is None or theirs is None:
        return False, False, False
    return (
        _is_longer(ours.new, theirs.new),
        _is_longer(ours.cached, theirs.cached),
        ours.broken > theirs.broken,
    )


def _is_longer(ours: Outage, theirs: Outage) -> bool:
    return round(ours.seconds - theirs.seconds, 1) > TOLERANCE_S or ours.lasts > theirs.lasts


def _texts(harm: Harm | None) -> list[str]:
    return 3 * ["?"] if harm is None else [str(harm.new), str(harm.cached), str(harm.broken)]


def _circumstances(results: Results, rows: Sequence[str]) -> Iterator[str]:
    for product in Product:
        by_row = [results.of(row, product) for row in rows]
        if not (samples := [sample for of_row in by_row for sample in of_row]):
            continue
        least, most = min(map(len, by_row)), max(map(len, by_row))
        runs = str(most) if least == most else f"{least} to {most}"
        when = " and ".join(sorted({sample.date for sample in samples}))
        if product is Product.FERROLB:
            when += f" at commit {' and '.join(sorted({sample.commit for sample in samples}))}"
        else:
            when += f" with {_releases(samples)}"
        busy, cores = mean(one.busy_cores for one in samples), mean(one.cores for one in samples)
        yield (
            f"{product}: {runs} runs of each row, on {when}. "
            f"The machine's CPU was {100 * busy / cores:.0f} % busy."
        )


def _releases(samples: Sequence[Sample]) -> str:
    """Return MetalLB's release in most samples, and each other one with its rows."""
    counts = Counter(sample.release for sample in samples)
    usual, *others = (release for release, _ in counts.most_common())
    texts = [usual]
    for release in others:
        rows = sorted({f"`{sample.row}`" for sample in samples if sample.release == release})
        texts.append(f"{', '.join(rows)} with {release}")
    return "; ".join(texts)
