"""MetalLB's published manifests, where this machine has them: they are not part of the repository.

`make manifests` copies them from the folder in `FERROLB_MANIFESTS`, or downloads them. That folder
may also have `operator/`, with recordings of what MetalLB's operator installs; each adds a case.
"""

import re
from pathlib import Path
from typing import Any, Final

import yaml

FOLDER: Final = Path(__file__).parents[2] / "build" / "manifests"
MISSING: Final = f"this manifest of MetalLB is not in {FOLDER}: see `make manifests`"


def newest_release(*, up_to: str = "", folder: Path = FOLDER) -> str:
    """Return the newest release whose manifests are here, such as `v0.16.1`; or `none`."""
    found = (path.name.split("-")[1] for path in folder.glob("metallb-v*-native.yaml"))
    fitting = (one for one in found if not up_to or _numbers(one) <= _numbers(up_to))
    return max(fitting, key=_numbers, default="none")


def with_manifest(release: str, *, folder: Path = FOLDER) -> str:
    """Return the release of MetalLB's programs, and that of their manifest if it is another."""
    manifest = newest_release(up_to=release, folder=folder)
    return release if manifest in {release, "none"} else f"{release} (manifest of {manifest})"


def _numbers(release: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", release)]


NEWEST: Final = newest_release()
"""The release that tests use unless they are about a certain one."""


def published(name: str) -> list[dict[str, Any]]:
    """Return the objects of a manifest, such as `v0.16.2-native`; none if it is not here."""
    path = FOLDER / f"metallb-{name}.yaml"
    if not path.exists():
        return []
    return [one for one in yaml.load_all(read_manifest(path), Loader=yaml.CSafeLoader) if one]


def read_manifest(path: Path) -> str:
    """Return its text, with AS numbers declared as int64 like MetalLB 0.16 does.

    Earlier versions declare int32 with a larger maximum, so Kubernetes 1.37 rejects every BGPPeer.
    """
    return re.sub(r"int32(?=\s+maximum: 4294967295)", "int64", path.read_text(encoding="utf-8"))
