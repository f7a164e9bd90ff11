"""What clients and nodes notice of an event in the control plane."""

import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

from tests.kubeadm.cluster import VIP, KubeadmCluster, wait

_CLIENT = Path(__file__).with_name("api_client.py")


@contextmanager
def _running(cluster: KubeadmCluster, host: str, argv: list[str], output: Path) -> Iterator[None]:
    """Run a program that ends with its input."""
    with (
        output.open("w") as sink,
        subprocess.Popen(cluster.lab.enter_argv(host, argv), stdin=subprocess.PIPE, stdout=sink),
    ):
        yield


@dataclass
class Reads:
    """The answers that the client has got from the API."""

    file: Path

    def wait_answer(self) -> None:
        """Wait for the answer to a request that is not yet sent."""
        now = time.monotonic()
        wait("the API answers", lambda: any(asked > now for asked, _ in self._times()))

    @property
    def away_s(self) -> float:
        """The longest time without an answer."""
        return max(later - at for (_, at), (_, later) in pairwise(self._times()))

    def _times(self) -> list[tuple[float, ...]]:
        *lines, _unfinished = self.file.read_text().split("\n")
        return [tuple(map(float, line.split())) for line in lines]


@contextmanager
def reading(cluster: KubeadmCluster, address: str = VIP) -> Iterator[Reads]:
    """Let the client read from the API, from before the block until an answer after it."""
    reads = Reads(cluster.folder / f"reads-{address}")
    argv = [sys.executable, str(_CLIENT), address, str(cluster.folder)]
    with _running(cluster, "client", argv, reads.file):
        reads.wait_answer()
        yield reads
        reads.wait_answer()


@contextmanager
def staying(cluster: KubeadmCluster) -> Iterator[None]:
    """During the block the holder must keep the addresses, and no other kernel may get one."""
    holder = cluster.wait_whole()
    files = {node: cluster.folder / f"addresses-{node}" for node in cluster.control_plane}
    with ExitStack() as stack:
        for node, file in files.items():
            script = f"ip -n {node} -tshort -oneline monitor address & read _; kill $!"
            stack.enter_context(_running(cluster, "sw", ["sh", "-c", script], file))
        wait("a renewal of the address is seen", lambda: VIP in files[holder].read_text())
        yield
    changes = [
        f"{node}: {line}"
        for node, file in files.items()
        for line in file.read_text().splitlines()
        if any(f" {address}/" in line for address in cluster.addresses)
        and (node != holder or "Deleted" in line)
    ]
    assert not changes, "\n".join([f"the holder was {holder}", *changes[:10]])
    assert cluster.wait_whole() == holder


def reboot(cluster: KubeadmCluster, holder: str, address: str = VIP) -> float:
    """Reboot the holder as systemd does, and return for how long the API was away.

    systemd keeps the network until the containers have ended. An API server with open watches takes
    a minute for that, so the power goes once another node has the address and answers.
    """
    with reading(cluster, address) as reads:
        cluster.begin_shutdown(holder)
        cluster.wait_moved(holder)
        reads.wait_answer()
        cluster.lab.fault("power-off", holder)
    cluster.lab.heal("power-off", holder)
    return reads.away_s
