"""The real nodes of a lab together: booted, joined, and what is known of their pods."""

from __future__ import annotations

import asyncio
import shutil
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ferrolb.model import array_at
from ferrolb.platform.kube import (
    NODES,
    PODS,
    AlreadyExistsError,
    ApiError,
    Cache,
    NotFoundError,
    Reflector,
    parse_object,
)
from ferrolb.platform.pki import NodeAccess
from ferrolb.sandbox import START_S
from ferrolb.sandbox.lab.errors import LabError, RefusedError
from ferrolb.sandbox.lab.network.namespaces import exec_argv
from ferrolb.sandbox.lab.network.topology import ROUTER
from ferrolb.sandbox.lab.nodes.cgroups import make_groups
from ferrolb.sandbox.lab.nodes.disks import DISKS
from ferrolb.sandbox.lab.nodes.egress import Egress
from ferrolb.sandbox.lab.nodes.images import BACKEND, make_layer, write_images
from ferrolb.sandbox.lab.nodes.node import RealNode
from ferrolb.sandbox.lab.nodes.packages import install_packages
from ferrolb.sandbox.lab.status import PodStatus
from ferrolb.sandbox.lab.supervising.access import Kubeconfig
from ferrolb.sandbox.lab.workloads.objects import PodObject, decode_pod
from ferrolb.sandbox.lab.workloads.population import SPEAKER_LABELS

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ferrolb.model import JsonObject
    from ferrolb.platform.kube import ApiClient
    from ferrolb.sandbox.lab.network.topology import Topology
    from ferrolb.sandbox.lab.options import LabOptions
    from ferrolb.sandbox.lab.supervising.commands import Commands
    from ferrolb.sandbox.lab.supervising.programs import Program

_CROWD: Final = 10
"""Nodes that boot or join at the same time; more would starve the API server."""
_POD_S: Final = 30.0
_POLL_S: Final = 0.1


