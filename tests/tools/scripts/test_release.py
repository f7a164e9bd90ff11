"""`make release` and the tags of builds, in a repository that each test makes for itself."""

import re
import shutil
import sys
from datetime import UTC, datetime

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
    write,
)

pytestmark = pytest.mark.rule("REL-1")

FILES = {
    "src/ferrolb/__init__.py": '__version__ = "1.9.0"\n',
    "deploy/ferrolb-observer.yaml": "image: localhost/ferrolb:1.9.0\n",
    "deploy/ferrolb.yaml": "image: localhost/ferrolb:1.9.0\n",
    "deploy/base/speaker.yaml": "image: localhost/ferrolb:1.9.0\n",
    "charts/ferrolb/Chart.yaml": 'version: "1.9.0"\nappVersion: "1.9.0"\n  version: 1.0.0\n',
    "changes/README.md": "# Change fragments\n",
    "changes/a.fixed.md": "# Routes are lost\n\nA fix\nof two lines.\n",
    "changes/b.added.md": "A [feature](../docs/b.md).\n",
}
RELEASE = ("release", "VERSION=2.0.0")


def tag_of_build(folder):
    return run(folder, sys.executable, "scripts/version.py").stdout.strip()


def refusal(folder, version):
    """Return the message of a release that must fail and change nothing."""
    questions = (["show-ref"], ["status", "--porcelain"], ["diff", "HEAD"])
    before = [git(folder, *question) for question in questions]
    done = run(folder, "make", "release", f"VERSION={version}", check=False)
    assert done.returncode
    assert [git(folder, *question) for question in questions] == before
    return done.stderr


def notes_with(folder, fragments):
    """Return the notes of a release that has these further fragments."""
    commit(folder, {f"changes/{name}": text for name, text in fragments.items()})
    done = run(folder, "make", "release", "VERSION=2.0.0", check=False)
    assert not done.returncode, done.stderr
    return (folder / "CHANGELOG.md").read_text().split("\n\n", 2)[2]


@pytest.fixture
def repository(tmp_path):
    return make_repository(tmp_path / "repository", FILES)


def test_release_sets_the_version_commits_and_tags(repository):
    run(repository, "make", "release", "VERSION=1.10.0")
    assert git(repository, "log", "-1", "--format=%s") == "Release 1.10.0"
    assert git(repository, "describe") == "v1.10.0"
    assert git(repository, "status", "--porcelain") == ""
    assert git(repository, "ls-files", "changes") == "changes/README.md"
    for name in (name for name in FILES if "1.9.0" in FILES[name]):
        assert (repository / name).read_text() == FILES[name].replace("1.9.0", "1.10.0")


def test_release_refreshes_the_pins_before_its_tests_but_not_when_it_resumes(repository):
    set_recipe(repository, "lock", "echo library==2 > requirements/run.txt")
    set_recipe(repository, "test", "grep -q ==2 requirements/run.txt")
    set_recipe(repository, "site", "false")
    targets_run_by(repository, *RELEASE, passes=False)
    set_recipe(repository, "lock", "echo library==3 > requirements/run.txt")
    set_recipe(repository, "site", "true")
    assert targets_run_by(repository, *RELEASE) == ["site"]
    assert git(repository, "show", "v2.0.0:requirements/run.txt") == "library==2"
    assert tag_of_build(repository) == "2.0.0"


def test_release_is_refused_if_the_pins_cannot_be_refreshed(repository):
    set_recipe(repository, "lock", "echo half > requirements/run.txt; false")
    assert "make lock failed" in refusal(repository, "2.0.0")


def test_changelog_has_the_fragments_by_kind_and_the_newest_release_first(repository):
    run(repository, "make", "release", "VERSION=2.0.0")
    run(repository, "make", "release", "VERSION=2.0.1")
    assert re.sub(r"\d{4}-\d\d-\d\d", "DAY", (repository / "CHANGELOG.md").read_text()) == (
        "# Changelog\n\n## 2.0.1 (DAY)\n\nNo user-visible changes.\n\n## 2.0.0 (DAY)\n\n"
        "### Added\n\n- A [feature](docs/b.md).\n\n"
        "### Fixed\n\n#### Routes are lost\n\n- A fix\n  of two lines.\n"
    )


def test_changelog_begins_with_highlights_and_required_actions(repository):
    fragments = {"y.action.md": "Do it.", "z.highlight.md": "First.\n \n\nSecond.\n"}
    expected = "### Highlights\n\n- First.\n- Second.\n\n### Required actions\n\n- Do it.\n\n"
    assert notes_with(repository, fragments).startswith(f"{expected}### Added\n")


