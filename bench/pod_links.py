"""Gives a lab's nodes the interfaces of Pods, as OVN-Kubernetes does: ports of a bridge."""

import secrets
import subprocess
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from bench.programs import BenchError
from ferrolb.sandbox.lab import Lab

PODS: Final = 10
"""On each node, at any time."""

_HOLD: Final = "sysctl -qw net.ipv6.conf.default.disable_ipv6=1; echo $$; exec cat"


class PodLinks:
    """The Pods of one node. Their own ends are in the network namespace of `holder`."""

    def __init__(self, lab: Lab, node: str, *, holder: int) -> None:
        self._lab = lab
        self._node = node
        self._holder = holder
        self._names: deque[str] = deque()
        self._run("ip link add br-int type bridge")
        for _ in range(PODS):
            self.add()

    def add(self) -> None:
        """Start a Pod."""
        name = secrets.token_hex(8)[:15]
        self._names.append(name)
        self._run(
            f"ip link add name {name} type veth peer name {name} netns {self._holder}",
            f"nsenter --net --target {self._holder} ip link set dev {name} up",
            f"ip link set dev {name} master br-int up",
        )

    def delete(self) -> None:
        """End the oldest Pod."""
        self._run(f"ip link delete dev {self._names.popleft()}")

    def _run(self, *commands: str) -> None:
        done = self._lab.exec(self._node, ["sh", "-ec", "\n".join(commands)])
        if done.returncode:
            raise BenchError(f"no Pod's link on {self._node}: {done.stderr.strip()}")


@contextmanager
def pod_links(lab: Lab, node: str) -> Iterator[PodLinks]:
    """Run some Pods on a node until the block ends."""
    argv = lab.enter_argv(node, ["unshare", "--net", "sh", "-c", _HOLD])
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        yield PodLinks(lab, node, holder=int(holder.stdout.readline()))
