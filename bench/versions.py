"""Which versions the figures of a table belong to."""

from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from scripts.version import build_version, code_digest

import ferrolb
from bench.programs import BenchError


class Version(NamedTuple):
    """The code of one product."""

    name: str
    source: str
    """Tells apart the builds that have one name."""

    @classmethod
    def released(cls, name: str) -> Version:
        """Return a version of MetalLB, of which only releases are measured."""
        return cls(name, name)


class MixedVersionsError(BenchError):
    """A table would compare samples of different code."""


def present_version() -> Version:
    """Return FerroLB's version in this tree. After the release 1.2.3, its name is `1.3.0-dev`."""
    name, is_changed, _ = build_version().partition("+")
    if is_changed:
        major, minor, _ = name.split(".")
        name = f"{major}.{int(minor) + 1}.0-dev"
    return Version(name, code_digest(Path(ferrolb.__file__).parent))


def only_name(versions: Iterable[Version], *, table: str) -> str:
    """Return the name of the one version that a product has in a table.

    Raises:
        MixedVersionsError: it has several.
    """
    different = sorted(set(versions))
    if len(different) > 1:
        names = " and ".join(f"{name} ({source})" for name, source in different)
        raise MixedVersionsError(f"{table} would mix {names}: measure all its rows again")
    return different[0].name if different else "(not measured)"
