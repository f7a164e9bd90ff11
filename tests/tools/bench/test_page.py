"""What the page concludes from the samples."""

from dataclasses import replace
from pathlib import Path

import pytest
from bench.cases import Step
from bench.pages import Samples, to_pages
from bench.saved import Done, Run
from bench.trial import Product, Sample

pytestmark = pytest.mark.manual

PUBLISHED = Samples.published()


def page_of(figure, ours, theirs):
    """Return both pages for one figure of the case `arrival`."""
    samples = [Sample(Product.FERROLB, figure, value) for value in ours]
    samples += [Sample(Product.METALLB, figure, value) for value in theirs]
    step = Step("arrival", Product.FERROLB, 1)
    done = Done(step=step, date="", commit="", took_s=1, others_cores=0, samples=samples)
    run = Run(PUBLISHED.run.circumstances, {step: done})
    return "".join(to_pages(replace(PUBLISHED, run=run), Path("page.md")).values())


def cells(page, label):
    [line] = (line for line in page.splitlines() if line.startswith((f"| {label}", f"| [{label}")))
    texts = [cell.strip() for cell in line.split("|")[2:-1]]
    return dict(zip(("ours", "theirs", "ratio", "winner"), texts, strict=False))


@pytest.mark.parametrize(
    ("ours", "theirs", "winner"),
    [
        ([10], [12], ""),
        ([12], [10], ""),
        ([10], [12.1], "FerroLB"),
        ([12.1], [10], "MetalLB"),
        ([0], [0], ""),
        ([1], [0], "MetalLB"),
        ([1, 2, 9], [9, 20, 21], ""),
        ([9, 20, 21], [1, 2, 10], ""),
        ([99, 100, 101], [104, 105, 106], ""),
        ([104, 105, 106], [99, 100, 101], ""),
        ([99, 100, 101], [105, 106, 107], "FerroLB"),
        ([99, 100, 101], [106], ""),
        ([1, 2, 9], [8], ""),
    ],
)
def test_a_winner_needs_separate_ranges_and_a_margin(ours, theirs, winner):
    page = page_of("start_s", ours, theirs)
    assert cells(page, "starting speakers announce")["winner"] == winner
    assert ("Loading Python code takes" in page) == (winner == "MetalLB")


def test_a_control_has_no_winner():
    assert cells(page_of("control_ms", [1], [9]), "control: longest delay")["winner"] == ""


def test_a_table_without_metallb_has_no_comparison():
    assert cells(page_of("start_s", [1], []), "starting speakers announce") == {"ours": "1 s"}


def test_a_row_without_samples_says_so_and_has_no_verdict():
    page = page_of("start_s", [1], [1])
    assert list(cells(page, "200 layer-2 addresses").values()) == ["not measured", "", "", ""]
