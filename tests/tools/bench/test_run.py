"""A whole run, with cases that take no time: what it keeps, resumes and publishes."""

import re
import shutil
from collections import Counter
from dataclasses import replace
from functools import partial

import pytest
from bench import __main__ as command
from bench import saved, versions
from bench.cases import CASES
from bench.planned import results as planned
from bench.programs import ROOT, BenchError
from bench.rows import HEADLINES, SECTIONS
from bench.trouble import results as trouble
from click.testing import CliRunner
from tests.fakes.metallb_programs import write_metallb_programs
from tests.support.metallb_published import with_manifest


class Bench:
    """MetalLB's figures are all 4. FerroLB's are 1, 6 and 11 in the runs of a case."""

    def __init__(self, folder, manual):
        self.results = folder / "results"
        self.page = manual / "docs" / "benchmarks.md"
        self.measured: list[str] = []
        self.broken = ""

    def measure(self, case, trial):
        name = f"{case} {trial.product}"
        value = 4 if trial.is_metallb else 1 + 5 * self.measured.count(name)
        self.measured.append(name)
        if name == self.broken:
            raise BenchError("no lab")
        trial.record(**{row.figure: value for row in SECTIONS[case].rows})

    def run(self, *words, broken=""):
        self.measured, self.broken = [], broken
        words = (*words, f"--results={self.results}")
        return CliRunner().invoke(command.main, words, catch_exceptions=False)


def install_kubernetes(folder, version):
    (folder / "kube-apiserver").write_text(f"#!/bin/sh\necho Kubernetes {version}\n")


@pytest.fixture
def bench(tmp_path, manual, monkeypatch):
    bench = Bench(tmp_path, manual)
    planned.PUBLISHED.unlink()  # of other versions, so the README's table would be refused
    monkeypatch.setenv("FERROLB_METALLB_DIR", str(tmp_path))
    monkeypatch.setenv("KUBEBUILDER_ASSETS", str(tmp_path))
    write_metallb_programs(tmp_path)
    for name in ("kube-apiserver", "etcd"):
        (tmp_path / name).touch(0o755)
    install_kubernetes(tmp_path, "v1.34.3")
    for name, case in CASES.items():
        monkeypatch.setitem(CASES, name, replace(case, measure=partial(bench.measure, name)))
    return bench


def test_the_page_has_the_headlines_and_the_output_every_row(bench):
    result = bench.run()
    assert result.exit_code == 0
    first, rest = bench.page.read_text().split("## Ordinary trouble")
    assert first.count("\n| ") == 1 + len(HEADLINES) == 22
    assert "leave a dead node](#many-addresses) | 1 s | 4 s | 0.25 | FerroLB |" in first
    assert "| `death` |" in rest
    assert "not measured" not in first + rest
    assert "| CPU for the start | 6 s (1 to 11) | 4 s | 1.5 |  |\n" in rest
    assert "| a standby's takeover | 1 s |\n" in rest
    figures = re.findall(r"^\| [^|]+ \| \d", result.output, re.MULTILINE)
    assert len(figures) == sum(len(section.rows) for section in SECTIONS.values())


def test_the_page_has_every_row_that_metallb_wins(bench, monkeypatch):
    def lose(case, trial):
        trial.record(**{row.figure: 1 if trial.is_metallb else 4 for row in SECTIONS[case].rows})

    for name, case in CASES.items():
        monkeypatch.setitem(CASES, name, replace(case, measure=partial(lose, name)))
    lost = bench.run().output.count("| MetalLB |\n")
    assert bench.page.read_text().count("| MetalLB |\n") == lost > len(HEADLINES)


def test_the_page_has_each_heading_that_the_manual_links_to(bench):
    bench.run()
    page = bench.page.read_text()
    manual = "".join(path.read_text() for path in [ROOT / "README.md", *ROOT.glob("docs/**/*.md")])
    linked = {*re.findall(r"benchmarks\.md#([\w-]+)", manual), *re.findall(r"\(#([\w-]+)", page)}
    assert linked <= {title.lower().replace(" ", "-") for title in re.findall(r"## (.*)", page)}


def test_a_step_that_fails_is_left_out_and_alone_is_repeated(bench):
    result = bench.run(broken="death MetalLB")
    assert (result.exit_code, "no lab" in result.output) == (1, True)
    assert "#many-addresses) | 1 s |  |  |  |" in bench.page.read_text()
    assert (bench.run().exit_code, bench.measured) == (0, ["death MetalLB"])
    assert "#many-addresses) | 1 s | 4 s |" in bench.page.read_text()


