"""Checks that optional Python dependencies are installed, and says how to install them."""

from __future__ import annotations

import json
import platform
import re
import shlex
import shutil
import sys
from contextlib import suppress
from importlib.util import find_spec
from pathlib import Path
from typing import Final

import click

EXTRAS: Final = {
    "devserver": {"cel_expr_python": "cel-expr-python>=0.1.3", "starlette": "starlette>=0.45"},
    "ui": {"jinja2": "jinja2>=3.1.6", "starlette": "starlette>=0.49.1"},
}
"""The modules of each extra, with their requirements as in pyproject.toml."""

NEWEST_FOR_CEL: Final = (3, 14)
"""The newest Python for which cel-expr-python is built. It has no source distribution."""


def missing_extra(extra: str, *, command: str) -> str:
    """Return a line that says what `command` lacks and how to get it; "" if it lacks nothing."""
    missing = [module for module in EXTRAS[extra] if find_spec(module) is None]
    if not missing:
        return ""
    if "cel_expr_python" in missing and sys.version_info[:2] > NEWEST_FOR_CEL:
        newest = ".".join(map(str, NEWEST_FOR_CEL))
        return (
            f"ferrolb {command} needs Python {newest}, because the library "
            f"cel-expr-python is not built for Python {platform.python_version()}. "
            f"{_reinstallation(newest)}"
        )
    # the libraries by name, because FerroLB is not on PyPI and its source may be gone
    wanted = " ".join(f'"{EXTRAS[extra][module]}"' for module in missing)
    return f'ferrolb {command} needs the extra "{extra}". Run: {_installer()} {wanted}'


def require_devserver(command: str) -> None:
    """Raise `click.ClickException` unless the development API server can run."""
    if problem := missing_extra("devserver", command=command):
        raise click.ClickException(problem)


def _reinstallation(python: str) -> str:
    """Return how to install the command again with another Python, which uv downloads."""
    from importlib.metadata import PackageNotFoundError, distribution
    from urllib.parse import unquote

    source = ""
    with suppress(PackageNotFoundError):  # PEP 610 records where a package came from
        url = json.loads(distribution("ferrolb").read_text("direct_url.json") or "{}").get("url")
        source = unquote(url.removeprefix("file://")) if url and url.startswith("file://") else ""
    is_known = bool(source) and Path(source).exists()
    package = shlex.quote(f"{source if is_known else '.'}[ui,devserver]")
    command = f"uv tool install --force --python {python} {package}"
    return f"Run: {command}" if is_known else f"In a clone, run: {command}"


def _installer() -> str:
    """Return the command that installs into this Python; uv's environments have no pip."""
    python = sys.executable
    if not re.fullmatch(r"[\w./:\\-]+", python):
        python = f'"{python}"' if sys.platform == "win32" else shlex.quote(python)
    if find_spec("pip") is not None:
        return f"{python} -m pip install"
    if shutil.which("uv"):
        return f"uv pip install --python {python}"
    return f"{python} -m ensurepip && {python} -m pip install"
