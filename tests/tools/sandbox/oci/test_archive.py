"""Container images as files: what docker, podman and containerd read of them."""

import hashlib
import json
import os
import tarfile
from pathlib import Path

import pytest

from ferrolb.sandbox.oci import Image, ImageConfig, Layer, pack_layer, write_archive


@pytest.fixture
def root(tmp_path: Path) -> Path:
    root = tmp_path / "root"
    (root / "bin").mkdir(parents=True)
    (root / "bin/tool").write_text("#!/bin/sh\n")
    (root / "bin/tool").chmod(0o755)
    (root / "etc").mkdir()
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n")
    (root / "tmp").mkdir()
    (root / "tmp").chmod(0o1777)
    return root


def unpacked(layer: Layer, target: Path) -> tarfile.TarFile:
    target.write_bytes(layer.data)
    return tarfile.open(target)


def members(archive: Path) -> dict[str, bytes]:
    with tarfile.open(archive) as tar:
        return {entry.name: tar.extractfile(entry).read() for entry in tar}


def test_layer_belongs_to_root_and_keeps_modes(root: Path, tmp_path: Path):
    with unpacked(pack_layer(root), tmp_path / "layer") as tar:
        assert {(entry.uid, entry.gid, entry.mtime) for entry in tar} == {(0, 0, 0)}
        modes = {entry.name: entry.mode for entry in tar}
    assert modes == {
        "bin": 0o755, "bin/tool": 0o755, "etc": 0o755, "etc/hosts": 0o644, "tmp": 0o1777
    }  # fmt: skip


def test_same_files_make_the_same_layer(root: Path):
    first = pack_layer(root)
    (root / "etc/hosts").chmod(0o600)
    os.utime(root / "bin/tool", (1, 1))
    assert pack_layer(root) == first


def test_archive_leads_from_each_name_to_its_files(root: Path, tmp_path: Path):
    layer = pack_layer(root)
    images = [
        Image(
            names=(f"registry.example/{name}:1", f"registry.example/{name}:2"),
            layers=(layer,),
            config=ImageConfig(architecture="arm64", entrypoint=(f"/{name}",), user="65534"),
        )
        for name in ("controller", "speaker")
    ]
    write_archive(tmp_path / "a.tar", images)
    files = members(tmp_path / "a.tar")
    for name, data in files.items():
        if name.startswith("blobs/sha256/"):
            assert name.endswith(hashlib.sha256(data).hexdigest())

    index = json.loads(files["index.json"])["manifests"]
    assert {entry["platform"]["architecture"] for entry in index} == {"arm64"}
    started = {}
    for entry in index:
        manifest = json.loads(files[blob(entry["digest"])])
        config = json.loads(files[blob(manifest["config"]["digest"])])
        assert files[blob(manifest["layers"][0]["digest"])] == layer.data
        assert config["rootfs"]["diff_ids"] == [layer.diff_id]
        assert config["config"]["User"] == "65534"
        started[entry["annotations"]["io.containerd.image.name"]] = config["config"]["Entrypoint"]
    assert started == {
        f"registry.example/{name}:{tag}": [f"/{name}"]
        for name in ("controller", "speaker")
        for tag in (1, 2)
    }
    for_docker = json.loads(files["manifest.json"])
    assert {tag for image in for_docker for tag in image["RepoTags"]} == started.keys()
    assert all(image["Config"] in files for image in for_docker)


def blob(digest: str) -> str:
    return digest.replace("sha256:", "blobs/sha256/")


def test_unfinished_archive_is_not_left_behind(root: Path, tmp_path: Path):
    (tmp_path / "a.tar").mkdir()
    image = Image(
        names=("a.example/a:1",),
        layers=(pack_layer(root),),
        config=ImageConfig(architecture="amd64"),
    )
    with pytest.raises(OSError, match="directory"):
        write_archive(tmp_path / "a.tar", [image])
    assert {path.name for path in tmp_path.iterdir()} == {"a.tar", "root"}
