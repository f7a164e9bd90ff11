"""The image's files for `oc adm must-gather`, called as that program calls them."""

import io
import subprocess
import tarfile
from pathlib import Path

FILES = Path(__file__).parents[3] / "scripts" / "image_files"


def test_pod_runs_gather_and_its_output_is_copied_out(tmp_path):
    for name in ("sleep", "sync", "tar"):
        target = (FILES / "usr/bin" / name).readlink()
        (tmp_path / name).symlink_to(FILES / target.relative_to("/"))
    (tmp_path / "out").mkdir()
    (tmp_path / "ferrolb").write_text(f'#!/bin/sh\necho "$@" > {tmp_path}/out/called\n')
    (tmp_path / "ferrolb").chmod(0o755)
    script = f"sleep 0 && {FILES}/usr/bin/gather && tar -C {tmp_path}/out/ -c ."
    output = subprocess.check_output(["/bin/sh", "-c", script], env={"PATH": str(tmp_path)})
    with tarfile.open(fileobj=io.BytesIO(output)) as tar:
        assert tar.extractfile("./called").read() == b"gather /must-gather\n"
