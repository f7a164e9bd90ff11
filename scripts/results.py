"""The results of long suites and of a release's parts, which `tests/results.tsv` keeps.

The file has each target's latest run, and what the gate needs. Git merges it by union, so it may
also have older or repeated lines, in any order, until the next run prunes it.

A `+` after a commit marks uncommitted changes. A run with `ARGS`, or by a suite's own target, is
not recorded.
"""

import hashlib
import os
import re
import stat
import subprocess
import threading
from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Final, NamedTuple

from run_parts import Outcome
from version import ROOT

FILE: Final = ROOT / "tests" / "results.tsv"
WITHOUT_RESULTS: Final = f":!{FILE.relative_to(ROOT)}"
"""The pathspec of all other files."""

_MANUAL: Final = (
    "docs",
    "changes",
    "README.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "SECURITY.md",
    "scripts/site",
    "bench/*.md",
    "bench/results.jsonl",
    "bench/planned/results.jsonl",
    "bench/planned/earlier.jsonl",
    "bench/trouble/results.jsonl",
)
_FOLDERS_OF_PARTS: Final = {
    "test": ("unit", "conformance", "programs", "e2e", "smoke"),
    "test-simulation": ("simulation", "property"),
    "test-lab": ("lab", "interop", "integration", "deploy"),
    "test-tools": ("tools", "contract", "image"),
    "test-image-python": ("unit", "integration"),
    "test-ui": ("ui",),
    "test-kernel-short": ("kernel",),
    "test-ovn-short": ("ovn",),
    "envtest": ("envtest", "roles", "integration", "e2e", "contract"),
    "test-nodes": ("nodes",),
    "test-kubeadm": ("kubeadm",),
    "test-upgrades": ("lab", "nodes"),
    "test-newest": ("envtest", "roles", "integration", "e2e", "contract", "nodes", "kubeadm"),
    "site": (),
}
"""The folders of `tests/` from which a part runs tests. Any other target may run all of them."""

_TARGETS_OF_MANUAL: Final = ("site", "test-manual")
_TEST_FILE: Final = re.compile(r"tests/(?P<folder>\w+)/(?:\w+/)*(?P<module>test_\w+)\.py")
_IMPORT: Final = re.compile(r"^ *(?:from|import) tests\..*", re.MULTILINE)
_READ_BY_OTHERS: Final = "tests/unit/diagnostics/explain/"
"""`tests/integration/test_three_views.py` takes its cases from the parameters of these tests."""
_SELECTING: Final = ("ARGS", "PYTEST_ADDOPTS")
_DIGEST_LENGTH: Final = 16
_WRITING: Final = threading.Lock()
"""A part in the background ends in a thread of its own."""


class GitError(Exception):
    """A git command failed; the text has its output."""


class Tree(NamedTuple):
    """The state of the working tree. The digests cover contents, so they survive a rebase."""

    commit: str
    """With `+` if there are uncommitted changes."""
    files: dict[str, str]
    """The digest of each file, apart from the manual and the results."""
    lone_tests: dict[str, str]
    """The folder of each file of tests that no other file imports."""
    manual: str

    def code_of(self, target: str) -> str:
        """Return the digest of the files on which a target's result depends."""
        folders = _FOLDERS_OF_PARTS.get(target, {*self.lone_tests.values()})
        foreign = {name for name, folder in self.lone_tests.items() if folder not in folders}
        return _combine({name: self.files[name] for name in self.files.keys() - foreign})


class Run(NamedTuple):
    """One line of the file."""

    finished: str
    target: str
    result: str
    seconds: str
    commit: str
    code: str
    manual: str

    @property
    def has_passed(self) -> bool:
        """Whether the target succeeded."""
        return self.result == "passed"


