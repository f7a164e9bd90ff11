"""One real node: a machine that boots, the programs that make it a node, and its speaker."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ferrolb.sandbox import START_S
from ferrolb.sandbox.lab.errors import LabError, RefusedError
from ferrolb.sandbox.lab.network.namespaces import run
from ferrolb.sandbox.lab.nodes.cgroups import empty_groups
from ferrolb.sandbox.lab.nodes.disks import read_groups, write_groups
from ferrolb.sandbox.lab.nodes.settings import KUBELET_ACCESS, PROXY_ACCESS, write_settings
from ferrolb.sandbox.lab.supervising.programs import Program

if TYPE_CHECKING:
    import signal
    from collections.abc import Mapping, Sequence

    from ferrolb.sandbox.lab.network.topology import NodeHost
    from ferrolb.sandbox.lab.status import Completed
    from ferrolb.sandbox.lab.supervising.access import Kubeconfig

_SCRIPT: Final = Path(__file__).with_name("node.sh")
_POLL_S: Final = 0.05

_CTR: Final = ("ctr", "--namespace=k8s.io")


class RealNode:
    """A node. Its programs are the lab's: `node-n1`, `containerd-n1`, `kubelet-n1`, ...

    Args:
        host: its identity on the segment.
        disk: its folder; the machine's own files but for what is in there.
        logs: folder of the programs' logs.
        commands: the commands that run on it once it has a container runtime, by program.
    """

    def __init__(
        self, host: NodeHost, disk: Path, logs: Path, commands: Mapping[str, Sequence[str]]
    ) -> None:
        self.host = host
        self._disk = disk

        def program(name: str, argv: Sequence[str]) -> Program:
            return Program(name, argv, logs / f"{name}.log")

        boot = [str(_SCRIPT), "boot", str(disk), host.name]
        self._machine = program(f"node-{host.name}", boot)
        self._runtime = program(f"containerd-{host.name}", self.enter_argv(["containerd"]))
        self._others = [program(name, self.enter_argv(argv)) for name, argv in commands.items()]

    @property
    def programs(self) -> dict[str, Program]:
        """Its programs by name."""
        return {program.name: program for program in (self._machine, self._runtime, *self._others)}

    @property
    def is_on(self) -> bool:
        """Whether it has power."""
        return self._machine.is_running

    def enter_argv(self, argv: Sequence[str]) -> list[str]:
        """Return the command that runs `argv` on the node, as a login there would."""
        return [str(_SCRIPT), "enter", str(self._disk), *argv]

    def format(self, groups: Sequence[Path]) -> None:
        """Write a new node's disk; `groups` are the control groups that are its own."""
        self._disk.mkdir()
        write_groups(self._disk, groups)
        write_settings(self.host, self._disk)

    def give_kubeconfigs(self, kubelet: Kubeconfig, kube_proxy: Kubeconfig) -> None:
        """Write the access of its programs to its disk."""
        for kubeconfig, path in ((kubelet, KUBELET_ACCESS), (kube_proxy, PROXY_ACCESS)):
            file = self._disk / path
            file.parent.mkdir(parents=True, exist_ok=True)
            kubeconfig.write(file, through_relay=True)

    async def boot(self) -> None:
        """Boot the machine and start the container runtime.

        Raises:
            LabError: one of them did not start.
        """
        groups = await asyncio.to_thread(read_groups, self._disk)
        await asyncio.to_thread(empty_groups, groups)
        booted = self._disk / "booted"
        booted.unlink(missing_ok=True)
        await self._machine.start()
        async with asyncio.timeout(START_S):
            while not await asyncio.to_thread(booted.exists):
                self._check(self._machine)
                await asyncio.sleep(_POLL_S)
        self._write_pid()
        await self._runtime.start()
        async with asyncio.timeout(START_S):
            while (await self.run([*_CTR, "version"])).returncode:
                self._check(self._runtime)
                await asyncio.sleep(_POLL_S)

    async def load(self, images: Sequence[Path]) -> None:
        """Unpack archives of images.

        Raises:
            LabError: one is none.
        """
        for image in images:
            done = await self.run([*_CTR, "images", "import", str(image)], timeout_s=START_S)
            if done.returncode:
                raise LabError(f"{image} is no image: {done.stderr.strip()}")

    async def join(self) -> None:
        """Start kubelet and kube-proxy; with kubeadm, the unit that waits to run the kubelet."""
        for program in self._others:
            await program.start()

    async def power_off(self) -> None:
        """End all that runs on it, at once; the kernel that it shares would still forward."""
        await self._machine.kill()
        for program in (self._runtime, *self._others):
            await program.kill()

    async def power_on(self) -> None:
        """Boot it again, with its disk as it was."""
        await self.boot()
        await self.join()

    async def run(self, argv: Sequence[str], *, timeout_s: float = 30.0) -> Completed:
        """Run a command on it."""
        return await run(self.enter_argv(argv), timeout_s=timeout_s)

    async def signal_speaker(self, number: signal.Signals) -> None:
        """Send a signal to the speaker's container.

        Raises:
            RefusedError: no speaker runs here.
        """
        if not self.is_on:
            raise RefusedError(f"{self.host.name} is powered off")
        label = 'labels."io.kubernetes.container.name"==speaker'
        named = await self.run([*_CTR, "containers", "list", "--quiet", label])
        tasks = await self.run([*_CTR, "tasks", "list"])
        running = {line.split()[0] for line in tasks.stdout.splitlines() if "RUNNING" in line}
        found = running & {*named.stdout.split()}
        if not found:
            raise RefusedError(f"no speaker runs on {self.host.name}")
        for container in found:
            await self.run([*_CTR, "tasks", "kill", f"--signal={number.name}", container])

    def _write_pid(self) -> None:
        """Record for `node.sh enter` where the node is: the first process is the only child."""
        outer = self._machine.status().pid
        children = Path(f"/proc/{outer}/task/{outer}/children").read_text(encoding="ascii")
        (self._disk / "pid").write_text(children.strip(), encoding="ascii")

    def _check(self, program: Program) -> None:
        if not program.is_running:
            raise LabError(f"{program.name} did not start:\n{program.last_words()}")
