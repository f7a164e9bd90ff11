"""The table of the samples, with a verdict on each row."""

from collections.abc import Sequence
from statistics import mean, median_high
from typing import Final

from bench.tables import table_row
from bench.trial import Product
from bench.trouble.results import Harm, Outage, Results, Sample
from bench.trouble.rows import ROWS
from bench.trouble.scene import CONNECTIONS

TOLERANCE_S: Final = 1.0

_HEAD: Final = (
    "| FerroLB / MetalLB | `--row` | new client, s | cached entry, s "
    f"| broken, of {CONNECTIONS} |\n|---|---|---|---|---|"
)


def to_table(results: Results, rows: Sequence[str]) -> str:
    """Return the table, and the cause of each worse row."""
    lines, causes = [_HEAD], []
    for name in rows:
        row = ROWS[name]
        ours, theirs = (median_harm(results.of(name, product)) for product in Product)
        worse = _worse(ours, theirs)
        cells = [
            f"**{our} / {their}**" if is_worse else f"{our} / {their}"
            for our, their, is_worse in zip(_texts(ours), _texts(theirs), worse, strict=True)
        ]
        lines.append(table_row([row.label, f"`{name}`", *cells]))
        if any(worse):
            causes.append(f"- **Worse: `{name}`.** {row.cause or 'The cause is not known.'}")
    return "\n\n".join("\n".join(part) for part in (lines, causes) if part)


def notable(results: Results) -> list[str]:
    """Return a node's death, and the rows in which one product is worse or is missing."""
    harms = {name: [median_harm(results.of(name, one)) for one in Product] for name in ROWS}
    return [
        name
        for name, (ours, theirs) in harms.items()
        if name == "death"
        or not (ours and theirs)
        or any(_worse(ours, theirs) + _worse(theirs, ours))
    ]


def to_runs(results: Results) -> str:
    """Return a sentence for each product, on how it was measured."""
    return "\n".join(_circumstances(results, product) for product in Product)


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


def _circumstances(results: Results, product: Product) -> str:
    samples = [sample for sample in results.samples if sample.product is product]
    counts = [len(results.of(row, product)) for row in ROWS]
    runs = " to ".join(map(str, sorted({min(counts), max(counts)})))
    busy = mean(one.busy_cores / one.cores for one in samples) if samples else 0
    return f"{product} has {runs} runs of each row, in which the CPU was {100 * busy:.0f} % busy."
