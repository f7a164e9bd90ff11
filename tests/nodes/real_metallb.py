"""MetalLB itself on real nodes.

`FERROLB_METALLB_DIR` names a folder with the files `controller` and `speaker`, copied out of
MetalLB's images or built. Both must be linked statically, since an image holds nothing else. They
are installed by their release's manifest. If that is not here, the newest earlier one gets their
images.
"""

import os
import shutil
import sys
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest
import yaml
from bench.programs import BenchError, metallb_program, metallb_version
from elftools.elf.elffile import ELFFile
from tests.nodes.conftest import MACHINE, wait_installed
from tests.nodes.metallb_manifests import objects_of, wait_webhooks
from tests.support.lab_cluster import LabCluster
from tests.support.metallb_published import FOLDER, newest_release, with_manifest
from tests.support.neighbours import METALLB

from ferrolb.sandbox.oci import Image, ImageConfig, pack_layer, write_archive


def _version() -> str:
    with suppress(BenchError):  # a build of MetalLB's main branch has no version
        if version := metallb_version():
            return version
    return METALLB[-1].version


VERSION = _version()
MANIFEST_VERSION = newest_release(up_to=VERSION)
METALLB_MANIFEST = FOLDER / f"metallb-{MANIFEST_VERSION}-native.yaml"
IMAGES = {program: f"quay.io/metallb/{program}:{VERSION}" for program in ("controller", "speaker")}

needs_metallb = pytest.mark.skipif(
    not os.environ.get("FERROLB_METALLB_DIR") or not METALLB_MANIFEST.exists(),
    reason=f"needs MetalLB's programs in FERROLB_METALLB_DIR, and a manifest up to {VERSION}",
)


def metallb_objects(mode: str = "native") -> list[dict[str, Any]]:
    """Return the objects of the manifest, with the images of `write_metallb_images`."""
    print(f"installing MetalLB {with_manifest(VERSION)}", file=sys.stderr)  # noqa: T201 - part of the result
    return objects_of(f"metallb-{MANIFEST_VERSION}-{mode}.yaml", IMAGES)


def write_metallb_images(folder: Path) -> Path:
    """Return a new archive in `folder` with both images, named as MetalLB names them."""
    images = []
    for program, name in IMAGES.items():
        with tempfile.TemporaryDirectory() as root:
            shutil.copy(_static_program(program), Path(root, program))
            Path(root, program).chmod(0o755)
            layer = pack_layer(Path(root), compression=0)
        config = ImageConfig(architecture=MACHINE, entrypoint=[f"/{program}"])
        images.append(Image(names=[name], layers=[layer], config=config))
    write_archive(folder / "metallb.tar", images)
    return folder / "metallb.tar"


def _static_program(name: str) -> Path:
    program = metallb_program(name)
    with program.open("rb") as file:
        if any(ELFFile(file).iter_segments("PT_INTERP")):
            raise BenchError(f"{program} is linked dynamically: build it with CGO_ENABLED=0")
    return program


def install_metallb(cluster: LabCluster) -> None:
    """Apply MetalLB's manifest and wait until it accepts configuration."""
    cluster.apply(yaml.safe_dump_all(metallb_objects()))
    wait_installed(cluster)
    wait_webhooks(cluster)
