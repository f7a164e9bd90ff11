"""One real node runs a static Pod, loses power, runs it again, and leaves no control group.

It needs no API server, so it also fits an emulated machine with the other version of cgroups.
`make test-cgroups` runs it, in mount and network namespaces of its own.
"""

import asyncio
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from ferrolb.sandbox import START_S
from ferrolb.sandbox.envtest import find_binaries
from ferrolb.sandbox.lab.network.topology import NodeHost
from ferrolb.sandbox.lab.nodes.cgroups import make_groups, remove_groups
from ferrolb.sandbox.lab.nodes.images import BACKEND, make_layer, write_images
from ferrolb.sandbox.lab.nodes.node import RealNode

HOST = NodeHost(name="n1", number=11, ordinal=1)
LIMIT = str(64 * 2**20)
SERVE_LIMIT = (
    "cd /sys/fs/cgroup; cat memory.max memory/memory.limit_in_bytes >/tmp/limit; "
    "exec httpd -f -p 8080 -h /tmp"
)
CONTAINER = {
    "name": "web",
    "image": BACKEND,
    "command": ["/bin/sh", "-c", SERVE_LIMIT],
    "resources": {"limits": {"memory": LIMIT, "cpu": "1"}},
}
POD = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "web"},
    "spec": {"hostNetwork": True, "containers": [CONTAINER]},
}
NETWORK = f"""mount -t tmpfs run /run; ip netns add n1; ip -n n1 link set lo up
ip -n n1 address add {HOST.ipv4}/32 dev lo"""


async def wait_pod(node: RealNode) -> None:
    ask = ["busybox", "wget", "-Yoff", "-qO-", "http://127.0.0.1:8080/limit"]
    async with asyncio.timeout(START_S):
        while (done := await node.run(ask)).returncode:
            for program in node.programs.values():
                assert program.is_running, program.last_words()
            await asyncio.sleep(2)
    assert done.stdout.strip() == LIMIT
    sys.stderr.write("the Pod answers, and has its memory limit\n")


async def run(node: RealNode, images: Path) -> None:
    try:
        await node.boot()
        await node.load([images])
        await node.join()
        await wait_pod(node)
        await node.power_off()
        await node.power_on()
        await wait_pod(node)
    finally:
        await node.power_off()


def main(folder: Path) -> None:
    binaries = find_binaries(os.environ)
    subprocess.run(["sh", "-ec", NETWORK], check=True)
    write_images(make_layer(binaries.backend, Path(shutil.which("busybox"))), "n1", folder / "tar")
    flags = ["--config=/var/lib/kubelet/config.yaml", f"--node-ip={HOST.ipv4}"]
    node = RealNode(HOST, folder / "n1", folder, {"kubelet": [str(binaries.kubelet), *flags]})
    groups = make_groups(folder.name)
    try:
        node.format(groups)
        (folder / "n1/kubelet/manifests/web.json").write_text(json.dumps(POD))
        asyncio.run(run(node, folder / "tar"))
    finally:
        remove_groups(groups)
    assert not any(group.exists() for group in groups)
    sys.stderr.write("no control group is left\n")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="ferrolb-lab-", dir="/var/tmp") as name:
        main(Path(name))
