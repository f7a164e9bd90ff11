"""The case `trouble`: what it measures, keeps and marks."""

from contextlib import closing
from dataclasses import replace

import pytest
from bench import __main__ as command
from bench import versions
from bench.programs import BenchError
from bench.trial import Product
from bench.trouble.chart import to_chart
from bench.trouble.results import Harm, Outage, Results
from bench.trouble.reused_lab import ReusedLab
from bench.trouble.rows import ROWS
from click.testing import CliRunner
from tests.fakes.metallb_programs import write_metallb_programs
from tests.support.repetitions import IS_LONG


def harm(new=2.2, cached=2.2, broken=5, *, lasts=False):
    return Harm(Outage(new, lasts), Outage(cached, lasts=False), broken)


@pytest.fixture
def measure(tmp_path, monkeypatch):
    """Run the row `death`, in which FerroLB has these outcomes; return who ran, and the result."""
    monkeypatch.setenv("FERROLB_METALLB_DIR", str(tmp_path))
    write_metallb_programs(tmp_path)

    def run(outcomes, *words):
        products, left = [], list(outcomes)

        def play(_lab, _row, product):
            products.append(product)
            if not (outcome := left.pop() if product == "FerroLB" else harm()):
                raise BenchError("no lab")
            return outcome

        monkeypatch.setattr(ReusedLab, "measure", play)
        words = ("--case=trouble", "--row=death", "--runs=3", f"--results={tmp_path}", *words)
        result = CliRunner().invoke(command.main, words, catch_exceptions=False)
        return sorted(products), result

    return run


@pytest.mark.parametrize(
    ("ours", "cells"),
    [
        (harm(new=3.2), "3.2 / 2.2 | 2.2 / 2.2 | 5 / 5"),
        (harm(cached=3.3), "2.2 / 2.2 | **3.3 / 2.2** | 5 / 5"),
        (harm(lasts=True), "**2.2+ / 2.2** | 2.2 / 2.2 | 5 / 5"),
        (harm(broken=6), "2.2 / 2.2 | 2.2 / 2.2 | **6 / 5**"),
    ],
)
def test_a_worse_median_is_marked_and_listed(measure, ours, cells):
    _, result = measure([harm(0, 0, 0), harm(60, 60, 10), ours])
    assert f"| `death` | {cells} |" in result.output
    assert ("**Worse: `death`.**" in result.output) == ("**" in cells)


def test_a_run_resumes_and_new_code_repeats_only_ferrolbs_half(measure, monkeypatch):
    assert measure([harm(), None, harm()])[1].exit_code == 1
    assert measure([harm()])[0] == ["FerroLB"]
    monkeypatch.setattr(versions, "code_digest", lambda _: "changed")
    assert measure(3 * [harm()])[0] == 3 * ["FerroLB"]
    assert measure([], "--anew", "--product=metallb")[0] == 3 * ["MetalLB"]


def test_another_metallb_repeats_only_its_half(measure, tmp_path):
    measure(3 * [harm()])
    write_metallb_programs(tmp_path, "1.2.4")
    assert measure([])[0] == 3 * ["MetalLB"]


@pytest.mark.alone
@pytest.mark.skipif(not IS_LONG, reason="left to the long profile: it takes 40 s")
def test_clients_see_an_outage_and_the_next_row_in_that_lab_has_none():
    flags = ("--forwarding-check=off",)  # or it would end the outage
    with closing(ReusedLab()) as lab:
        struck, control = (
            lab.measure(replace(ROWS[name], watch_s=3, flags=flags), Product.FERROLB)
            for name in ("filtered-killall", "nothing")
        )
    assert (struck.new.lasts, struck.cached.lasts, struck.broken) == (True, True, 10)
    assert control == harm(0, 0, 0)


def test_only_an_outage_that_does_not_end_is_an_arrow(measure, tmp_path):
    measure(3 * [harm(lasts=True)])
    assert to_chart(Results(tmp_path / "trouble.jsonl")).count("<path") == 1
