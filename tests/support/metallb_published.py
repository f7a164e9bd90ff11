"""MetalLB's published manifests, where this machine has them: they are not part of the repository.

`make manifests` downloads them, or copies them from the folder in `FERROLB_MANIFESTS`. That folder
may also have `operator/`, with recordings of what MetalLB's operator installs; each adds a case.
"""

import re
from pathlib import Path
from typing import Any, Final

import yaml

REFERENCE: Final = "v0.16.2"
"""The release that tests use unless they are about an older one."""

FOLDER: Final = Path(__file__).parents[2] / "build" / "manifests"
MISSING: Final = f"MetalLB's manifests are not in {FOLDER}: run `make manifests`"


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
