"""The archive of images, read as a container runtime reads it."""

import hashlib
import io
import json
import tarfile

from ferrolb.sandbox.lab.nodes.images import BACKEND, PAUSE, make_layer, write_images


def test_archive_has_both_images_and_every_blob_is_what_it_is_called(tmp_path):
    busybox = tmp_path / "busybox"
    busybox.write_text("#!/bin/sh\necho busybox\necho sh\n")
    busybox.chmod(0o755)
    (tmp_path / "backend").write_bytes(b"program")
    write_images(make_layer(tmp_path / "backend", busybox), "n7", tmp_path / "images.tar")
    with tarfile.open(tmp_path / "images.tar") as archive:
        files = {one.name: archive.extractfile(one).read() for one in archive.getmembers()}
    for name, content in files.items():
        if name.startswith("blobs/"):
            assert hashlib.sha256(content).hexdigest() == name.rpartition("/")[2]

    def blob(described):
        return files[f"blobs/{described['digest'].replace(':', '/')}"]

    entrypoints = {}
    for described in json.loads(files["index.json"])["manifests"]:
        manifest = json.loads(blob(described))
        config = json.loads(blob(manifest["config"]))
        assert "NODE_NAME=n7" in config["config"]["Env"]
        name = described["annotations"]["io.containerd.image.name"]
        (entrypoints[name],) = config["config"]["Entrypoint"]
        with tarfile.open(fileobj=io.BytesIO(blob(manifest["layers"][0]))) as layer:
            assert layer.extractfile("backend").read() == b"program"
            assert layer.extractfile("pause").read() == b"program"
            assert layer.getmember("bin/sh").linkname == "busybox"
    assert entrypoints == {PAUSE: "/pause", BACKEND: "/backend"}