def test_a_run_resumes_from_the_committed_samples(bench):
    bench.run(broken="death MetalLB")
    shutil.rmtree(bench.results)
    bench.run()
    assert bench.measured == ["death MetalLB"]


def test_a_single_case_is_measured_again_by_turns_and_serves_the_whole_run(bench):
    for _ in range(2):
        bench.run("--case=bgp")
        assert bench.measured == 3 * ["bgp FerroLB", "bgp MetalLB"]
    assert "until its route" in bench.run("--kept-only").output
    assert not bench.measured


def test_only_a_whole_run_beside_metallb_replaces_the_page(bench, monkeypatch):
    published = (bench.page, saved.PUBLISHED)
    before = [path.read_text() for path in published]
    for option in ("--quick", "--dev-server", "--case=bgp"):
        bench.run(option)
    monkeypatch.delenv("FERROLB_METALLB_DIR")
    bench.run()
    assert [path.read_text() for path in published] == before


def test_a_published_case_replaces_only_its_rows_and_names_its_commit(bench, monkeypatch):
    trouble.PUBLISHED.unlink()
    bench.run()
    assert "All samples come from commit " in bench.page.read_text()
    monkeypatch.setattr(saved, "present_version", lambda: versions.Version("9.9.9", "later"))
    assert bench.run("--case=arrival", "--runs=5", "--publish").exit_code == 0
    page = bench.page.read_text()
    assert "created](#many-services) | 11 ms (1 to 21) | 4 ms |" in page
    assert "#many-addresses) | 1 s | 4 s |" in page
    assert "\n- `arrival`: commit " in page


def test_a_case_that_lacks_a_step_or_is_quick_is_not_published(bench):
    before = saved.Run.read(saved.PUBLISHED)
    assert bench.run("--case=bgp", "--publish", broken="bgp MetalLB").exit_code == 1
    assert bench.run("--case=bgp", "--publish", "--quick").exit_code == 2
    assert saved.Run.read(saved.PUBLISHED) == before


def test_a_case_that_varies_has_three_runs_on_both_sides(bench):
    bench.run("--case=arrival", "--case=bgp", "--runs=1")
    assert Counter(bench.measured) == {
        "arrival FerroLB": 3,
        "arrival MetalLB": 3,
        "bgp FerroLB": 1,
        "bgp MetalLB": 1,
    }


def test_the_cases_of_the_readme_that_take_one_sample_have_three_runs(bench):
    bench.run("--case=connections", "--case=large")
    assert Counter(bench.measured) == {
        "connections FerroLB": 3,
        "connections MetalLB": 3,
        "large FerroLB": 3,
    }


def test_a_named_page_shows_any_run(bench, tmp_path):
    bench.run("--quick", "--case=death", f"--page={tmp_path / 'page.md'}")
    assert "#many-addresses) | 1 s | 4 s |" in (tmp_path / "page.md").read_text()
    assert "Controller, 20 Services" in (tmp_path / "page.md").read_text()


def test_results_of_other_code_or_sizes_and_damaged_files_are_not_used(bench, monkeypatch):
    bench.run("--runs=1")
    everything = [*dict.fromkeys(bench.measured)]
    bench.run("--quick")
    assert bench.measured == everything
    for path in bench.results.iterdir():
        path.write_text("{")
    bench.run("--quick")
    assert bench.measured == everything
    monkeypatch.setattr(versions, "code_digest", lambda _: "changed")
    bench.run("--quick")
    assert bench.measured == everything


def test_another_kubernetes_is_measured_again_and_named_on_the_page(bench, tmp_path):
    bench.run()
    everything = bench.measured
    install_kubernetes(tmp_path, "v1.37.3")
    bench.run()
    assert bench.measured == everything
    assert " and Kubernetes v1.37.3," in bench.page.read_text()


def test_another_metallb_is_measured_again_and_named_on_the_page(bench, tmp_path):
    bench.run()
    everything = bench.measured
    write_metallb_programs(tmp_path, "1.2.4")
    bench.run()
    assert bench.measured == everything
    assert f"beside MetalLB {with_manifest('v1.2.4')}," in bench.page.read_text()


def test_a_metallb_without_a_version_is_refused(bench, tmp_path):
    write_metallb_programs(tmp_path, "")
    assert "logs no version" in bench.run().output
    assert not bench.measured


def test_a_missing_program_is_reported_before_anything_is_measured(bench, tmp_path):
    (tmp_path / "controller").unlink()
    assert "controller is missing or not executable" in bench.run().output
    assert not bench.measured
