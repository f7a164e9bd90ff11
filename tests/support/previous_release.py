"""The files of the previous release, from the repository's history."""

import re
import subprocess
from pathlib import Path

from ferrolb.decisions.election import PREVIOUS_RELEASE

_ROOT = Path(__file__).parents[2]
_REVISION = f"HEAD^{{/^Release {re.escape(PREVIOUS_RELEASE.version)}}}"
"""A clone may lack the tags."""


def unpack(path: str, folder: Path) -> Path:
    """Write one of the release's files or folders below `folder`, and return its place there."""
    archive = subprocess.check_output(["git", "archive", _REVISION, path], cwd=_ROOT)
    subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
    return folder / path


def with_its_source(folder: Path) -> tuple[str, ...]:
    """Return the start of a command line that makes `python -m ferrolb` run the release."""
    return "env", "PYTHONDONTWRITEBYTECODE=", f"PYTHONPATH={unpack('src', folder)}"


def assert_has_run(folder: Path) -> None:
    assert any((folder / "src").rglob("*.pyc")), "the release has not been loaded"
