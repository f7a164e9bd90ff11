"""Make a release: release.py VERSION PART...; `make release VERSION=1.2.3` runs it.

Commits the newest libraries and the new version, runs the parts that this tree has not passed,
and tags only when all have. It refuses while any other long suite is failing. A second call
resumes. It pushes nothing.
"""

import os
import re
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Final

import results
from changelog import (
    CHANGELOG,
    UNRELEASED,
    FragmentError,
    fragment_files,
    unreleased_version,
    write_section,
)
from long_suites import failing_suites
from release_gate import missing_parts, rerun_targets
from results import GitError, git
from run_parts import Part, parse_part, run_parts, say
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

_VERSION: Final = re.compile(r"\.".join(["(0|[1-9][0-9]{0,8})"] * 3))


class ReleaseError(Exception):
    """No release was made; the text says why."""


def release(version: str, parts: Sequence[Part]) -> None:
    """Set `version`, run the missing parts, and tag the tree if it has passed them all."""
    _check_version(version)
    _check_repository(version)
    if variable := results.selecting_variable():
        raise ReleaseError(f"unset {variable}: a release needs all tests")
    _check_long_suites(parts)
    os.environ.pop("MAKEFLAGS", None)  # such as --ignore-errors
    if unreleased_version() is None:  # later, new pins would void the parts that have passed
        _commit_newest_pins()
    _commit_version(version)

    os.environ["FERROLB_TEST_STRICT"] = "1"
    tree = results.current_tree()
    run_parts(missing_parts(parts, tree), partial(results.record, tree))

    _check_repository(version)  # hours have passed
    _check_long_suites(parts)
    tree = results.current_tree()
    if missing := ", ".join(part.target for part in missing_parts(parts, tree)):
        raise ReleaseError(
            f"this tree has not passed {missing}\n"
            "  The same command resumes. To resume on another machine, commit tests/results.tsv."
        )
    _commit_and_tag(version, rerun_targets(parts, tree))


def _check_version(version: str) -> None:
    if _numbers(version) <= _numbers(last_release()) and version != unreleased_version():
        raise ReleaseError(f"{version} is not newer than the last release, {last_release()}")


def _numbers(version: str) -> tuple[int, ...]:
    found = _VERSION.fullmatch(version)
    if not found:
        raise ReleaseError(f"{version!r} is not a version; example: make release VERSION=1.2.3")
    return tuple(map(int, found.groups()))


def _check_repository(version: str) -> None:
    if not (ROOT / ".git").exists():
        raise ReleaseError(f"{ROOT} is not a git repository")
    if changed := results.uncommitted_changes():
        raise ReleaseError(f"commit or remove these changes first:\n{changed}")
    if git("tag", "--list", f"v{version}"):
        raise ReleaseError(f"the tag v{version} exists already")


def _check_long_suites(parts: Sequence[Part]) -> None:
    """A failing suite that is one of the parts is no obstacle: the gate runs it again."""
    if names := " ".join(failing_suites(apart_from=parts)):
        raise ReleaseError(
            f"the latest result of these long suites is FAILED: {names}\n"
            f'  Fix the cause, and run: make test-long SUITE="{names}"'
        )


def _commit_newest_pins() -> None:
    """Refresh `requirements/`: wheels have libraries inside that Debian's updates do not reach."""
    files = sorted(ROOT.glob("requirements/*.txt"))
    with _rollback_on_failure(files):
        if subprocess.run(["make", "lock"], cwd=ROOT, check=False).returncode:
            raise ReleaseError("make lock failed, so the image's libraries may be outdated")
        if results.uncommitted_changes():
            git("commit", "--message", "Pin the newest libraries of the image", "--", *files)


def _commit_version(version: str) -> None:
    """Make the tree what will be released, but for the date. The fragments stay until then."""
    files = [CHANGELOG, *IMAGE_FILES, CHART / "Chart.yaml", VERSION_FILE, RELEASED_DIGEST]
    with _rollback_on_failure(files):
        write_section(version, UNRELEASED)
        for path in IMAGE_FILES:
            path.write_text(manifest_for(image_name(version), path), encoding="utf-8")
        set_chart_version(CHART, version, version)
        set_version(VERSION_FILE, version)
        RELEASED_DIGEST.write_text(f"{source_digest()}\n", encoding="utf-8")
        if results.uncommitted_changes():
            git("add", "--", *files)
            git("commit", "--message", f"Prepare the release of {version}")


def _commit_and_tag(version: str, reruns: list[str]) -> None:
    message = f"Release {version}"
    if reruns:
        message += f"\n\nPassed only on a rerun: {', '.join(reruns)}"
    fragments = fragment_files()
    files = [CHANGELOG, results.FILE, *fragments]
    with _rollback_on_failure(files):
        write_section(version, f"{datetime.now(UTC):%Y-%m-%d}")
        for path in fragments:
            path.unlink()
        git("add", "--", *files)
        git("commit", "--message", message)
        git("tag", "--annotate", "--message", message, f"v{version}")
    say(message)


@contextmanager
def _rollback_on_failure(files: list[Path]) -> Iterator[None]:
    start = git("rev-parse", "HEAD")
    before = {path: path.read_bytes() for path in files if path.exists()}
    try:
        yield
    except BaseException:  # also Ctrl-C at a prompt for the signing key
        for path in files:
            if path in before:
                path.write_bytes(before[path])
            else:
                path.unlink(missing_ok=True)
        git("reset", "--quiet", start)
        raise


def main(version: str, *parts: str) -> int:
    """Run, and return the exit status."""
    try:
        release(version, [parse_part(part) for part in parts])
    except (ReleaseError, FragmentError, GitError, OSError) as error:
        sys.stderr.write(f"error: {error}\n")
        return 1
    say(f"Committed and tagged v{version}. To publish it: git push --follow-tags")
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
