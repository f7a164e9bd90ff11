"""Check that every rule has a test, and print the tests of each. With --check it only checks.

Usage: generate_conformance.py [--check]

The rules are in tests/rules.toml. A test names its own: `@pytest.mark.rule("REQ-10", "S-11")`.
Every rule has a test or says what it waits for, and no file cites a rule that is not defined.
No file in src/ cites a rule: its reader should find the fact in place.
"""

import ast
import re
import sys
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

_ROOT: Final = Path(__file__).resolve().parent.parent
_RULES: Final = _ROOT / "tests" / "rules.toml"
_CITED: Final = re.compile(r"\b(?:REQ|[BCDRSW])-\d+\b")
_ID: Final = re.compile(r"\b[A-Z]+-\d+\b")
_CITING: Final = (".md", ".py", ".sh")
"""Files of these kinds are searched for rules that they cite."""


class Rule(NamedTuple):
    """One rule as tests/rules.toml has it."""

    text: str
    waits_for: str = ""
    """What the rule, or the rest of it, still needs; empty if it holds."""


def main(arguments: list[str]) -> int:
    """Print the problems, or else the tests of each rule; return the exit status."""
    rules = _rules()
    tests = _tests_by_rule()
    problems = list(_problems(rules, tests))
    for problem in problems:
        sys.stderr.write(f"error: {problem}\n")
    if problems:
        return 1
    if "--check" not in arguments:
        for name, rule in rules.items():
            waits = [f"waits for {rule.waits_for}"] if rule.waits_for else []
            sys.stdout.writelines(f"{name} {line}\n" for line in [*tests.get(name, []), *waits])
    return 0


def _rules() -> dict[str, Rule]:
    subjects = tomllib.loads(_RULES.read_text(encoding="utf-8"))
    return {
        name: Rule(**value) if isinstance(value, dict) else Rule(value)
        for subject in subjects.values()
        for name, value in subject.items()
    }


def _tests_by_rule() -> dict[str, list[str]]:
    found: dict[str, list[str]] = {}
    for file in sorted((_ROOT / "tests").rglob("test_*.py")):
        where = file.relative_to(_ROOT).as_posix()
        for test, name in _marked(ast.parse(file.read_text(encoding="utf-8"))):
            found.setdefault(name, []).append(f"{where}::{test}" if test else where)
    return found


def _marked(module: ast.Module) -> Iterator[tuple[str, str]]:
    """Yield each marked test with each of its rules; a mark on the whole file has no test."""
    for node in ast.walk(module):
        match node:
            case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
                test, marks = node.name, node.decorator_list
            case ast.Assign(targets=[ast.Name(id="pytestmark")], value=value):
                test, marks = "", value.elts if isinstance(value, ast.List) else [value]
            case _:
                continue
        if any(ast.unparse(mark) == "pytest.mark.long" for mark in marks):
            continue  # a rule needs a test that CI runs
        for mark in marks:
            if isinstance(mark, ast.Call) and ast.unparse(mark.func) == "pytest.mark.rule":
                yield from ((test, ast.literal_eval(name)) for name in mark.args)


def _problems(rules: dict[str, Rule], tests: dict[str, list[str]]) -> Iterator[str]:
    for name, rule in rules.items():
        if name not in tests and not rule.waits_for:
            yield f"no test is marked with {name}, and tests/rules.toml gives it no `waits_for`"
    for name in sorted(tests.keys() - rules.keys()):
        yield f"{tests[name][0]} is marked with {name}, which tests/rules.toml does not define"
    for file in _citing_files():
        for name in sorted({*_CITED.findall(file.read_text(encoding="utf-8"))} - rules.keys()):
            where = file.relative_to(_ROOT).as_posix()
            yield f"{where} cites {name}, which tests/rules.toml does not define"
    yield from _cited_in_source(rules)


def _cited_in_source(rules: dict[str, Rule]) -> Iterator[str]:
    for file in sorted((_ROOT / "src").rglob("*.py")):
        where = file.relative_to(_ROOT).as_posix()
        for name in sorted({*_ID.findall(file.read_text(encoding="utf-8"))} & rules.keys()):
            yield f"{where} cites {name}; state the fact in words instead"


def _citing_files() -> Iterator[Path]:
    yield from sorted(_ROOT.glob("*.md"))
    for folder in ("bench", "changes", "docs", "scripts", "src", "tests"):
        yield from sorted(
            file
            for file in (_ROOT / folder).rglob("*")
            if file.suffix in _CITING and file.is_file()
        )


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
