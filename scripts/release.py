"""Make a release: release.py VERSION PART...; `make release VERSION=1.2.3` runs it.

Commits the newest libraries and the new version, runs the parts that this tree has not passed,
and tags only when all have. It refuses while any other long suite is failing, and if the
README's figures were measured with other code. A second call resumes. It pushes nothing.
"""

import os
import re
import shutil
import subprocess
import sys
import zlib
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
    RELEASED_CODE,
    RELEASED_DIGEST,
    RELEASED_VALUES,
    ROOT,
    VERSION_FILE,
    image_name,
    last_release,
    manifest_for,
    record_released_code,
    set_chart_version,
    set_version,
    source_digest,
)

_VERSION: Final = re.compile(r"\.".join(["(0|[1-9][0-9]{0,8})"] * 3))
_README: Final = ROOT / "README.md"
_MEASURED: Final = re.compile(r"<!-- figures -->\s+\|[^|]*\| FerroLB ([^|]+) \|")
"""The version in the head of the README's table."""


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
    os.environ["SEED"] = str(_first_seed(version))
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


def _first_seed(version: str) -> int:
    """Each release has new seeds, and keeps them: a fault must not vanish with the next draw."""
    return zlib.crc32(version.encode())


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
    values = RELEASED_VALUES / f"{version}.yaml"
    files = [CHANGELOG, *IMAGE_FILES, CHART / "Chart.yaml", values, VERSION_FILE, RELEASED_DIGEST]
    files += [RELEASED_CODE, _README]
    with _rollback_on_failure(files):
        write_section(version, UNRELEASED)
        for path in IMAGE_FILES:
            path.write_text(manifest_for(image_name(version), path), encoding="utf-8")
        set_chart_version(CHART, version, version)
        shutil.copyfile(CHART / "values.yaml", values)
        set_version(VERSION_FILE, version)
        RELEASED_DIGEST.write_text(f"{source_digest()}\n", encoding="utf-8")
        _label_figures(version)
        if results.uncommitted_changes():
            git("add", "--", *files)
            git("commit", "--message", f"Prepare the release of {version}")


def _label_figures(version: str) -> None:
    """Give the README's table this version, which it gets only if this code was measured."""
    record_released_code(version)
    if subprocess.run(["make", "docs"], cwd=ROOT, check=False).returncode:
        raise ReleaseError("make docs failed, so the README's table may be outdated")
    measured = measured_version()
    if measured != version and os.environ.get("OLD_FIGURES") != "1":
        raise ReleaseError(
            f"the README's figures are of FerroLB {measured}, not of the code of {version}\n"
            '  Run make bench and make bench ARGS="--case planned", and commit the results.\n'
            "  To release the table with its present label instead, add OLD_FIGURES=1."
        )


def measured_version() -> str:
    """Return the version of FerroLB that the README's table names."""
    found = _MEASURED.search(_README.read_text(encoding="utf-8"))
    if not found:
        raise ReleaseError("README.md has no table of figures that names FerroLB's version")
    return found[1]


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
