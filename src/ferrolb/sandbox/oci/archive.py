"""The archive: images, their layers and their configuration as files named by their digests.

It follows the OCI image layout 1.0, and has the `manifest.json` that Docker before version 25 and
podman look for. Layers that images share are in it once.
"""

from __future__ import annotations

import hashlib
import io
import json
import tarfile
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from ferrolb.sandbox.oci.layer import Layer

_PATH: Final = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
_MANIFEST: Final = "application/vnd.oci.image.manifest.v1+json"
_CONFIG: Final = "application/vnd.oci.image.config.v1+json"
_LAYER: Final = "application/vnd.oci.image.layer.v1.tar+gzip"
_BLOBS: Final = "blobs/sha256/"


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageConfig:
    """What a container of the image runs, unless its Pod says otherwise."""

    architecture: str
    """As Go spells it: `amd64`, `arm64`."""
    entrypoint: Sequence[str] = ()
    command: Sequence[str] = ()
    environment: Mapping[str, str] = field(default_factory=dict)
    """`PATH` is there without being named."""
    user: str = ""
    """`UID` or `UID:GID`; root when empty."""
    working_folder: str = "/"
    labels: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class Image:
    """An image and its full names, each with registry and tag, as manifests write them.

    A kubelet asks a registry for an image with the tag `latest`, whether it is there or not.
    """

    names: Sequence[str]
    layers: Sequence[Layer]
    """From the lowest to the highest."""
    config: ImageConfig


def write_archive(target: Path, images: Sequence[Image]) -> None:
    """Write `images` into one archive; `target` appears once it is complete."""
    blobs: dict[str, bytes] = {}
    index: list[dict[str, object]] = []
    for_docker: list[dict[str, object]] = []
    for image in images:
        layers = [_keep(blobs, layer.data, _LAYER) for layer in image.layers]
        config = _keep(blobs, _to_json(_config_of(image)), _CONFIG)
        manifest = {"schemaVersion": 2, "mediaType": _MANIFEST, "config": config, "layers": layers}
        entry = _keep(blobs, _to_json(manifest), _MANIFEST)
        platform = {"architecture": image.config.architecture, "os": "linux"}
        index += [
            {**entry, "platform": platform, "annotations": _naming(name)} for name in image.names
        ]
        for_docker.append(
            {
                "Config": _path(config),
                "RepoTags": list(image.names),
                "Layers": [_path(layer) for layer in layers],
            }
        )
    files = {
        "oci-layout": _to_json({"imageLayoutVersion": "1.0.0"}),
        "index.json": _to_json({"schemaVersion": 2, "manifests": index}),
        "manifest.json": _to_json(for_docker),
        **{_BLOBS + digest: data for digest, data in blobs.items()},
    }
    partial = target.with_name(f"{target.name}.partial")
    try:
        with tarfile.open(partial, "w", format=tarfile.GNU_FORMAT) as tar:
            for name, data in files.items():
                info = tarfile.TarInfo(name)
                info.size = len(data)
                tar.addfile(info, io.BytesIO(data))
        partial.replace(target)
    finally:
        partial.unlink(missing_ok=True)


def _config_of(image: Image) -> dict[str, object]:
    config = image.config
    environment = {"PATH": _PATH, **config.environment}
    container = {
        "User": config.user,
        "Env": [f"{name}={value}" for name, value in environment.items()],
        "Entrypoint": list(config.entrypoint),
        "Cmd": list(config.command),
        "WorkingDir": config.working_folder,
        "Labels": dict(config.labels),
    }
    return {
        "architecture": config.architecture,
        "os": "linux",
        "config": {key: value for key, value in container.items() if value},
        "rootfs": {"type": "layers", "diff_ids": [layer.diff_id for layer in image.layers]},
    }


def _naming(name: str) -> dict[str, str]:
    return {"io.containerd.image.name": name, "org.opencontainers.image.ref.name": name}


def _keep(blobs: dict[str, bytes], data: bytes, media_type: str) -> dict[str, object]:
    """Put `data` among the blobs and return its descriptor."""
    digest = hashlib.sha256(data).hexdigest()
    blobs[digest] = data
    return {"mediaType": media_type, "digest": f"sha256:{digest}", "size": len(data)}


def _path(descriptor: Mapping[str, object]) -> str:
    return _BLOBS + str(descriptor["digest"]).removeprefix("sha256:")


def _to_json(value: object) -> bytes:
    return json.dumps(value, separators=(",", ":"), sort_keys=True).encode()
