"""Which cases a release must measure again."""

import subprocess
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Final

import grimp

from bench.cases import CASES, Case
from bench.programs import ROOT
from bench.readme import README_CASES
from bench.saved import Run

_SHARED: Final = ("requirements/run.txt", "requirements/python.txt")
_PACKAGES_OF: Final = {
    "controller": ("controller", "platform", "decisions", "model"),
    "speaker": ("speaker", "platform", "decisions", "protocols", "model"),
    "commands": ("cli", "diagnostics", "platform", "decisions", "model"),
}


def outdated_cases(run: Run, root: Path = ROOT) -> Iterator[str]:
    """Yield the README's cases, and those whose program or own code has changed since."""
    graph = grimp.build_graph("bench", cache_dir=None)
    for name, case in CASES.items():
        commit = run.commit_of(name)
        paths = [*_SHARED, *(f"src/ferrolb/{one}" for one in _PACKAGES_OF[case.program])]
        paths += _own_files(case, graph)
        if name in README_CASES or not commit or _has_changed(commit, paths, root):
            yield name


def _own_files(case: Case, graph: grimp.ImportGraph) -> list[str]:
    function = case.measure.func if isinstance(case.measure, partial) else case.measure
    modules = {function.__module__, *graph.find_upstream_modules(function.__module__)}
    return [f"{module.replace('.', '/')}.py" for module in modules]


def _has_changed(commit: str, paths: list[str], root: Path) -> bool:
    """A commit that Git does not know counts as changed."""
    argv = ["git", "diff", "--quiet", commit, "--", *paths]
    return subprocess.run(argv, cwd=root, capture_output=True, check=False).returncode != 0
