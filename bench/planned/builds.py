"""The images and the manifest that a column installs."""

import hashlib
import re
from pathlib import Path
from typing import Final, NamedTuple

from tests.support.metallb_published import with_manifest

from bench.machine import commit
from bench.programs import BenchError
from bench.real_nodes import build_image, pack_metallb, run
from bench.trial import Product
from bench.versions import present_version
from ferrolb.sandbox.oci import Image, ImageConfig, pack_layer, write_archive

_SERVER: Final = Path(__file__).with_name("server.go")
_SERVER_IMAGE: Final = "localhost/graceful:1"
"""As in `application.yaml`."""


class Build(NamedTuple):
    image: Path
    manifest: Path
    version: str
    source: str
    """Changes with the product's code."""
    commit: str = ""


def make_build(product: Product, folder: Path, *, image: Path | None) -> Build:
    """Build into a folder, unless there is an image of FerroLB with its manifest beside it."""
    if product is Product.METALLB:
        archive, manifest = pack_metallb(folder)
        release = with_manifest(_tag(manifest))
        return Build(archive, manifest, release, release)
    if image:
        manifest = image.with_name("ferrolb.yaml")
        digest = hashlib.sha256(image.read_bytes()).hexdigest()[:12]
        return Build(image, manifest, _tag(manifest), digest)
    archive, manifest = build_image(folder)
    return Build(archive, manifest, *present_version(), commit())


def build_server(folder: Path) -> Path:
    """Compile the application into a folder, and return the program."""
    program = folder / "server"
    run(["go", "build", "-trimpath", "-o", str(program), str(_SERVER)], CGO_ENABLED="0")
    return program


def pack_server(folder: Path) -> Path:
    """Return a new archive in a folder, with the application's image."""
    root = build_server(folder / "graceful").parent
    architecture = run(["go", "env", "GOARCH"]).strip()
    config = ImageConfig(architecture=architecture, entrypoint=["/server"])
    image = Image(names=[_SERVER_IMAGE], layers=[pack_layer(root, compression=0)], config=config)
    archive = folder / "graceful.tar"
    write_archive(archive, [image])
    return archive


def _tag(manifest: Path) -> str:
    found = re.search(r"image: \S+:([\w.-]+)", manifest.read_text(encoding="utf-8"))
    if not found:
        raise BenchError(f"{manifest} names no image")
    return found[1]
