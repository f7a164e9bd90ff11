"""Check that no file imports a test file: check_test_imports.py [ROOT]. Part of `make check`.

A test file that others import cannot be changed or deleted by itself.
"""

import ast
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Final

_FOLDERS: Final = ("tests", "bench", "scripts")


def main(arguments: list[str]) -> int:
    """Print the problems, a line each; return the exit status."""
    root = Path(arguments[0] if arguments else Path(__file__).parent.parent).resolve()
    problems = list(_problems(root))
    for problem in problems:
        sys.stderr.write(f"error: {problem}\n")
    return 1 if problems else 0


def _problems(root: Path) -> Iterator[str]:
    for folder in _FOLDERS:
        for file in sorted((root / folder).rglob("*.py")):
            for name in sorted(set(_imported_tests(file.read_text(encoding="utf-8")))):
                yield (
                    f"{file.relative_to(root)} imports {name}; move what they share into "
                    "tests/support, or into a module beside the tests"
                )


def _imported_tests(source: str) -> Iterator[str]:
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Import(names=names):
                paths = [alias.name for alias in names]
            case ast.ImportFrom(module=module, names=names):
                paths = [f"{module or ''}.{alias.name}" for alias in names]
            case _:
                continue
        for path in paths:
            yield from (part for part in path.split(".") if part.startswith("test_"))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
