"""The image and the manifest of a product."""

import re
from pathlib import Path
from typing import NamedTuple

from tests.support.metallb_published import with_manifest

import ferrolb
from bench.machine import commit
from bench.programs import BenchError
from bench.real_nodes import build_image, pack_metallb
from bench.trial import Product


class Build(NamedTuple):
    image: Path
    manifest: Path
    version: str


def make_build(product: Product, folder: Path, *, image: Path | None) -> Build:
    """Build into a folder, unless there is an image of FerroLB with its manifest beside it."""
    if product is Product.METALLB:
        archive, manifest = pack_metallb(folder)
        return Build(archive, manifest, with_manifest(_tag(manifest)))
    if image:
        manifest = image.with_name("ferrolb.yaml")
        return Build(image, manifest, _tag(manifest))
    archive, manifest = build_image(folder)
    return Build(archive, manifest, f"{ferrolb.__version__} at commit {commit()}")


def _tag(manifest: Path) -> str:
    found = re.search(r"image: \S+:([\w.-]+)", manifest.read_text(encoding="utf-8"))
    if not found:
        raise BenchError(f"{manifest} names no image")
    return found[1]