def test_fixes_of_one_symptom_share_a_heading(repository):
    fragments = {"b.fixed.md": "# A Pod exits\nOther.", "c.fixed.md": "# Routes are lost \n\nMore."}
    assert notes_with(repository, fragments).endswith(
        "### Fixed\n\n#### Routes are lost\n\n- A fix\n  of two lines.\n- More.\n\n"
        "#### A Pod exits\n\n- Other.\n"
    )


def test_entry_without_a_heading_does_not_join_another_group(repository):
    notes = notes_with(repository, {"a.added.md": "# Tools\n\nA tool."})
    assert notes.startswith("### Added\n\n- A [feature](docs/b.md).\n\n#### Tools\n\n- A tool.\n")


def test_pending_fragments_can_be_released(repository):
    pending = {path.name: path.read_text() for path in ROOT.glob("changes/[!.]*")}
    assert notes_with(repository, pending)


@pytest.mark.parametrize("version", ["", "2", "v2.0.0", "2.00.0", "2.0.0-rc1", '2.0.0" "'])
def test_malformed_version_is_refused(repository, version):
    assert "is not a version" in refusal(repository, version)


@pytest.mark.parametrize("version", ["1.9.0", "1.8.99"])
def test_old_version_is_refused(repository, version):
    assert "not newer than the last release, 1.9.0" in refusal(repository, version)


def test_existing_tag_is_refused(repository):
    git(repository, "tag", "v2.0.0")
    assert "v2.0.0 exists already" in refusal(repository, "2.0.0")


@pytest.mark.parametrize("name", ["changes/a.fixed.md", "untracked.txt"])
def test_uncommitted_change_is_refused(repository, name):
    write(repository, {name: "new"})
    assert name in refusal(repository, "2.0.0")


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("c.fix.md", "A fix."),
        ("c.added.md", "\n"),
        ("c.fixed.md", "# Only a symptom\n\n"),
        ("c.fixed.md", "No symptom."),
    ],
)
def test_unusable_fragment_is_refused(repository, name, text):
    commit(repository, {f"changes/{name}": text})
    assert name in refusal(repository, "2.0.0")


@pytest.mark.parametrize("step", ["commit", "tag"])
def test_failure_of_git_is_rolled_back(repository, step):
    git(repository, "config", f"{step}.gpgSign", "true")
    git(repository, "config", "gpg.program", "false")
    if step == "tag":  # the version and the passes stay
        targets_run_by(repository, *RELEASE, passes=False)
        assert git(repository, "log", "-1", "--format=%s") == "Prepare the release of 2.0.0"
    assert f"git {step} failed" in refusal(repository, "2.0.0")


def test_gate_has_all_of_ci_and_the_site_newest_and_upgrades():
    def parts(goal):
        command = run(ROOT, "make", "--dry-run", goal).stdout.splitlines()[-1]
        return set(re.findall(r" \+?([a-z-]+)", command.partition(".py")[2]))

    assert {"test", "site"} < parts("test-all")
    suites = {"test-newest", "test-upgrades"}
    assert parts("release") == parts("test-all") | {"check"} | suites


def test_failed_long_suites_refuse_a_release_until_they_pass(repository, tmp_path):
    add_results(repository, result_line("test-vip", "FAILED"), result_line("test-seeds", "FAILED"))
    add_results(repository, result_line("test-no-longer-a-suite", "FAILED"))
    assert 'make test-long SUITE="seeds vip"' in refusal(repository, "2.0.0")
    assert not (tmp_path / "ran").exists()
    add_results(repository, result_line("test-vip", "passed"), result_line("test-seeds", "passed"))
    assert targets_run_by(repository, *RELEASE) == ["test", "site"]


def test_a_long_suite_that_fails_meanwhile_gives_no_tag(repository):
    line = result_line("test-vip", "FAILED")
    set_recipe(repository, "test", f"printf '{line}' >> tests/results.tsv")
    assert 'SUITE="vip"' in run(repository, "make", *RELEASE, check=False).stderr
    assert git(repository, "tag") == ""


def test_the_gate_repeats_its_own_failed_suite_in_full_even_after_a_pass(repository):
    release = (*RELEASE, "GATE=test-seeds site", "MINUTES=1")
    set_recipe(repository, "site", "false")
    targets_run_by(repository, *release, passes=False)
    now = f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}"
    add_results(repository, result_line("test-seeds", "FAILED", finished=now))
    set_recipe(repository, "site", "true")
    assert targets_run_by(repository, *release) == ["test-seeds", "site"]


