"""The table and the goals of the case `connections`."""

import pytest
from bench.beside import figures_beside
from bench.connection_figures import Event, Speakers, for_goals
from bench.figures import Case, Measurement, combine
from bench.goals import judge
from bench.layout import rows


def result(*measured, **changes):
    usual = {name: value for one in Event for name, value in ((one.broken, 0), (one.pause, 9))}
    figures = {one.figure(name): value for one in measured for name, value in usual.items()}
    figures |= {"keeping_passed_upload_share": 85, "keeping_passed_download_share": 99, **changes}
    figures = {name: value for name, value in figures.items() if value is not None}
    figures |= for_goals(figures)
    return combine([Measurement(case=Case.CONNECTIONS, services=1000, figures=figures)])


def test_each_kind_of_speaker_that_was_measured_has_a_column():
    found = result(*Speakers, metallb_return_broken=1000, metallb_return_pause_ms=None)
    table = figures_beside(found)
    assert table[0].endswith("| MetalLB | FerroLB | with `--keep-connections` |")
    assert "| layer 2: it returns | 1,000 | 0; 9 ms | 0; 9 ms |" in table
    assert "| upload that is passed on, of a direct one, % |  |  | 85 |" in table
    assert ("MetalLB, layer 2: it returns: broken", "1,000", "") in rows(found[0])
    assert "MetalLB" not in figures_beside(result(Speakers.DEFAULT, Speakers.KEEPING))[0]


@pytest.mark.parametrize(
    ("changes", "missed"),
    [
        ({"metallb_rollout_broken": 5, "default_maintenance_broken": 5}, []),
        ({"keeping_nothing_pause_ms": 99}, []),
        ({"default_crash_broken": 1}, ["broken"]),
        ({"keeping_join_broken": 1}, ["broken"]),
        ({"keeping_return_pause_ms": 51}, ["pause_ms"]),
        ({"keeping_passed_download_share": 79}, ["lost_throughput_share"]),
        ({"keeping_passed_upload_share": None}, ["lost_throughput_share"]),
    ],
)
def test_the_goals_are_about_what_ferrolb_promises(changes, missed):
    goals = judge(result(*Speakers, **changes))
    assert len(goals) == 3
    assert [one.goal.figure for one in goals if not one.is_met] == missed
