"""How the image's builder runs other programs, and says in a line what went wrong."""

import re
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Final

_REASON: Final = re.compile(
    r"No space left on device|Temporary failure resolving.*|Could not (?:resolve|connect to).*"
    r"|Network is unreachable|Connection refused|Failed to establish a new connection[^'\n]*"
    r"|The following signatures.*|Hash Sum mismatch"
    r"|Release file for .* is (?:expired|not valid yet)"
)
"""What is at the bottom of a long complaint of apt, tar or pip."""

_PATIENCE_S: Final = 600
"""For a slow mirror. apt waits for ever when the disk becomes full."""


class ImageError(Exception):
    """The image cannot be built; the text says why, in a line."""


def run(
    *command: str | Path,
    folder: Path | None = None,
    given: bytes | None = None,
    environment: Mapping[str, str] | None = None,
) -> bytes:
    """Run a program and return its output.

    Raises:
        ImageError: It is not there, or it failed.
    """
    tool = command[command.index("-m") + 1] if "-m" in command else Path(command[0]).name
    try:
        done = subprocess.run(
            command,
            cwd=folder,
            input=given,
            env=environment,
            capture_output=True,
            check=False,
            timeout=_PATIENCE_S,
        )
    except FileNotFoundError as error:
        raise ImageError(f"{tool} is not there") from error
    except subprocess.TimeoutExpired as error:
        raise ImageError(f"{tool} has not ended after {_PATIENCE_S} s") from error
    if done.returncode:
        text = done.stderr.decode(errors="replace")
        found = _REASON.search(text)
        reason = found[0] if found else (text.strip().splitlines() or ["no reason given"])[-1]
        raise ImageError(f"{tool} failed: {reason.strip()}")
    return done.stdout
