"""Container images written as OCI archives, without a container tool.

`docker load`, `podman load` and `ctr images import` take the archives. The same files give the same
bytes. What is in an image is the caller's business:

    root = pack_layer(Path("pause-root"))
    config = ImageConfig(architecture="amd64", entrypoint=("/pause",))
    pause = Image(names=("registry.k8s.io/pause:3.10",), layers=(root,), config=config)
    write_archive(Path("pause.tar"), [pause])
"""

from __future__ import annotations

from ferrolb.sandbox.oci.archive import Image, ImageConfig, write_archive
from ferrolb.sandbox.oci.layer import Layer, normalize_modes, pack_layer

__all__ = ["Image", "ImageConfig", "Layer", "normalize_modes", "pack_layer", "write_archive"]
