"""Turns the fragments of `changes/` into a section of `CHANGELOG.md`."""

import re
import textwrap
from pathlib import Path
from typing import Final, NamedTuple

from version import ROOT

CHANGELOG: Final = ROOT / "CHANGELOG.md"
UNRELEASED: Final = "unreleased"
"""Stands for the date of a release that has not passed its tests yet."""

_UNRELEASED_SECTION: Final = re.compile(rf"\n## (\S+) \({UNRELEASED}\)\n.*?(?=\n## |\Z)", re.DOTALL)
_KINDS: Final = {
    "highlight": "Highlights",
    "action": "Required actions",
    "added": "Added",
    "changed": "Changed",
    "removed": "Removed",
    "fixed": "Fixed",
}
"""The heading for each kind of fragment, in the changelog's order."""


class FragmentError(Exception):
    """A fragment cannot be used; the text says why."""


class _Fragment(NamedTuple):
    kind: str
    group: str
    """The text of its heading, which for a fix is the symptom; empty if it has none."""
    entries: list[str]


def fragment_files() -> list[Path]:
    """Return the fragments, sorted by name."""
    return [path for path in sorted((ROOT / "changes").glob("[!.]*")) if path.name != "README.md"]


def unreleased_version() -> str | None:
    """Return the version whose release has begun and not ended."""
    section = _UNRELEASED_SECTION.search(_read_changelog())
    return section[1] if section else None


def write_section(version: str, date: str) -> None:
    """Put all fragments at the top of the changelog, in place of an unreleased section."""
    fragments = [_read_fragment(path) for path in fragment_files()]
    title, heading, releases = _UNRELEASED_SECTION.sub("", _read_changelog()).partition("\n## ")
    section = f"\n## {version} ({date})\n{_notes(fragments)}"
    CHANGELOG.write_text(title + section + heading + releases, encoding="utf-8")


def _read_changelog() -> str:
    return CHANGELOG.read_text(encoding="utf-8") if CHANGELOG.exists() else "# Changelog\n"


def _read_fragment(path: Path) -> _Fragment:
    kind = Path(path.stem).suffix.removeprefix(".")
    if path.suffix != ".md" or kind not in _KINDS:
        raise FragmentError(f"changes/{path.name}: name it TOPIC.{{{','.join(_KINDS)}}}.md")
    group, text = "", path.read_text(encoding="utf-8").strip()
    if text.startswith("# "):
        group, _, text = text.removeprefix("# ").partition("\n")
    if not text:
        raise FragmentError(f"changes/{path.name} has no entry")
    if kind == "fixed" and not group:
        raise FragmentError(f"changes/{path.name}: begin it with the line '# SYMPTOM'")
    return _Fragment(kind, group.strip(), re.split(r"\n\s*\n", text.strip()))


def _notes(fragments: list[_Fragment]) -> str:
    """Return the entries by kind and group, with links that start at the repository's root."""
    notes = ""
    for kind, heading in _KINDS.items():
        groups: dict[str, list[str]] = {}
        for fragment in fragments:
            if fragment.kind == kind:
                groups.setdefault(fragment.group, []).extend(fragment.entries)
        if groups:
            notes += f"\n### {heading}\n"
        for group in sorted(groups, key=bool):  # entries without a group come first
            notes += f"\n#### {group}\n\n" if group else "\n"
            for entry in groups[group]:
                notes += f"- {textwrap.indent(entry, '  ').lstrip()}\n"
    return notes.replace("](../", "](") or "\nNo user-visible changes.\n"