def test_parts_see_the_new_version_and_a_release_does_not_resume(repository, tmp_path):
    assert targets_run_by(repository, *RELEASE) == ["test", "site"]
    assert "2.0.0" in (tmp_path / "tested").read_text()
    assert "rerun" not in git(repository, "log", "-1")
    git(repository, "tag", "--delete", "v2.0.0")  # a clone may lack the tags
    assert "not newer" in refusal(repository, "2.0.0")


@pytest.fixture
def failed_site(repository):
    """A release in which `test` has passed and `site` has failed."""
    set_recipe(repository, "site", "false")
    done = run(repository, "make", *RELEASE, check=False)
    assert done.returncode
    assert "has not passed site" in done.stderr
    assert git(repository, "tag") == ""
    set_recipe(repository, "site", "true")
    return repository


def test_another_clone_repeats_only_the_failed_part_and_names_it(failed_site, tmp_path):
    commit(failed_site, {})
    identity = ("-c", "user.name=Test", "-c", "user.email=test@example.org")
    git(tmp_path, "clone", *identity, failed_site, "clone")
    assert targets_run_by(tmp_path / "clone", *RELEASE) == ["site"]
    assert "Passed only on a rerun: site" in git(tmp_path / "clone", "tag", "-n9")


def test_a_pass_on_this_tree_outlasts_a_later_one_on_other_files(failed_site):
    add_results(failed_site, result_line("test", "passed", finished="2999-01-01T00:00:00Z"))
    assert targets_run_by(failed_site, *RELEASE) == ["site"]
    assert git(failed_site, "tag") == "v2.0.0"


@pytest.mark.parametrize(
    ("changed", "repeated"),
    [
        ("docs/a.md", {"site", "test-manual"}),
        ("bench/trouble/results.jsonl", {"site", "test-manual"}),
        ("bench/page.py", {"site", "test"}),
        ("src/ferrolb/README.md", {"site", "test"}),
        ("tests/unit/test_a.py", {"site", "test"}),
        ("tests/lab/test_a.py", {"site", "test-manual"}),
        ("tests/lab/conftest.py", {"site", "test"}),
    ],
)
def test_a_fix_repeats_the_parts_that_it_affects(failed_site, changed, repeated):
    commit(failed_site, {changed: "new", "changes/late.added.md": "A late entry."})
    assert set(targets_run_by(failed_site, *RELEASE)) == repeated
    assert "rerun" not in git(failed_site, "log", "-1")
    assert tag_of_build(failed_site) == "2.0.0"
    changelog = (failed_site / "CHANGELOG.md").read_text()
    assert changelog.count("## 2.0.0") == changelog.count("A late entry.") == 1


@pytest.mark.parametrize(
    ("recipe", "argument"),
    [
        ("true", "ARGS=-kone"),
        ("false", "--ignore-errors"),
        ("touch new", "--silent"),
        ("touch new; git add new; git commit -m New", "--silent"),
    ],
)
def test_a_narrowed_run_or_a_change_meanwhile_gives_no_tag(repository, recipe, argument):
    set_recipe(repository, "test", recipe)
    assert "error: " in run(repository, "make", *RELEASE, argument, check=False).stderr
    assert git(repository, "tag") == ""


def test_only_released_sources_have_the_tag_of_the_release_even_without_git(repository, tmp_path):
    run(repository, "make", "release", "VERSION=2.0.0")
    copy = shutil.copytree(repository, tmp_path / "copy", ignore=shutil.ignore_patterns(".git"))
    write(copy, {"README.md": "new", "src/ferrolb/__pycache__/a.pyc": "new"})
    assert tag_of_build(copy) == "2.0.0"
    tags = set()
    changed = ["src/ferrolb/a/b.py"] * 2 + ["requirements/run.txt", "scripts/image_files/speaker"]
    for number, name in enumerate(changed):
        write(copy, {name: str(number)})
        tags.add(tag_of_build(copy))
    assert len(tags) == len(changed)
    assert all(re.fullmatch(r"2\.0\.0-[0-9a-f]{12}", tag) for tag in tags)


def test_an_edited_test_repeats_the_parts_that_may_import_it(repository):
    commit(repository, {"tests/unit/test_a.py": "from tests.lab.test_b import helper"})
    set_recipe(repository, "site", "false")
    targets_run_by(repository, *RELEASE, passes=False)
    commit(repository, {"tests/lab/test_b.py": "new"})
    assert "test" in targets_run_by(repository, *RELEASE, passes=False)
