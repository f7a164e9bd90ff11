"""Check the documentation: check_docs.py [ROOT]. Part of `make check`.

Every link of a Markdown file leads to a file, and to a heading of it where it names one. Every file
of the repository that documentation, code or configuration names is there. The contents page lists
every page below `docs/`. The pages that people read first are not crowded with links.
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

_CONTENTS: Final = "docs/contents.md"
_ENTRY_PAGES: Final = (
    "README.md",
    "docs/tutorial.md",
    "docs/install.md",
    "docs/production.md",
    "docs/openshift.md",
    "docs/troubleshooting.md",
)
_WORDS_PER_LINK: Final = 50
_MOST_LINKS_IN_README: Final = 50
_TARGET: Final = re.compile(r"\]\([^)]*\)")
_TABLE_ROW: Final = re.compile(r"^\|.*", re.MULTILINE)
_COMMENT: Final = re.compile(r"<!--.*?-->", re.DOTALL)


def main(arguments: list[str]) -> int:
    """Print the problems, a line each; return the exit status."""
    root = Path(arguments[0] if arguments else Path(__file__).parent.parent).resolve()
    checks = (dead_links, missing_files, unlisted_pages, crowded_pages)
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
    """Yield the pages below `docs/` that the contents page does not link to."""
    contents = root / _CONTENTS
    paths = (unquote(link).partition("#")[0] for link in _links(contents))
    listed = {contents, *((contents.parent / path).resolve() for path in paths)}
    for file in _files(root):
        if file.suffix == ".md" and root / "docs" in file.parents and file not in listed:
            yield f"{_CONTENTS}: no link to {file.relative_to(root)}"


def crowded_pages(root: Path) -> Iterator[str]:
    """Yield the entry pages that have too many links, with or without their tables."""
    for name in (name for name in _ENTRY_PAGES if (root / name).exists()):
        prose = _COMMENT.sub("", _FENCE.sub("", (root / name).read_text(encoding="utf-8")))
        for text, where in ((prose, ""), (_TABLE_ROW.sub("", prose), " outside tables")):
            links, words = _count_links_and_words(text)
            if links * _WORDS_PER_LINK > words:
                limit = f"the limit is one for every {_WORDS_PER_LINK} words"
                yield f"{name}: {links} links in {words} words{where}; {limit}"
        links, _ = _count_links_and_words(prose)
        if name == "README.md" and links > _MOST_LINKS_IN_README:
            yield f"{name}: {links} links; the limit is {_MOST_LINKS_IN_README}"


def _count_links_and_words(prose: str) -> tuple[int, int]:
    text, links = _TARGET.subn("", prose)
    return links, sum(any(map(str.isalnum, word)) for word in text.split())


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
