"""The image and the manifest of the previous release."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

from tests.nodes.conftest import MACHINE, ROOT
from tests.support.previous_release import unpack

from ferrolb.sandbox.oci import Image, ImageConfig, pack_layer, write_archive

PREVIOUS_TAG = "previous"
PREVIOUS_IMAGE = f"localhost/ferrolb-release:{PREVIOUS_TAG}"

_COMPILE = """
import sys
from pathlib import Path
from image_python import compile_all
root, *folders = map(Path, sys.argv[1:])
compile_all(root, *folders, interpreter=root)
"""


def previous_manifest(folder: Path) -> str:
    """Return the manifest that installs the release."""
    text = unpack("deploy/ferrolb.yaml", folder).read_text()
    return re.sub(r"localhost/ferrolb:\S+", PREVIOUS_IMAGE, text)


def write_previous_image(folder: Path) -> Path:
    """Return an archive of today's image, with the release's code in place of today's."""
    root = folder / "previous"
    subprocess.run([sys.executable, "scripts/image.py", "--root", root], cwd=ROOT, check=True)
    [package] = root.glob("usr/lib/**/*-packages/ferrolb")
    shutil.rmtree(package)
    unpack("src/ferrolb", folder).move(package)
    argv = (sys.executable, "-c", _COMPILE, root, package.parent)
    subprocess.run(argv, cwd=ROOT / "scripts", check=True)
    config = ImageConfig(architecture=MACHINE, entrypoint=("/usr/local/bin/ferrolb",))
    archive = folder / "previous.tar"
    write_archive(
        archive, [Image(names=[PREVIOUS_IMAGE], layers=[pack_layer(root)], config=config)]
    )
    return archive
