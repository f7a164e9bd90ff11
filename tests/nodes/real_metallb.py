"""MetalLB itself on real nodes.

`FERROLB_METALLB_DIR` names a folder with the files `controller` and `speaker`, copied out of
MetalLB's images. Both are linked statically, so an image needs nothing else. They may be of any
release whose manifest `make manifests` downloads.
"""

import os
import shutil
import tempfile
from pathlib import Path

import pytest
from bench.programs import BenchError, metallb_version
from tests.nodes.conftest import MACHINE, wait_installed
from tests.nodes.metallb_manifests import wait_webhooks
from tests.support.lab_cluster import LabCluster
from tests.support.metallb_published import FOLDER, REFERENCE

from ferrolb.sandbox.oci import Image, ImageConfig, pack_layer, write_archive


def _version() -> str:
    try:
        return metallb_version() or REFERENCE
    except BenchError:  # a build of MetalLB's main branch has no version
        return REFERENCE


VERSION = _version()
METALLB_MANIFEST = FOLDER / f"metallb-{VERSION}-native.yaml"

needs_metallb = pytest.mark.skipif(
    not os.environ.get("FERROLB_METALLB_DIR") or not METALLB_MANIFEST.exists(),
    reason=f"needs the programs of MetalLB {VERSION} in FERROLB_METALLB_DIR, and its manifest",
)


def write_metallb_images(folder: Path) -> Path:
    """Return a new archive in `folder` with both images, named as in MetalLB's manifest."""
    images = []
    for program in ("controller", "speaker"):
        with tempfile.TemporaryDirectory() as root:
            shutil.copy(Path(os.environ["FERROLB_METALLB_DIR"], program), root)
            Path(root, program).chmod(0o755)
            layer = pack_layer(Path(root), compression=0)
        config = ImageConfig(architecture=MACHINE, entrypoint=[f"/{program}"])
        name = f"quay.io/metallb/{program}:{VERSION}"
        images.append(Image(names=[name], layers=[layer], config=config))
    write_archive(folder / "metallb.tar", images)
    return folder / "metallb.tar"


def install_metallb(cluster: LabCluster) -> None:
    """Apply MetalLB's unchanged manifest and wait until it accepts configuration."""
    cluster.kubectl("apply", "-f", str(METALLB_MANIFEST))
    wait_installed(cluster)
    wait_webhooks(cluster)
