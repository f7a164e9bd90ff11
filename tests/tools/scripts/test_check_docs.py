import subprocess
import sys
from pathlib import Path
from typing import Final

import pytest

SCRIPT: Final = Path(__file__).parents[3] / "scripts" / "check_docs.py"


@pytest.fixture
def project(tmp_path: Path) -> Path:
    write(tmp_path, "README.md", "[Pools](docs/pools.md#sharing-an-address)" + 49 * " word")
    write(tmp_path, "docs/contents.md", "[Pools](pools.md)")
    write(tmp_path, "docs/pools.md", "# Pools\n\n## Sharing an `address`\n\n[home](../README.md)")
    write(tmp_path, "src/pools.py", '"""Why: docs/pools.md."""')
    return tmp_path


def write(root: Path, name: str, text: str) -> None:
    file = root / name
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text + "\n", encoding="utf-8")


def problems(root: Path) -> list[str]:
    command = [sys.executable, str(SCRIPT), str(root)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    lines = done.stderr.splitlines()
    assert done.returncode == (1 if lines else 0)
    return [line.removeprefix("error: ") for line in lines]


def test_links_that_lead_somewhere_pass(project: Path) -> None:
    assert problems(project) == []


@pytest.mark.parametrize(
    ("name", "text", "problem"),
    [
        ("CONTRIBUTING.md", "[gone](docs/gone.md)", "CONTRIBUTING.md: docs/gone.md is not there"),
        ("docs/pools.md", "[README](README.md)", "docs/pools.md: README.md is not there"),
        (
            "docs/pools.md",
            "# Pools",
            "README.md: docs/pools.md#sharing-an-address names no heading",
        ),
        ("src/pools.py", "# see docs/gone.md", "src/pools.py: docs/gone.md is not there"),
        ("Makefile", "run: ; scripts/gone.sh", "Makefile: scripts/gone.sh is not there"),
        ("docs/new.md", "# New", "docs/contents.md: no link to docs/new.md"),
    ],
)
def test_a_dead_link_file_name_or_unlisted_page_is_named(
    project: Path, name: str, text: str, problem: str
) -> None:
    write(project, name, text)
    assert problem in problems(project)


def test_examples_and_other_sites_are_not_followed(project: Path) -> None:
    example = (
        "```\n# Sharing\n[gone](gone.md)\n```\n`[gone](gone.md)` [site](https://example.org/gone)"
    )
    write(project, "CONTRIBUTING.md", example)
    assert problems(project) == []


def test_headings_of_one_name_are_numbered(project: Path) -> None:
    write(project, "CONTRIBUTING.md", "# Test\n# Test\n[first](#test) [second](#test-1)")
    assert problems(project) == []
    write(project, "CONTRIBUTING.md", "# Test\n[second](#test-1)")
    assert problems(project) == ["CONTRIBUTING.md: #test-1 names no heading"]


LINK: Final = "[Pools](docs/pools.md) "
LIMIT: Final = "the limit is one for every 50 words"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (2 * (LINK + 49 * "word "), []),
        (
            f"{LINK}{48 * 'word '} - <!-- no prose -->\n```\nno prose\n```",
            [f"1 links in 49 words outside tables; {LIMIT}", f"1 links in 49 words; {LIMIT}"],
        ),
        (f"{LINK}\n| {49 * 'word '}|", [f"1 links in 1 words outside tables; {LIMIT}"]),
        (f"word\n| {LINK}|", [f"1 links in 2 words; {LIMIT}"]),
        (50 * (LINK + 49 * "word "), []),
        (51 * (LINK + 49 * "word "), ["51 links; the limit is 50"]),
    ],
    ids=["enough words", "one word short", "words in a table", "link in a table", "50", "51"],
)
def test_an_entry_page_has_few_links(project: Path, text: str, expected: list[str]) -> None:
    write(project, "README.md", text)
    assert problems(project) == [f"README.md: {problem}" for problem in expected]


def test_other_pages_may_have_many_links(project: Path) -> None:
    write(project, "CONTRIBUTING.md", 60 * LINK)
    assert problems(project) == []