class RealCluster:
    """Every real node of a lab; what is asked of the simulated one is answered here too."""

    def __init__(
        self, options: LabOptions, topology: Topology, folder: Path, commands: Commands
    ) -> None:
        self._options = options
        self._topology = topology
        self._folder = folder
        self._access = NodeAccess(names=tuple(node.name for node in topology.nodes), folder=folder)
        self._egress = Egress(ROUTER)
        self._pods: Cache[PodObject] = Cache()
        self._client: ApiClient | None = None
        # on a disk, whatever the lab's own folder is on: images take some hundred megabytes a node
        self._disks = Path(tempfile.mkdtemp(prefix="ferrolb-lab-", dir="/var/tmp"))
        (folder / DISKS).symlink_to(self._disks)
        self.nodes = {
            host.name: RealNode(host, self._disks / host.name, folder, commands.of_real_node(host))
            for host in topology.nodes
        }

    @property
    def programs(self) -> dict[str, Program]:
        """The programs of all nodes by name."""
        return {
            name: program for node in self.nodes.values() for name, program in node.programs.items()
        }

    async def open_egress(self) -> None:
        """Open the API server's way to the nodes; it has to be there before the API server is."""
        await self._egress.open(self._access.egress)

    async def boot(self, say: Callable[[str], None]) -> None:
        """Boot every node and give it its images; no API server is needed yet.

        Args:
            say: reports progress.

        Raises:
            LabError: that failed.
        """
        busybox = shutil.which("busybox")
        if self._options.backend_path is None or busybox is None:
            raise LabError("there is nothing to make the nodes' images of")
        layer = await asyncio.to_thread(make_layer, self._options.backend_path, Path(busybox))
        kubeadm, kubelet = self._options.kubeadm_path, self._options.kubelet_path

        async def start(node: RealNode) -> None:
            node.format(make_groups(f"{self._disks.name}-{node.host.name}"))
            if kubeadm is not None and kubelet is not None:
                install_packages(self._disks / node.host.name, kubeadm=kubeadm, kubelet=kubelet)
            await node.boot()
            own = self._disks / f"images-{node.host.name}.tar"
            await asyncio.to_thread(write_images, layer, node.host.name, own)
            await node.load([own, *(image.absolute() for image in self._options.images)])

        for names in self._crowds():
            await asyncio.gather(*(start(self.nodes[name]) for name in names))
            say(f"nodes booted, images loaded: {', '.join(names)}")

    async def join(
        self, client: ApiClient, group: asyncio.TaskGroup, say: Callable[[str], None]
    ) -> None:
        """Let every node join the cluster, and wait until all are ready; `say` reports progress.

        Raises:
            LabError: they are not in time.
        """
        self._client = client
        reflector = Reflector(client, PODS, self._pods, decode=decode_pod)
        group.create_task(reflector.run(), name="reflector pods")
        for names in self._crowds():
            await self._join(names)
            say(f"nodes ready: {', '.join(names)}")

    def _crowds(self) -> list[list[str]]:
        names = [*self.nodes]
        return [names[first : first + _CROWD] for first in range(0, len(names), _CROWD)]

    async def _join(self, names: Sequence[str]) -> None:
        for name in names:
            node, kubelet = self.nodes[name], Kubeconfig(self._access.kubelet_kubeconfig(name))
            node.give_kubeconfigs(kubelet, Kubeconfig(self._access.proxy_kubeconfig))
            await node.join()
        deadline = asyncio.get_running_loop().time() + START_S
        while waiting := [name for name in names if not await self._is_ready(name)]:
            if asyncio.get_running_loop().time() > deadline:
                words = self.programs[f"kubelet-{waiting[0]}"].last_words()
                raise LabError(f"not ready after {START_S:.0f} s: {', '.join(waiting)}\n{words}")
            await asyncio.sleep(_POLL_S)

    async def end(self) -> None:
        """End all nodes at once."""
        self._egress.close()
        await asyncio.gather(*(node.power_off() for node in self.nodes.values()))

    def enter_argv(self, host: str, argv: Sequence[str]) -> list[str]:
        """Return the command that runs `argv` on a host.

        Raises:
            RefusedError: it is powered off.
        """
        node = self.nodes.get(host)
        if node is None:
            return exec_argv(host, argv)
        if not node.is_on:
            raise RefusedError(f"{host} is powered off")
        return node.enter_argv(argv)

    def pods_on(self, node: str) -> int:
        """Return how many pods with an address of their own are on a node."""
        return sum(
            pod.spec.node_name == node and not pod.spec.host_network for pod in self._pods.values()
        )

    def speaker_on(self, node: str) -> str:
        """Return the state of a node's speaker."""
        for pod in self._pods.values():
            labels = pod.metadata.labels or {}
            if pod.spec.node_name == node and SPEAKER_LABELS.items() <= labels.items():
                return "ready" if pod.is_ready else "not ready"
        return "none"

    async def add_pod(
        self,
        namespace: str,
        name: str,
        *,
        node: str,
        labels: Mapping[str, str],
        ports: Sequence[int],
    ) -> PodStatus:
        """Create a Pod and wait until it is ready.

        Raises:
            RefusedError: there is one of that name.
            LabError: the API refused it, or it is not ready in time.
        """
        try:
            await self._api.create(PODS.path(namespace), _pod(namespace, name, node, labels, ports))
        except AlreadyExistsError as error:
            raise RefusedError(f"there is a pod {namespace}/{name} already") from error
        except ApiError as error:
            raise LabError(f"cannot create pod {namespace}/{name}: {error}") from error

        def pod() -> PodObject:
            return self._pods.get((namespace, name)) or PodObject()

        await _until(f"pod {namespace}/{name} is ready", lambda: pod().is_ready)
        return PodStatus(namespace=namespace, name=name, node=node, ips=pod().ips)

    async def delete_pod(self, namespace: str, name: str) -> None:
        """Delete a Pod and wait until it is gone.

        Raises:
            RefusedError: there is none of that name.
        """
        try:
            await self._api.delete(PODS.path(namespace, name))
        except NotFoundError as error:
            raise RefusedError(f"there is no pod {namespace}/{name}") from error
        await _until(
            f"pod {namespace}/{name} is gone", lambda: self._pods.get((namespace, name)) is None
        )

    @property
    def _api(self) -> ApiClient:
        if self._client is None:
            raise LabError("the nodes have not joined yet")
        return self._client

    async def _is_ready(self, node: str) -> bool:
        try:
            found = parse_object(await self._api.get(NODES.path(None, node)))
        except ApiError:
            return False
        return _has_condition(found, "Ready")


async def _until(what: str, is_so: Callable[[], bool]) -> None:
    loop = asyncio.get_running_loop()
    deadline = loop.time() + _POD_S
    while not is_so():
        if loop.time() > deadline:
            raise LabError(f"after {_POD_S:.0f} s it is not so that {what}")
        await asyncio.sleep(_POLL_S)


def _has_condition(obj: JsonObject, name: str) -> bool:
    return any(
        isinstance(condition, dict)
        and (condition.get("type"), condition.get("status")) == (name, "True")
        for condition in array_at(obj, "status", "conditions")
    )


def _pod(
    namespace: str, name: str, node: str, labels: Mapping[str, str], ports: Sequence[int]
) -> JsonObject:
    container: JsonObject = {
        "name": "backend",
        "image": BACKEND,
        "args": [str(port) for port in ports],
        "readinessProbe": {"httpGet": {"port": ports[0]}, "periodSeconds": 1},
        # without a request, a starting speaker starves it on a busy machine
        "resources": {"requests": {"cpu": "20m"}},
    }
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "namespace": namespace, "labels": {**labels}},
        "spec": {"nodeName": node, "terminationGracePeriodSeconds": 2, "containers": [container]},
    }
