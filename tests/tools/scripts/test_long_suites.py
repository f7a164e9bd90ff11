"""`make test-long`: which suites run, and what is remembered of them."""

import re
import sys

import pytest
from tests.support.small_repository import (
    ROOT,
    add_results,
    commit,
    git,
    make_repository,
    result_line,
    run,
    set_recipe,
    targets_run_by,
)

TARGETS, OUR_SUITES = (ROOT / "Makefile").read_text().split("\n##@ Long suites\n")
SUITES = """
test-huge: ## [90 min] longer than any run
test-medium: ## [30 min] a suite
test-short: ## [2 min] another
test-foreign: ## [1 min, metallb] cannot run here
"""


@pytest.fixture
def repository(tmp_path):
    files = {"Makefile": TARGETS + SUITES, "src/ferrolb/__init__.py": ""}
    return make_repository(tmp_path / "repository", files)


def listed_results(folder):
    return dict(re.findall(r"^  (\S+) +(.+)", run(folder, "make", "test-long").stdout, re.M))


def test_every_suite_of_ours_is_listed():
    assert set(listed_results(ROOT)) == set(re.findall(r"^test-([\w-]+):", OUR_SUITES, re.M))


def test_list_has_the_latest_result_and_its_commit(repository):
    head = git(repository, "rev-parse", "--short=8", "HEAD")
    set_recipe(repository, "test-short", "false")
    targets_run_by(repository, "test-long", "SUITE=short medium", passes=False)
    results = listed_results(repository)
    assert results["short"].startswith(f"FAILED at {head} ")
    assert results["medium"].startswith(f"passed at {head} ")
    assert results["huge"] == "never run"

    set_recipe(repository, "test-short", "true")
    assert targets_run_by(repository, "test-long", "SUITE=short", "MINUTES=7") == ["test-short7"]
    assert listed_results(repository)["short"].startswith("passed only on a rerun")


def test_a_run_leaves_the_latest_results_and_the_failure_before_a_rerun(repository):
    def kept():
        lines = (repository / "tests/results.tsv").read_text().splitlines()
        return [" ".join(line.split("\t")[1:3]) for line in lines]

    newer = result_line("test-huge", "FAILED", finished="2001-01-01T00:00:00Z")
    add_results(repository, newer, newer, "\n", result_line("test-huge", "passed"))
    for recipe in ("false", "false", "true", "true"):
        set_recipe(repository, "test-short", recipe)
        targets_run_by(repository, "test-long", "SUITE=short", passes=recipe == "true")
    assert kept() == ["target result", "test-huge FAILED", "test-short FAILED", "test-short passed"]

    commit(repository, {"src/ferrolb/fix.py": ""})
    targets_run_by(repository, "test-long", "SUITE=short")
    assert kept() == ["target result", "test-huge FAILED", "test-short passed"]


def test_a_suite_that_skips_every_test_is_recorded_as_failed(repository, tmp_path):
    (tmp_path / "test_it.py").write_text("import pytest\ndef test_it(): pytest.skip()")
    command = f"{sys.executable} -m pytest --disable-plugin-autoload -p tests.support.outcomes"
    set_recipe(repository, "test-short", f"cd ..; PYTHONPATH={ROOT} {command} test_it.py")
    done = run(repository, "make", "test-long", "SUITE=short", check=False)
    assert "every test was skipped" in done.stdout
    assert listed_results(repository)["short"].startswith("FAILED")


@pytest.mark.parametrize(
    ("arguments", "expected"), [("", "--minutes 30"), ("MINUTES=2 SEED=7", "--minutes 2 --first 7")]
)
def test_seeds_are_fresh_for_half_an_hour_unless_told_otherwise(arguments, expected):
    command = run(ROOT, "make", "--dry-run", "test-seeds", *arguments.split()).stdout
    assert command.partition("soak ")[2].partition("#")[0].strip() == expected


def test_accidents_are_played_in_three_rounds():
    command = run(ROOT, "make", "--dry-run", "test-accidents", "SEED=7").stdout
    assert command.partition("soak ")[2].partition("#")[0].strip() == "--rounds 3 --first 7"


def test_due_suites_take_turns_even_if_one_is_longer_than_the_run(repository):
    due = ("test-long", "SUITE=due")
    assert targets_run_by(repository, *due, "MINUTES=60") == ["test-short", "test-medium"]
    assert targets_run_by(repository, *due, "MINUTES=10") == ["test-huge", "test-short"]


@pytest.mark.parametrize(
    ("arguments", "passes", "ran"),
    [
        ("SUITE=short ARGS=-kone", True, ["test-short"]),
        ("SUITE=foreign", False, []),
        ("SUITE=unknown", False, []),
        ("SUITE=due MINUTES=1h", False, []),
    ],
)
def test_only_a_whole_run_is_recorded(repository, arguments, passes, ran):
    assert targets_run_by(repository, "test-long", *arguments.split(), passes=passes) == ran
    assert git(repository, "status", "--porcelain") == ""


def test_results_of_two_machines_merge(repository):
    start = git(repository, "rev-parse", "HEAD")
    for suite in ("short", "medium"):
        git(repository, "switch", "--create", suite, start)
        targets_run_by(repository, "test-long", f"SUITE={suite}")
        commit(repository, {})
    git(repository, "merge", "short")
    results = listed_results(repository)
    assert {suite for suite in results if "passed" in results[suite]} == {"short", "medium"}
