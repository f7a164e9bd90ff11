"""frr-k8s' own judgement of FRRConfigurations: its conversion and merge, built from its sources.

Its webhook refuses what they refuse, and its Pod on a node gives FRR what they return.
"""

import hashlib
import json
import os
import shutil
import subprocess
import tempfile
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, Final

from tests.peers.go import go, go_build

_OURS: Final = Path(__file__).parent / "frr_k8s"
_MODULE: Final = "github.com/metallb/frr-k8s"

VERSIONS: Final = {
    "v0.0.17": "h1:P8wUH6nLp5fTR/9F4QouJCTKFqUDN0v2Od/hGxVv044=",
    "v0.0.27": "h1:ubNUtE2ZBy5AZ5mpPsta2qp1bjByw9OTpO0l96ei3ow=",
}
"""The oldest one in use and the newest, each with the checksum of its sources."""

_PARTS: Final = (
    "api/v1beta1",
    "internal/community",
    "internal/frr/config.go",
    "internal/frr/level.go",
    "internal/frr/templates",
    "internal/ipfamily",
    "internal/safeconvert",
    "internal/controller/api_to_config.go",
    "internal/controller/merge.go",
)
"""What is needed of the sources. All the rest would need Kubernetes' client, and minutes."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Judgement:
    """What frr-k8s makes of the FRRConfigurations of one node."""

    refusal: str
    """Why it takes none of them; empty: it does."""
    configuration: str
    """What FRR is given."""


def judge(version: str, *specs: Any) -> Judgement:
    """Return what a version of frr-k8s makes of the specs of all FRRConfigurations of a node."""
    objects = [{"metadata": {"name": str(n)}, "spec": spec} for n, spec in enumerate(specs)]
    words = [build_judge(version)]
    found = subprocess.run(words, input=json.dumps(objects), stdout=-1, check=True, text=True)
    answer = json.loads(found.stdout)
    return Judgement(refusal=answer["Refusal"], configuration=answer["Configuration"])


def has_go() -> bool:
    """Return whether it can be built here."""
    return shutil.which("go") is not None


@cache
def build_judge(version: str) -> Path:
    """Return the program, built once for each state of its sources."""
    ours = sorted(path for path in _OURS.rglob("*") if path.is_file())
    state = hashlib.sha256(b"".join(path.read_bytes() for path in ours)).hexdigest()[:16]
    cache_home = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "ferrolb"
    program = cache_home / f"frr-k8s-{version}-{state}"
    if not program.exists():
        cache_home.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=cache_home) as scratch:
            _build(version, Path(scratch)).replace(program)
    return program


def _build(version: str, folder: Path) -> Path:
    sources = _published(version)
    shutil.copytree(_OURS, folder, dirs_exist_ok=True)
    (folder / "internal").mkdir()
    for name in ("controller", "frr", "logging"):
        (folder / name).rename(folder / "internal" / name)
    for part in _PARTS:
        source, target = sources / part, folder / part
        if source.is_dir():
            # the module cache is read-only, and a copy of its modes could not be deleted
            shutil.copytree(source, target, copy_function=shutil.copyfile)
        elif source.exists():
            shutil.copyfile(source, target)
    for path in folder.rglob("*_test.go"):
        path.unlink()
    go_build(folder, folder / "judge")
    return folder / "judge"


def _published(version: str) -> Path:
    """Return the folder of a version's sources, which are fetched where they are not here."""
    found = json.loads(go("mod", "download", "-json", f"{_MODULE}@{version}", cwd=_OURS.parent))
    if found["Sum"] != VERSIONS[version]:
        raise ValueError(f"other sources than expected: {_MODULE} {version} {found['Sum']}")
    return Path(found["Dir"])
