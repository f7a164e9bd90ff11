"""Break rules on purpose, and show which breaks the quick tests miss: `make mutate`.

mutmut makes the mutants, in a copy below build/mutate, and runs for each the tests that call its
function. It changes only functions and methods, and of the decorated ones only static and class
methods. So it leaves out properties, context managers, cached functions, constants, tables and
the defaults of fields. Nor does it change what stands inside `len()` or `isinstance()`.

This script samples mutants through mutmut's internal functions, so test it after upgrading mutmut.
"""

import argparse
import contextlib
import hashlib
import json
import os
import shutil
import subprocess
import sys
from collections import Counter
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path

from mutmut.__main__ import collect_source_file_mutation_data, create_mutants
from mutmut.configuration import reset_config
from mutmut.mutation.diff_apply import get_diff_for_mutant
from mutmut.stats import status_by_exit_code
from mutmut.utils.file_utils import copy_src_dir

ROOT = Path(__file__).resolve().parent.parent


@dataclass(frozen=True)
class Scope:
    """Packages to mutate, and the tests that must notice it."""

    packages: tuple[str, ...]
    tests: tuple[str, ...]
    """Patterns of files and folders below tests/."""
    size: int
    """How many mutants a sample has by default."""


SCOPES = {
    "allocation": Scope(
        packages=("decisions/assign", "decisions/ipam"),
        tests=(
            "unit/decisions/assign",
            "unit/decisions/ipam",
            "conformance/test_allocator.py",
            "conformance/test_config_changes.py",
            "conformance/test_dual_stack.py",
            "conformance/test_pinning.py",
            "conformance/test_release.py",
            "conformance/test_services.py",
            "unit/controller/test_pool_status.py",
            "unit/controller/test_services.py",
            "unit/controller/test_status_conflicts.py",
        ),
        size=300,
    ),
    "leader-election": Scope(
        packages=("controller/leader_election",),
        tests=("unit/controller/leader_election", "unit/controller/test_election.py"),
        size=100,
    ),
}


def copy_project(scope: Scope, copy: Path) -> None:
    """Copy code and tests, with mutmut's settings for this scope.

    Of an earlier run only the mutants stay: they take a minute to make, and mutmut renews those of
    changed files.
    """
    for folder in ("src", "tests", "mutants/tests"):
        shutil.rmtree(copy / folder, ignore_errors=True)
    (copy / "mutants" / "mutmut-stats.json").unlink(missing_ok=True)
    for folder in ("src", "tests"):
        shutil.copytree(ROOT / folder, copy / folder, ignore=shutil.ignore_patterns("__pycache__"))
    tests = [path for pattern in scope.tests for path in sorted(ROOT.glob(f"tests/{pattern}"))]
    settings = {
        "source_paths": ["src"],
        "only_mutate": [f"src/ferrolb/{package}/*" for package in scope.packages],
        "pytest_add_cli_args_test_selection": [str(path.relative_to(ROOT)) for path in tests],
        # The test of a thousand Services would take a third of each survivor's time.
        "pytest_add_cli_args": ["--tb=no", "-p", "no:cacheprovider", "-k", "not a_thousand"],
        "use_git_change_detection": False,
        # A mutant counts as endless after (the usual time of its tests + constant) * multiplier.
        "timeout_constant": 3,
        "timeout_multiplier": 6,
    }
    lines = [f"{name} = {json.dumps(value)}" for name, value in settings.items()]
    project = (ROOT / "pyproject.toml").read_text(encoding="utf-8")
    (copy / "pyproject.toml").write_text("\n".join([project, "[tool.mutmut]", *lines]), "utf-8")


def read_verdicts() -> dict[str, str]:
    """Return what became of each mutant, by its name."""
    mutants, _ = collect_source_file_mutation_data(mutant_names=())
    return {name: status_by_exit_code[code] for _, name, code in mutants}


def draw(names: list[str], seed: int, size: int) -> list[str]:
    """Return a sample that stays nearly the same when other mutants come or go."""
    ranked = sorted(names, key=lambda name: hashlib.sha256(f"{seed} {name}".encode()).digest())
    return sorted(ranked[:size])


def mutate(scope: Scope, copy: Path, args: argparse.Namespace) -> str:
    """Test a sample of one scope, print each mutant that no test failed for, return the score."""
    copy_project(scope, copy)
    os.chdir(copy)
    reset_config()
    with Path(os.devnull).open("w", encoding="utf-8") as null, contextlib.redirect_stdout(null):
        copy_src_dir()
        create_mutants(args.jobs)
    names = [name for name in read_verdicts() if any(fnmatchcase(name, p) for p in args.only)]
    if not names:
        return "no mutant has such a name"
    sample = draw(names, args.seed, args.size or scope.size)

    # mutmut stops unless the tests pass without a mutant, and fail if all mutated code raises.
    log = copy / "mutmut.log"
    say(f"testing {len(sample)} of {len(names)} mutants; progress is in {log.relative_to(ROOT)}")
    command = [sys.executable, "-c", "from mutmut.__main__ import cli; cli()", "run"]
    command += ["--max-children", str(args.jobs), *sample]
    with log.open("w", encoding="utf-8") as out:
        if subprocess.run(command, stdout=out, stderr=out, check=False).returncode:
            sys.exit(f"error: mutmut failed: see {log.relative_to(ROOT)}")

    verdicts = read_verdicts()
    for name in sample:
        if verdicts[name] != "killed":
            say(f"\n# {name}: {verdicts[name]}\n{get_diff_for_mutant(name)}")
    counts = Counter(verdicts[name] for name in sample)
    noticed = counts["killed"] + counts["timeout"]
    details = ", ".join(f"{verdict}: {count}" for verdict, count in counts.most_common())
    return f"tests noticed {noticed} of {len(sample)}, {noticed / len(sample):.1%} ({details})"


def say(text: str) -> None:
    """Print at once, also into a pipe."""
    print(text, flush=True)  # noqa: T201


def main() -> None:
    """Run the scopes that the command line names."""
    parser = argparse.ArgumentParser(prog="make mutate", description=__doc__)
    parser.add_argument("--package", choices=SCOPES, help="default: one after the other")
    parser.add_argument("--seed", type=int, default=1, help="chooses the sample; default: 1")
    parser.add_argument("--size", type=int, help="default: 300 of allocation, 100 of the other")
    parser.add_argument("--only", nargs="+", default=["*"], help="names of mutants: '*.cooling.*'")
    parser.add_argument("--jobs", type=int, default=1, help="mutants at a time; default: 1")
    args = parser.parse_args()
    if args.jobs < 1 or (args.size is not None and args.size < 1):
        parser.error("--size and --jobs must be at least 1")
    for name in [args.package] if args.package else SCOPES:
        score = mutate(SCOPES[name], ROOT / "build" / "mutate" / name, args)
        say(f"\n{name}, seed {args.seed}: {score}")


if __name__ == "__main__":
    main()
