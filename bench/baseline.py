"""An earlier release's speaker, for goals that are relative to it."""

import compileall
import subprocess
import sys
from pathlib import Path
from typing import Final

from bench.programs import ROOT

BASELINE: Final = "0.7.0"

_WITHOUT_NET_ADMIN: Final = ("setpriv", "--bounding-set=-net_admin", "--inh-caps=-net_admin")
"""A lab takes it from its own speakers, but not from a `speaker_command`."""


def baseline_speaker(folder: Path) -> tuple[str, ...] | None:
    """Unpack the release into `folder`, and return its command; None if the history lacks it."""
    argv = ["git", "archive", f"HEAD^{{/^Release {BASELINE}}}", "src"]
    archive = subprocess.run(argv, cwd=ROOT, capture_output=True, check=False)
    if archive.returncode:
        return None
    subprocess.run(["tar", "-xC", folder], input=archive.stdout, check=True)
    source = folder / "src"
    compileall.compile_dir(source, quiet=2)
    python = ("env", f"PYTHONPATH={source}", sys.executable)
    return (*_WITHOUT_NET_ADMIN, *python, "-m", "ferrolb", "speaker")
