"""Images and manifests of earlier releases, made from the repository's history."""

import re
import subprocess
import sys
import tomllib
from pathlib import Path

from tests.nodes.conftest import MACHINE, ROOT

from ferrolb.sandbox.oci import Image, ImageConfig, pack_layer, write_archive

_VERSIONS = re.findall(r"^## (\S+) \(\d", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)
RELEASES = {commit: commit for commit in ("2b5a57b", "3294fa1", "ed630a40")} | {
    version: f"HEAD^{{/^Release {re.escape(version)}}}" for version in reversed(_VERSIONS)
}
"""The revision of each. A clone may lack the tags."""
ENTRYPOINT = ("/usr/bin/python3", "-S", "-m", "ferrolb")
"""Runs a release's code in its image; -S hides today's libraries."""


def image_of(release: str) -> str:
    return f"localhost/ferrolb-release:{release}"


def manifest_of(release: str) -> str:
    """Return the manifest that installs a release."""
    revision = RELEASES["3294fa1" if release == "2b5a57b" else release]  # the first had none
    text = _run("git", "show", f"{revision}:deploy/ferrolb.yaml").decode()
    return re.sub(r"localhost/ferrolb:\S+", image_of(release), text)


def write_image(folder: Path, release: str) -> Path:
    """Return an archive with a release's or commit's code and libraries, on today's Python.

    What the folder has from an earlier call is used again.
    """
    archive = folder / f"{release}.tar"
    if archive.exists():
        return archive
    base = folder / "base"
    if not base.exists():
        _run(sys.executable, "scripts/image.py", "--root", base)
    [python] = (base / "usr/bin").glob("python3.*[0-9]")
    target = folder / release / "release"
    _install(RELEASES.get(release, release), target, python=python.name.removeprefix("python"))
    config = ImageConfig(
        architecture=MACHINE,
        entrypoint=ENTRYPOINT,
        environment={"PYTHONPATH": "/release"},
    )
    layers = [pack_layer(base), pack_layer(folder / release)]
    write_archive(archive, [Image(names=[image_of(release)], layers=layers, config=config)])
    return archive


def _install(revision: str, target: Path, *, python: str) -> None:
    target.mkdir(parents=True)
    _run("tar", "-xC", target, given=_run("git", "archive", f"{revision}:src"))
    project = tomllib.loads(_run("git", "show", f"{revision}:pyproject.toml").decode())
    locked = _run("git", "show", f"{revision}:requirements/dev.txt").decode()
    pins = target / "constraints.txt"
    pins.write_text("\n".join(re.findall(r"^[\w.-]+==[^\\\n]+", locked, re.MULTILINE)))
    _run(
        *(sys.executable, "-m", "pip", "install", "--quiet", "--target", target, "--no-compile"),
        *("--only-binary=:all:", "--python-version", python, "--constraint", pins),
        *project["project"]["dependencies"],
    )
    _run(sys.executable, "-m", "compileall", "-q", "--invalidation-mode=unchecked-hash", target)


def _run(*argv: str | Path, given: bytes = b"") -> bytes:
    return subprocess.run(argv, cwd=ROOT, input=given, stdout=subprocess.PIPE, check=True).stdout
