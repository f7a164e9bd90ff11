"""A whole run, with steps that take no time: what it keeps, resumes and publishes."""

from dataclasses import dataclass

import pytest
from bench import __main__ as command
from bench import saved
from bench.cases import Plan
from bench.figures import Case, Measurement
from bench.programs import BenchError
from click.testing import CliRunner

MEASURED: list[str] = []
BROKEN: set[str] = set()


@dataclass(frozen=True)
class Step:
    title: str
    case: Case
    services: int
    figures: dict[str, float]
    is_metallb: bool = False

    async def measure(self, _folder, _progress):
        MEASURED.append(self.title)
        if self.title in BROKEN:
            raise BenchError("no lab")
        return [Measurement(case=self.case, services=self.services, figures=self.figures)]


STEPS = [
    Step("small", Case.SPEAKER_MEMORY, 1, {"rss_mb": 40.0}),
    Step("their small", Case.SPEAKER_MEMORY, 1, {"rss_mb": 60.0}, is_metallb=True),
    Step("big", Case.SPEAKER_MEMORY, 2_000, {"rss_mb": 70.0}),
    Step("their big", Case.SPEAKER_MEMORY, 2_000, {"rss_mb": 140.0}, is_metallb=True),
    Step("move", Case.SPEAKER_MOVE, 2_000, {"cpu_s": 6.0}),
    Step("their move", Case.SPEAKER_MOVE, 2_000, {"cpu_s": 4.0}, is_metallb=True),
    Step("large", Case.LARGE_CLUSTER, 40, {"default_start_cpu_s": 1.0, "metallb_start_cpu_s": 8.0}),
]
ALL = [step.title for step in STEPS]


@pytest.fixture
def run(tmp_path, monkeypatch):
    monkeypatch.delenv("FERROLB_METALLB_DIR", raising=False)
    monkeypatch.setattr(command, "compile_programs", lambda: None)
    monkeypatch.setattr(Plan, "all_steps", lambda plan: [s for s in STEPS if s.case in plan.cases])
    for check in ("missing", "missing_nodes", "missing_routers"):
        monkeypatch.setattr(command, check, lambda *_: "")
    page = tmp_path / "page.md"

    def invoke(*words, broken=()):
        MEASURED.clear()
        BROKEN.clear()
        BROKEN.update(broken)
        paths = [f"--results={tmp_path / 'results'}", f"--page={page}"]
        result = CliRunner().invoke(command.main, [*words, *paths], catch_exceptions=False)
        return result, page.read_text() if page.exists() else ""

    return invoke


def test_the_page_begins_with_the_ratios_at_the_largest_size_and_their_chart(run, tmp_path):
    _, page = run()
    assert page.splitlines()[4:9] == [
        "| speaker's memory, 2,000 Services | 0.5 |",
        "| speaker's CPU when half of the addresses move, 2,000 Services | 1.5 |",
        "| speaker's CPU for its start, 40 Nodes | 0.12 |",
        "",
        "![The same ratios on a logarithmic scale](ratios.svg)",
    ]
    chart = (tmp_path / "ratios.svg").read_text()
    assert (chart.count("#1565c0"), chart.count("#e65100")) == (2, 1)


def test_only_ferrolb_is_held_to_goals_and_a_missed_one_has_its_reason(run):
    _, page = run()
    assert "| RSS in MB | 75 | 70 | Speaker's memory, 2,000 Services | met |" in page
    assert "| CPU for moving addresses, times MetalLB's | 1 | 1.50 |" in page
    assert page.count("- **Missed: ") == 1
    assert "- **Missed: CPU for moving addresses, times MetalLB's.** Each address" in page


def test_a_step_that_fails_is_left_out_and_alone_is_repeated(run):
    result, page = run(broken={"their move"})
    assert (result.exit_code, MEASURED) == (1, ALL)
    assert "their move, MetalLB failed: no lab" in result.output
    assert "- Left out: their move, MetalLB: failed" in page
    result, page = run()
    assert (result.exit_code, MEASURED) == (0, ["their move"])
    assert "Left out" not in page
    assert "| RSS, MB | 40 | 60 | 70 | 140 |" in page


def test_a_single_case_is_measured_again_and_serves_the_whole_run(run):
    for _ in range(2):
        run("--case=speaker-move")
        assert MEASURED == ["move", "their move"]
    _, page = run("--kept-only")
    assert not MEASURED
    assert "- Left out: large: not measured" in page
    assert "| CPU, s | 6 | 4 |" in page
    run()
    assert set(MEASURED) == set(ALL) - {"move", "their move"}


def test_results_of_other_code_and_damaged_files_are_not_used(run, monkeypatch, tmp_path):
    run()
    next(tmp_path.glob("results/*/*.json")).write_text("{")
    run()
    assert len(MEASURED) == 1
    run("--anew")
    assert MEASURED == ALL
    monkeypatch.setattr(saved, "_source", lambda _: b"changed")
    run()
    assert MEASURED == ALL


def test_a_missing_program_is_reported_before_anything_is_measured(run, monkeypatch, tmp_path):
    monkeypatch.setenv("FERROLB_METALLB_DIR", str(tmp_path))
    result, page = run()
    assert "controller is missing or not executable" in result.output
    assert (MEASURED, page) == ([], "")


def test_each_step_of_a_whole_run_is_kept_apart(tmp_path):
    steps = Plan(cases=frozenset(Case), has_metallb=True).all_steps()
    kept = saved.Saved(tmp_path, has_metallb=True)
    for number, step in enumerate(steps):
        kept.put(step, saved.Done(date="", took_s=number, others_cores=0, measurements=[]))
    assert [kept.get(step).took_s for step in steps] == list(range(len(steps)))
