import pytest
from bench.__main__ import PAGE
from bench.figures import Case, Measurement, combine, judge
from bench.markdown import to_markdown
from bench.programs import BenchError
from bench.report import Report
from bench.update import update_page


def report(*cases: Case, rss_mb: float = 12.5) -> Report:
    figures = {"rss_mb": rss_mb, "violations": 7}
    results = combine([Measurement(case=case, services=1, figures=figures) for case in cases])
    return Report(
        command="python -m bench --update",
        date="",
        took_s=1,
        machine={"kernel": "Linux", "cores": 2, "cpu": "", "memory_gib": 1},
        versions={"ferrolb": "1.2.3"},
        others_cores=0,
        note="",
        left_out=[],
        results=results,
        goals=judge(results),
    )


def test_only_the_measured_table_and_its_goal_change():
    before = to_markdown(report(Case.SPEAKER_MEMORY, Case.DRAIN, rss_mb=99)) + "\nBy hand.\n"
    after = update_page(before, report(Case.SPEAKER_MEMORY))
    source, *rows = sorted(set(after.splitlines()) - set(before.splitlines()))
    assert source.startswith("Measured by `python -m bench --update` with FerroLB 1.2.3")
    assert set(rows) == {
        "| RSS, MB | 12.5 |",
        "| RSS in MB | 50 | 12.5 | Speaker's memory, 1 Service | met |",
    }
    assert after.count("| RSS, MB | 99 |") == 1
    assert after.endswith("\nBy hand.\n")
    assert update_page(after, report(Case.SPEAKER_MEMORY)) == after


def test_a_table_is_not_replaced_by_a_part_of_it():
    with pytest.raises(BenchError, match="no table to update"):
        update_page(PAGE.read_text(), report(Case.ARP_REPLY))


def test_the_manual_has_each_table_where_the_template_has_it():
    page = update_page(PAGE.read_text(), report(*Case))
    assert page.count("| RSS, MB | 12.5") == to_markdown(report(*Case)).count("| RSS, MB | 12.5")
    assert page.count("\n| MetalLB, ") == PAGE.read_text().count("\n| MetalLB, ")
