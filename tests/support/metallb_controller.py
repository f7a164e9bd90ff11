"""MetalLB's controller on an API server of the tests, and a way to wait until it has reacted."""

import asyncio
import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, TextIO

from tests.support.cluster import Cluster, free_port

from ferrolb.platform.kube import IP_ADDRESS_POOLS, SERVICES, ApiClient, PatchType

NAMESPACE = "metallb-system"
APPLY: dict[str, Any] = {
    "content_type": PatchType.APPLY,
    "params": {"fieldManager": "test", "force": "true"},
}


@contextmanager
def running_metallb(cluster: Cluster) -> Iterator[TextIO]:
    """Run the controller in FERROLB_METALLB_DIR; yield its log."""
    cluster.kubectl("run", "-n", NAMESPACE, "controller", "--image=any")  # it reads its own Pod
    cluster.kubectl("create", "service", "clusterip", "barrier", "--tcp=1")
    path = cluster.folder / "metallb.log"
    words = [
        Path(os.environ["FERROLB_METALLB_DIR"], "controller"),
        *(f"--namespace={NAMESPACE}", "--pod-name=controller"),
        *(f"--port={free_port()}", f"--health-probe-port={free_port()}"),
        *("--webhook-mode=disabled", "--disable-cert-rotation"),
    ]
    with (
        path.open("w") as output,
        path.open() as log,
        subprocess.Popen(
            words, env=os.environ | cluster.environment, stdout=output, stderr=output
        ) as process,
    ):
        try:
            yield log
        finally:
            process.kill()


class MetalLB:
    """Edits objects, and reads what MetalLB makes of them."""

    def __init__(self, client: ApiClient, log: TextIO) -> None:
        self._client = client
        self._log = log
        self._serial = 0
        self.pools: dict[str, dict[str, Any]] = {}

    async def set_pool(self, pool: dict[str, Any]) -> None:
        name = pool["metadata"]["name"]
        if self.pools.get(name) != pool:
            self.pools[name] = pool
            self._log.read()
            await self._client.patch(IP_ADDRESS_POOLS.path(NAMESPACE, name), pool, **APPLY)
            await self._logged("config reloaded")

    async def apply(self, manifest: dict[str, Any]) -> bytes:
        """Create or change a Service; return it as it is stored."""
        path = SERVICES.path(manifest["metadata"]["namespace"], manifest["metadata"]["name"])
        return await self._client.patch(path, manifest, **APPLY)

    async def delete(self, name: str) -> None:
        await self._client.delete(SERVICES.path(*name.split("/")))

    async def touch(self, name: str) -> None:
        """Make MetalLB look at a Service again."""
        self._serial += 1
        patch: Any = {"metadata": {"labels": {"serial": str(self._serial)}}}
        await self._client.patch(SERVICES.path(*name.split("/")), patch)

    async def addresses(self) -> dict[str, str]:
        """Return each Service's address, once MetalLB's only worker has reached a later edit."""
        self._log.read()
        await self.touch("default/barrier")
        await self._logged('"end reconcile":"default/barrier"')
        return {
            "{namespace}/{name}".format_map(item["metadata"]): ",".join(
                entry["ip"] for entry in item["status"]["loadBalancer"].get("ingress", [])
            )
            for item in json.loads(await self._client.list_page(SERVICES.path()))["items"]
            if item["spec"]["type"] == "LoadBalancer"
        }

    async def lasting_addresses(self) -> dict[str, str]:
        """Return `addresses` after MetalLB's retries."""
        before, now = None, await self.addresses()
        while now != before:
            await asyncio.sleep(0.2)
            before, now = now, await self.addresses()
        return now

    async def _logged(self, words: str) -> None:
        text = ""
        for _ in range(12_000):
            if words in (text := text + self._log.read()):
                return
            await asyncio.sleep(0.005)
        raise AssertionError(f"MetalLB has not logged {words}: {text[-2000:]}")
