"""Break code on purpose, and show which breaks the quick tests miss: `make mutate`.

One run of the tests finds out which of them reach the statement of each sampled mutant. Only those
then run for that mutant. Programs that a test starts as processes have no mutant.
The logs are in build/mutate. The verdicts are:

  caught     a test failed twice
  endless    a test used far more CPU time than usual; this also counts as noticed
  survived   all tests that reach the statement passed
  unreached  no test reaches it
  undecided  no test had failed when --seconds were used up
  timeout    a test waited for too long, which may be due to load
  crashed    the tests' process ended in another way

mutmut proposes the mutants. It changes only functions and methods, and of the decorated ones only
static and class methods. So it leaves out properties, context managers, cached functions,
constants, tables and the defaults of fields. Nor does it change what stands inside `len()` or
`isinstance()`. This script calls an internal function of mutmut, so test it after an upgrade.
"""

import argparse
import ast
import difflib
import hashlib
import json
import signal
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from dataclasses import dataclass
from fnmatch import fnmatchcase
from functools import partial
from pathlib import Path
from typing import Any

from mutmut.mutation.file_mutation import create_mutations

ROOT = Path(__file__).resolve().parent.parent
SOURCE = ROOT / "src" / "ferrolb"
LOGS = ROOT / "build" / "mutate"


@dataclass(frozen=True)
class Scope:
    """Packages to mutate, and the tests that must notice it."""

    packages: tuple[str, ...]
    tests: tuple[str, ...]
    """Files and folders below tests/, all of which `make test` runs."""
    size: int = 40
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
    "controller": Scope(
        packages=("controller",),
        tests=("unit/controller", "conformance", "programs"),
    ),
    "speaker": Scope(
        packages=("speaker",),
        tests=("unit/speaker", "conformance", "programs"),
    ),
    "protocols": Scope(
        packages=("protocols",),
        tests=("unit/protocols", "unit/decisions", "unit/speaker", "conformance", "programs"),
    ),
    "announcing": Scope(
        packages=("decisions/announce", "decisions/election", "decisions/failover"),
        tests=("unit/decisions", "unit/speaker", "unit/controller", "conformance", "programs"),
    ),
}

VERDICT_BY_SIGNAL: dict[int, str] = {signal.SIGPROF: "endless", signal.SIGALRM: "timeout"}

TestsByFile = dict[str, dict[str, float]]
"""The CPU time of some tests, by file and test."""


@dataclass(frozen=True)
class Mutant:
    """One small change of a file."""

    name: str
    path: Path
    line: int
    source: str
    """The whole file, with the change."""

    def diff(self) -> str:
        """Return the changed lines and those around them."""
        before = self.path.read_text(encoding="utf-8").splitlines()
        _, _, *lines = difflib.unified_diff(before, self.source.splitlines(), n=2, lineterm="")
        return "\n".join(lines)


def mutations_in(path: Path) -> Iterator[tuple[str, Path, Any, Any]]:
    """Yield the name, file, syntax tree and mutmut's description of each possible mutant."""
    tree, mutations, _, _ = create_mutations(str(path), path.read_text(encoding="utf-8"))
    module = ".".join(path.relative_to(SOURCE).with_suffix("").parts)
    counts: Counter[str] = Counter()
    for mutation in mutations:
        function = getattr(mutation.contained_by_top_level_function, "name", None)
        if function and mutation.source_span:
            counts[function.value] += 1
            yield f"{module}.{function.value}.{counts[function.value]}", path, tree, mutation


def draw(scope: Scope, args: argparse.Namespace) -> list[Mutant]:
    """Return a sample that stays nearly the same when other mutants come or go."""
    paths = [path for package in scope.packages for path in (SOURCE / package).rglob("*.py")]
    possible = [each for path in paths for each in mutations_in(path)]
    named = [each for each in possible if any(fnmatchcase(each[0], p) for p in args.only)]
    named.sort(key=lambda each: hashlib.sha256(f"{args.seed} {each[0]}".encode()).digest())
    sample = []
    for name, path, tree, mutation in sorted(named[: args.size or scope.size]):
        changed = tree.deep_replace(mutation.original_node, mutation.mutated_node)
        sample.append(Mutant(name, path, mutation.source_span.start_line, changed.code))
    say(f"drew {len(sample)} of {len(named)} mutants in {', '.join(scope.packages)}")
    return sample


def instrument(path: Path, mutants: list[Mutant]) -> str:
    """Return the file's text, in which the statement of each of its mutants reports its runs."""
    tree = ast.parse(path.read_text(encoding="utf-8"))
    statements = [  # the outer ones first
        (block, statement)
        for node in ast.walk(tree)
        for _, block in ast.iter_fields(node)
        if isinstance(block, list)
        for statement in block
        if isinstance(statement, ast.stmt)
    ]
    for mutant in (each for each in mutants if each.path == path):
        around = [(b, s) for b, s in statements if s.lineno <= mutant.line <= (s.end_lineno or 0)]
        block, statement = around[-1]
        if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef):  # a parameter's default
            block, statement = statement.body, statement.body[0]
        report = ast.parse(f"__import__('__main__').reached.add({mutant.name!r})")
        block.insert(block.index(statement), report.body[0])
    return ast.unparse(tree)


