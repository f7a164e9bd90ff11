"""Check the documentation: check_docs.py [ROOT]. Part of `make check`.

Every link of a Markdown file leads to a file, and to a heading of it where it names one. Every file
of the repository that documentation, code or configuration names is there. The README names every
page below `docs/`.
"""

import re
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Final
from urllib.parse import unquote

_LINK: Final = re.compile(r"\]\(\s*<?([^\s()<>]+)")
_HEADING: Final = re.compile(r"#{1,6}\s+(.*?)\s*#*")
_FENCE: Final = re.compile(r"^( *)(```+|~~~+).*?^\1\2 *$", re.MULTILINE | re.DOTALL)
_CODE: Final = re.compile(r"(`+).+?\1", re.DOTALL)
_SCHEME: Final = re.compile(r"[a-z][a-z0-9+.-]*:|//", re.IGNORECASE)

_NAMED: Final = re.compile(
    r"(?<![\w./{}$*-])((?:docs|scripts)/[\w./-]*\w|(?:src|tests|bench|deploy)/[\w./-]+\.(?:py|md|json|yaml))"
    r"(?![\w/{}*$-])"
)
"""What can only be a file or folder of this repository, written from its root."""

_FOLDERS: Final = ("docs", "changes", "src", "tests", "scripts", "bench")
_READ: Final = (".md", ".py", ".sh", ".toml", ".yaml", "Makefile")
_EXAMPLES: Final = "tests/tools/scripts"
"""The tests of this check name files that are not there."""
_TEMPLATES: Final = "bench"
"""Markdown here becomes a part of a page below `docs/`, and its links count from there."""


def main(arguments: list[str]) -> int:
    """Print the problems, a line each; return the exit status."""
    root = Path(arguments[0] if arguments else Path(__file__).parent.parent).resolve()
    checks = (dead_links, missing_files, unlisted_pages)
    problems = sorted({problem for check in checks for problem in check(root)})
    for problem in problems:
        sys.stderr.write(f"error: {problem}\n")
    return 1 if problems else 0


def dead_links(root: Path) -> Iterator[str]:
    """Yield the links between files that have no target; those to other sites are not followed."""
    for file in _files(root):
        if file.suffix == ".md" and root / _TEMPLATES not in file.parents:
            for target in _links(file):
                path, _, heading = unquote(target).partition("#")
                found = (file.parent / path) if path else file
                if not found.exists():
                    yield f"{file.relative_to(root)}: {target} is not there"
                elif heading and found.suffix == ".md" and heading not in _headings(found):
                    yield f"{file.relative_to(root)}: {target} names no heading"


def missing_files(root: Path) -> Iterator[str]:
    """Yield the files of the repository that are named somewhere and are not there."""
    for file in _files(root):
        if root / _EXAMPLES in file.parents:
            continue
        text = file.read_text(encoding="utf-8")
        for name in _NAMED.findall(text):
            if not (root / name).exists():
                yield f"{file.relative_to(root)}: {name} is not there"


def unlisted_pages(root: Path) -> Iterator[str]:
    """Yield the pages below `docs/` that the README does not link to."""
    readme = root / "README.md"
    listed = {(root / unquote(link).partition("#")[0]).resolve() for link in _links(readme)}
    for file in _files(root):
        if file.suffix == ".md" and root / "docs" in file.parents and file not in listed:
            yield f"README.md: no link to {file.relative_to(root)}"


@cache
def _files(root: Path) -> tuple[Path, ...]:
    """Return the text files that people write or read."""
    found = [*root.glob("*"), *(file for name in _FOLDERS for file in (root / name).rglob("*"))]
    return tuple(sorted(file for file in found if file.name.endswith(_READ) and file.is_file()))


def _links(file: Path) -> list[str]:
    text = _CODE.sub("", _FENCE.sub("", file.read_text(encoding="utf-8")))
    return [link for link in _LINK.findall(text) if not _SCHEME.match(link)]


@cache
def _headings(file: Path) -> frozenset[str]:
    """Return the names of a file's headings, made as GitHub makes them."""
    names: dict[str, int] = {}
    found = set()
    for line in _FENCE.sub("", file.read_text(encoding="utf-8")).splitlines():
        if match := _HEADING.fullmatch(line):
            words = re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", match[1]).lower()
            name = re.sub(r"[^\w\- ]", "", words).replace(" ", "-")
            count = names[name] = names.get(name, -1) + 1
            found.add(f"{name}-{count}" if count else name)
    return frozenset(found)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
