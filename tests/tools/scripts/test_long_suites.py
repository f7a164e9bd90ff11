"""`make test-long`: which suites run, and what is remembered of them."""

import re

import pytest
from tests.support.small_repository import (
    ROOT,
    commit,
    git,
    make_repository,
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