def run_trial(name: str, **order: object) -> dict[str, Any]:
    """Have a new process carry out this order, and return its result."""
    log = LOGS / f"{name}.log"
    with tempfile.TemporaryDirectory() as folder, log.open("w", encoding="utf-8") as out:
        order_file, result_file = Path(folder, "order"), Path(folder, "result")
        order_file.write_text(json.dumps(order), encoding="utf-8")
        command = [sys.executable, "-P", "scripts/mutant_trial.py", order_file, result_file]
        process = subprocess.run([*map(str, command)], stdout=out, stderr=out, check=False)
        if result_file.exists():
            return dict(json.loads(result_file.read_text(encoding="utf-8")))
    return {"verdict": VERDICT_BY_SIGNAL.get(-process.returncode, "crashed")}


def find_tests(
    mutants: list[Mutant], folders: set[str], pool: ThreadPoolExecutor
) -> dict[str, TestsByFile]:
    """Return the passing tests that reach each mutant."""
    sources = {str(path): instrument(path, mutants) for path in {each.path for each in mutants}}

    def survey(folder: str) -> dict[str, Any]:
        name = folder.replace("/", "-")
        result = run_trial(name, sources=sources, paths=[f"tests/{folder}"])
        if not result.get("has_passed"):
            say(f"warning: left out what fails without a mutant: see build/mutate/{name}.log")
        return result

    tests: dict[str, TestsByFile] = {each.name: defaultdict(dict) for each in mutants}
    for result in pool.map(survey, sorted(folders)):
        for test, (cpu_s, names) in result.get("tests", {}).items():
            for name in names:
                tests[name][test.partition("::")[0]][test] = cpu_s
    return tests


def judge(mutant: Mutant, scope: Scope, tests: dict[str, TestsByFile], budget_s: float) -> str:
    """Print and return what became of a mutant."""
    folders = tuple(f"tests/{folder}" for folder in scope.tests)
    files = {file: each for file, each in tests[mutant.name].items() if file.startswith(folders)}
    result = {"verdict": "unreached"}
    if files:
        sources = {str(mutant.path): mutant.source}
        result = run_trial(mutant.name, sources=sources, files=files, budget_s=budget_s)
    details = f" by {result['by']}" if "by" in result else f"\n{mutant.diff()}\n"
    say(f"# {mutant.name}: {result['verdict']}{details}")
    return result["verdict"]


def score(verdicts: Counter[str]) -> str:
    """Return the share of noticed mutants, in words."""
    if not verdicts:
        return "no mutant has such a name"
    noticed, size = verdicts["caught"] + verdicts["endless"], verdicts.total()
    details = ", ".join(f"{verdict}: {count}" for verdict, count in verdicts.most_common())
    return f"tests noticed {noticed} of {size}, {noticed / size:.1%} ({details})"


def say(text: str) -> None:
    """Print at once, also into a pipe."""
    print(f"{text}\n", end="", flush=True)  # noqa: T201


def main() -> None:
    """Run the scopes that the command line names."""
    parser = argparse.ArgumentParser(
        prog="make mutate", description=__doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument("--package", nargs="+", choices=SCOPES, default=SCOPES, help="default: all")
    parser.add_argument("--seed", type=int, default=1, help="chooses the sample; default: 1")
    parser.add_argument("--size", type=int, help="default: 40; allocation 300, leader-election 100")
    parser.add_argument("--only", nargs="+", default=["*"], help="names of mutants: '*.waiting.*'")
    parser.add_argument("--jobs", type=int, default=1, help="mutants at a time; default: 1")
    parser.add_argument(
        "--seconds",
        type=float,
        default=60,
        help="CPU time after which no further test file runs for a mutant; default: 60",
    )
    args = parser.parse_args()
    if args.jobs < 1 or (args.size is not None and args.size < 1):
        parser.error("--size and --jobs must be at least 1")
    LOGS.mkdir(parents=True, exist_ok=True)
    with ProcessPoolExecutor(args.jobs) as processes:
        drawn = {name: processes.submit(draw, SCOPES[name], args) for name in args.package}
    samples = {name: future.result() for name, future in drawn.items()}
    mutants = [mutant for sample in samples.values() for mutant in sample]
    folders = {folder for name in samples if samples[name] for folder in SCOPES[name].tests}
    with ThreadPoolExecutor(args.jobs) as pool:
        tests = find_tests(mutants, folders, pool)
        for name, sample in samples.items():
            verdict_of = partial(judge, scope=SCOPES[name], tests=tests, budget_s=args.seconds)
            say(f"\n{name}, seed {args.seed}: {score(Counter(pool.map(verdict_of, sample)))}\n")


if __name__ == "__main__":
    main()
