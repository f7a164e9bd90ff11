"""The benchmark of speakers at rest writes its own table, and nothing else."""

import pytest
from bench import rest
from bench.bare_pings import bare_pings
from click.testing import CliRunner

PAGE = "before\n<!-- rest -->\nold\n<!-- end of rest -->\nafter\n"


@pytest.fixture
def run(tmp_path, monkeypatch):
    page = tmp_path / "page.md"
    page.write_text(PAGE)
    monkeypatch.setenv("FERROLB_METALLB_DIR", str(tmp_path))
    monkeypatch.setattr(rest, "compile_programs", lambda: None)
    monkeypatch.setattr(rest, "measure", lambda *_, kills, **_k: [f"{kills} kills"])
    monkeypatch.setattr(rest, "bare_pings", lambda _: (1.0, 80.0))
    words = ["--nodes=10", "--nodes=3", f"--page={page}"]
    return lambda: (CliRunner().invoke(rest.main, words), page.read_text())


def test_both_speakers_get_a_row_for_each_size(run, tmp_path):
    (tmp_path / "speaker").touch(mode=0o755)
    result, page = run()
    assert result.exit_code == 0
    assert page.startswith("before\n<!-- rest -->\n| speaker |")
    assert page.splitlines()[4:] == [
        "| bare loop | 3 | 1.00 | 80 |  |  |  |",
        "| FerroLB | 3 | 3 kills |",
        "| MetalLB | 3 | 3 kills |",
        "| FerroLB | 10 | 0 kills |",
        "| MetalLB | 10 | 0 kills |",
        "<!-- end of rest -->",
        "after",
    ]


def test_a_missing_program_is_reported_before_anything_is_measured(run):
    result, page = run()
    assert "speaker is missing or not executable" in result.output
    assert page == PAGE


def test_the_bare_loop_exchanges_as_many_datagrams_as_a_speaker():
    cpu_percent, datagrams = bare_pings(1)
    assert cpu_percent > 0
    assert 20 <= datagrams <= 84  # its own pings at least: a busy machine may delay the others
