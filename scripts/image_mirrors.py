"""Where this machine may get Debian's packages, the preferred place first.

These are only candidates: apt accepts a mirror if it has the release, signed by Debian.
"""

import os
import re
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from image_tools import run

MIRROR: Final = "DEBIAN_MIRROR"
SECURITY_MIRROR: Final = "DEBIAN_SECURITY_MIRROR"
"""Environment variables. If one is set, no other mirror is tried in its place."""

_SUITES: Final = "(bullseye|bookworm|trixie|forky|duke|sid|(old)*stable|testing|unstable)"
"""The suites by which a source is recognised as Debian's."""

_TEMPLATE: Final = Path("/usr/share/python-apt/templates/Debian.info")
"""Where python-apt-common has Debian's public mirror, on derived systems too."""


def main_mirrors() -> list[str]:
    """Return the mirrors that may have the release."""
    if named := os.environ.get(MIRROR):
        return _distinct([named])
    return _distinct([*_configured(_SUITES), *_public()])


def security_mirrors() -> list[str]:
    """Return the mirrors that may have its security updates; none if the user has said so."""
    if named := os.environ.get(SECURITY_MIRROR):
        return [] if named == "none" else _distinct([named])
    # By convention /debian-security lies beside /debian. Some private mirrors have both in one.
    nearby = [mirror + suffix for mirror in main_mirrors() for suffix in ("-security", "")]
    if os.environ.get(MIRROR):
        return nearby
    return _distinct([*_configured(f"{_SUITES}-security"), *nearby])


def _configured(suites: str) -> list[str]:
    """Return this machine's apt sources whose suite matches; they need not have been updated."""
    listed = run(
        *("apt-get", "indextargets", "--no-release-info"),
        *("--format", "$(RELEASE) $(REPO_URI)", "Component: main"),
    )
    sources = (line.split(" ", 1) for line in listed.decode().splitlines())
    return [mirror for suite, mirror in sources if re.fullmatch(suites, suite)]


def _public() -> list[str]:
    if not _TEMPLATE.exists():
        return []
    template = _TEMPLATE.read_text(encoding="utf-8")
    return re.findall(r"^BaseURI: (\S+/debian)/?$", template, re.MULTILINE)[:1]


def _distinct(mirrors: Iterable[str]) -> list[str]:
    return list(dict.fromkeys(mirror.rstrip("/") for mirror in mirrors))
