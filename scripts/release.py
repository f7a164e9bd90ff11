"""Make a release: what `make release VERSION=1.2.3` runs.

Moves the fragments of `changes/` into `CHANGELOG.md`, sets the version, commits and tags. It pushes
nothing. If it refuses or fails, the repository is unchanged.
"""

import re
import subprocess
import sys
import textwrap
from datetime import UTC, datetime
from pathlib import Path
from typing import Final, NamedTuple

from version import (
    CHART,
    IMAGE_FILES,
    RELEASED_DIGEST,
    ROOT,
    VERSION_FILE,
    image_name,
    last_release,
    manifest_for,
    set_chart_version,
    set_version,
    source_digest,
)

_CHANGELOG: Final = ROOT / "CHANGELOG.md"
_KINDS: Final = {
    "highlight": "Highlights",
    "action": "Required actions",
    "added": "Added",
    "changed": "Changed",
    "removed": "Removed",
    "fixed": "Fixed",
}
"""The heading for each kind of fragment, in the changelog's order."""
_VERSION: Final = re.compile(r"\.".join(["(0|[1-9][0-9]{0,8})"] * 3))


class ReleaseError(Exception):
    """No release was made; the text says why."""


class _Fragment(NamedTuple):
    kind: str
    group: str
    """The text of its heading, which for a fix is the symptom; empty if it has none."""
    entries: list[str]


def release(version: str) -> None:
    """Commit and tag `version`."""
    if _numbers(version) <= _numbers(last_release()):
        raise ReleaseError(f"{version} is not newer than the last release, {last_release()}")
    _check_repository(f"v{version}")
    fragments = _read_fragments()
    start = _git("rev-parse", "HEAD")
    versioned = [*IMAGE_FILES, CHART / "Chart.yaml", VERSION_FILE]
    touched = [_CHANGELOG, *versioned, RELEASED_DIGEST, *fragments]
    before = {path: path.read_bytes() for path in touched if path.exists()}
    try:
        _write(version, fragments)
        _git("add", "--", *touched)
        _git("commit", "--message", f"Release {version}")
        _git("tag", "--annotate", "--message", f"Release {version}", f"v{version}")
    except BaseException:  # also Ctrl-C at a prompt for the signing key
        for path in touched:
            if path in before:
                path.write_bytes(before[path])
            else:
                path.unlink(missing_ok=True)
        _git("reset", "--quiet", start)
        raise


def _numbers(version: str) -> tuple[int, ...]:
    found = _VERSION.fullmatch(version)
    if not found:
        raise ReleaseError(f"{version!r} is not a version; example: make release VERSION=1.2.3")
    return tuple(map(int, found.groups()))


def _check_repository(tag: str) -> None:
    if not (ROOT / ".git").exists():
        raise ReleaseError(f"{ROOT} is not a git repository")
    if changed := _git("status", "--porcelain", "--untracked-files=normal"):
        raise ReleaseError(f"commit or remove these changes first:\n{changed}")
    if _git("tag", "--list", tag):
        raise ReleaseError(f"the tag {tag} exists already")


def _read_fragments() -> dict[Path, _Fragment]:
    paths = sorted((ROOT / "changes").glob("[!.]*"))
    return {path: _read_fragment(path) for path in paths if path.name != "README.md"}


def _read_fragment(path: Path) -> _Fragment:
    kind = Path(path.stem).suffix.removeprefix(".")
    if path.suffix != ".md" or kind not in _KINDS:
        raise ReleaseError(f"changes/{path.name}: name it TOPIC.{{{','.join(_KINDS)}}}.md")
    group, text = "", path.read_text(encoding="utf-8").strip()
    if text.startswith("# "):
        group, _, text = text.removeprefix("# ").partition("\n")
    if not text:
        raise ReleaseError(f"changes/{path.name} has no entry")
    if kind == "fixed" and not group:
        raise ReleaseError(f"changes/{path.name}: begin it with the line '# SYMPTOM'")
    return _Fragment(kind, group.strip(), re.split(r"\n\s*\n", text.strip()))


def _write(version: str, fragments: dict[Path, _Fragment]) -> None:
    old = _CHANGELOG.read_text(encoding="utf-8") if _CHANGELOG.exists() else "# Changelog\n"
    title, heading, releases = old.partition("\n## ")
    section = f"\n## {version} ({datetime.now(UTC):%Y-%m-%d})\n{_notes(fragments)}"
    _CHANGELOG.write_text(title + section + heading + releases, encoding="utf-8")
    for path in fragments:
        path.unlink()
    for path in IMAGE_FILES:
        path.write_text(manifest_for(image_name(version), path), encoding="utf-8")
    set_chart_version(CHART, version, version)
    set_version(VERSION_FILE, version)
    RELEASED_DIGEST.write_text(f"{source_digest()}\n", encoding="utf-8")


def _notes(fragments: dict[Path, _Fragment]) -> str:
    """Return the entries by kind and group, with links that start at the repository's root."""
    notes = ""
    for kind, heading in _KINDS.items():
        groups: dict[str, list[str]] = {}
        for fragment in fragments.values():
            if fragment.kind == kind:
                groups.setdefault(fragment.group, []).extend(fragment.entries)
        if groups:
            notes += f"\n### {heading}\n"
        for group in sorted(groups, key=bool):  # entries without a group come first
            notes += f"\n#### {group}\n\n" if group else "\n"
            for entry in groups[group]:
                notes += f"- {textwrap.indent(entry, '  ').lstrip()}\n"
    return notes.replace("](../", "](") or "\nNo user-visible changes.\n"


def _git(*arguments: str | Path) -> str:
    done = subprocess.run(
        ["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=False
    )
    if done.returncode:
        raise ReleaseError(f"git {arguments[0]} failed: {(done.stderr or done.stdout).strip()}")
    return done.stdout.rstrip()


def main(arguments: list[str]) -> int:
    """Run, and return the exit status."""
    version = " ".join(arguments)
    try:
        release(version)
    except (ReleaseError, OSError) as error:
        sys.stderr.write(f"error: {error}\n")
        return 1
    sys.stdout.write(f"Committed and tagged v{version}. To publish it: git push --follow-tags\n")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