def git(*arguments: str | os.PathLike[str]) -> str:
    """Run git in the repository, and return its output."""
    done = subprocess.run(
        ["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=False
    )
    if done.returncode:
        raise GitError(f"git {arguments[0]} failed: {(done.stderr or done.stdout).strip()}")
    return done.stdout.rstrip()


def uncommitted_changes() -> str:
    """Return the files that differ from the last commit, apart from the results."""
    return git("status", "--porcelain", "--untracked-files=normal", "--", WITHOUT_RESULTS)


def current_tree() -> Tree:
    """Return the commit and the digests of the files as they are now."""
    files = _digests(WITHOUT_RESULTS, *(f":!{path}" for path in _MANUAL))
    return Tree(
        commit=git("rev-parse", "--short=8", "HEAD") + ("+" if uncommitted_changes() else ""),
        files=files,
        lone_tests=_lone_tests([name for name in files if name.endswith(".py")]),
        manual=_combine(_digests(*_MANUAL)),
    )


def _lone_tests(sources: list[str]) -> dict[str, str]:
    imported: set[str] = set()
    for name in sources:
        for line in _IMPORT.findall((ROOT / name).read_text(encoding="utf-8")):
            imported.update(re.findall(r"\w+", line))
    unread = (name for name in sources if not name.startswith(_READ_BY_OTHERS))
    tests = filter(None, map(_TEST_FILE.fullmatch, unread))
    return {test[0]: test["folder"] for test in tests if test["module"] not in imported}


def _digests(*pathspecs: str) -> dict[str, str]:
    names = git("ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", *pathspecs)
    digests = {}
    for name in names.split("\0"):
        path = ROOT / name
        if path.is_symlink() or path.is_file():
            content = bytes(path.readlink()) if path.is_symlink() else path.read_bytes()
            is_executable = bool(path.lstat().st_mode & stat.S_IXUSR)
            digests[name] = hashlib.sha256(bytes([is_executable]) + content).hexdigest()
    return digests


def _combine(digests: dict[str, str]) -> str:
    return hashlib.sha256(repr(sorted(digests.items())).encode()).hexdigest()[:_DIGEST_LENGTH]


def selecting_variable() -> str | None:
    """Return a variable that is set and may leave tests out. Such a run proves too little."""
    return next((name for name in _SELECTING if os.environ.get(name)), None)


def record(tree: Tree, outcome: Outcome) -> None:
    """Add the outcome of a run that began on this tree, and prune the file."""
    run = Run(
        finished=f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}",
        target=outcome.target,
        result="passed" if outcome.has_passed else "FAILED",
        seconds=f"{outcome.seconds:.0f}",
        commit=tree.commit,
        code=tree.code_of(outcome.target),
        manual=tree.manual,
    )
    with _WRITING:
        with FILE.open("a", encoding="utf-8") as file:
            file.write("\t".join(run) + "\n")
        prune(tree)


def prune(tree: Tree) -> None:
    """Keep each target's latest run, its latest on this tree, and what makes them reruns."""
    kept: list[Run | None] = []
    for target in sorted({run.target for run in _runs()}):
        for run in filter(None, (latest_run_on(tree, target), latest_run(target))):
            kept += [_failure_before(run), run]
    runs = sorted(dict.fromkeys(filter(None, kept)), key=lambda run: run.finished)
    lines = ("\t".join(row) + "\n" for row in (Run._fields, *runs))
    FILE.write_text("".join(lines), encoding="utf-8")


def latest_run(target: str) -> Run | None:
    """Return a target's latest run, on whichever files."""
    return next(_newest_first(target), None)


def latest_run_on(tree: Tree, target: str) -> Run | None:
    """Return a target's latest run on those files of this tree on which its result depends."""
    code = tree.code_of(target)
    runs = (run for run in _newest_first(target) if run.code == code)
    if target in _TARGETS_OF_MANUAL:
        runs = (run for run in runs if run.manual == tree.manual)
    return next(runs, None)


def is_failing(target: str) -> bool:
    """Return whether a target's latest run has failed. One that has never run is not failing."""
    run = latest_run(target)
    return run is not None and not run.has_passed


def is_rerun(run: Run) -> bool:
    """Return whether a run passed although its target has also failed on the same files."""
    return _failure_before(run) is not None


def _failure_before(run: Run) -> Run | None:
    failures = (
        other
        for other in _newest_first(run.target)
        if not other.has_passed and (other.code, other.manual) == (run.code, run.manual)
    )
    return next(failures, None) if run.has_passed else None


def _newest_first(target: str) -> Iterator[Run]:
    """Within one second, the later line is the newer run."""
    runs = sorted(_runs(), key=lambda run: run.finished)
    return (run for run in reversed(runs) if run.target == target)


def _runs() -> list[Run]:
    rows = (tuple(line.split()) for line in FILE.read_text(encoding="utf-8").splitlines())
    return [Run(*row) for row in rows if row and row != Run._fields]
