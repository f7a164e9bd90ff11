"""Runs Go as scripts/build_kubernetes.sh does, so that all builds share its cache."""

import os
import subprocess
from pathlib import Path
from typing import Final

_FLAGS: Final = ("-trimpath", "-buildvcs=false", "-gcflags=all=-dwarf=false", "-ldflags=-s -w")


def go(*words: str, cwd: Path) -> str:
    """Return the output of a command of Go."""
    env = {"GOGC": "400", **os.environ, "CGO_ENABLED": "0", "GOTOOLCHAIN": "local"}
    return subprocess.run(["go", *words], cwd=cwd, env=env, stdout=-1, check=True, text=True).stdout


def go_build(folder: Path, program: Path) -> None:
    """Compile the module in a folder."""
    go("build", *_FLAGS, "-o", str(program), ".", cwd=folder)
