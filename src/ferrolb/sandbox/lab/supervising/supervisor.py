"""The supervisor: owns every namespace, process and socket of one lab; all of it ends with it."""

from __future__ import annotations

import asyncio
import contextlib
import signal
import sys
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ferrolb.platform.kube import ApiClient, ApiError, ConfigError, connect
from ferrolb.platform.pki import ADVERTISED
from ferrolb.platform.telemetry import configure_logging, get_logger
from ferrolb.sandbox.lab.errors import LabError
from ferrolb.sandbox.lab.folders import KUBECONFIG_NAME, NODE_KUBECONFIG
from ferrolb.sandbox.lab.judging.witness import WITNESS_SOCKET, witness_argv
from ferrolb.sandbox.lab.network.namespaces import build_network, keep_private, run
from ferrolb.sandbox.lab.network.overlay import join_overlay
from ferrolb.sandbox.lab.network.relay import ApiRelay
from ferrolb.sandbox.lab.network.topology import CLIENT, SWITCH, plan
from ferrolb.sandbox.lab.nodes.cluster import RealCluster
from ferrolb.sandbox.lab.options import ApiKind, KubeletKind, LabOptions, ProxyKind
from ferrolb.sandbox.lab.ports import reserve_port
from ferrolb.sandbox.lab.supervising.access import Kubeconfig, write_secret
from ferrolb.sandbox.lab.supervising.commands import (
    SECRET_FOLDER,
    SERVERS,
    Commands,
)
from ferrolb.sandbox.lab.supervising.control import SOCKET_NAME
from ferrolb.sandbox.lab.supervising.control_server import ControlServer
from ferrolb.sandbox.lab.supervising.faults import Faults
from ferrolb.sandbox.lab.supervising.programs import Program, Reaper
from ferrolb.sandbox.lab.supervising.progress import ProgressLog
from ferrolb.sandbox.lab.supervising.requests import Cluster, Requests
from ferrolb.sandbox.lab.supervising.spares import Spare, fork_spares
from ferrolb.sandbox.lab.workloads.cluster import ClusterKeeper
from ferrolb.sandbox.lab.workloads.kube_proxy import await_serving, prepare_nodes, program_name
from ferrolb.sandbox.lab.workloads.population import populate
from ferrolb.sandbox.lab.workloads.proxy import NftProxy
from ferrolb.sandbox.lab.workloads.speaker_pods import LOOK_S, SpeakerPods, is_ready

if TYPE_CHECKING:
    from ferrolb.model import JsonObject

_POLL_S: Final = 0.02
_CROWD: Final = 10
"""Speakers that start at the same time. Further ones start one by one: on shared cores, a crowd
delays the running speakers, whose false suspicions then use up the rest of the CPU."""
_FAREWELL_S: Final = 2.0
"""How long a supervisor that could not start waits to be asked why."""
_RESOLVER: Final = Path("/etc/resolv.conf")


def supervise(options: LabOptions, folder: Path) -> int:
    """Run the lab in `folder` until it is stopped; return the exit status."""
    configure_logging("info", stream=sys.stdout)
    visible = [folder, Path(sys.prefix), Path(__file__).parent, Path.cwd()]
    programs = (options.kube_proxy_path, options.kubelet_path, options.kubeadm_path)
    named = (options.kubeconfig, *programs, *options.images)
    visible += [path.absolute().parent for path in named if path is not None]
    if _RESOLVER.exists():
        visible.append(_RESOLVER.resolve().parent)
    try:
        keep_private(visible, staging=folder / "run")
    except LabError as error:
        sys.stdout.write(f"{error}\n")
        return 1
    # for the server, the controller and the speakers; on real nodes, the last two are Pods
    spares = [] if options.kubelet is KubeletKind.REAL else fork_spares(2 + options.nodes)
    return asyncio.run(_Supervisor(options, folder, spares).run())


async def _is_ready_at(port: int) -> bool:
    probe = ["curl", "-sf", "-m1", "-o/dev/null", f"http://127.0.0.1:{port}/readyz"]
    return (await run(probe)).returncode == 0


class _Supervisor:
    """Builds the lab step by step, reports progress, and waits for the end."""

    def __init__(self, options: LabOptions, folder: Path, spares: list[Spare]) -> None:
        self._options = options
        self._spares = spares
        self._folder = folder
        self._commands = Commands(options, folder)
        is_real = options.kubelet is KubeletKind.REAL
        self._topology = plan(
            options.nodes,
            options.service_networks,
            has_real_pods=is_real,
            has_overlay=options.has_overlay,
            is_plain=options.kubeadm_path is not None,
        )
        self._real: RealCluster | None = None
        if is_real:
            self._real = RealCluster(options, self._topology, folder, self._commands)
        self._programs: dict[str, Program] = {}
        self._relays: dict[str, ApiRelay] = {}
        self._control = ControlServer()
        self._progress = ProgressLog()
        self._end = asyncio.Event()

    async def run(self) -> int:
        """Run until stopped; return the exit status."""
        loop = asyncio.get_running_loop()
        for number in (signal.SIGTERM, signal.SIGINT):
            loop.add_signal_handler(number, self._end.set)
        self._control.register({"progress": self._progress.answer, "down": self._down})
        await self._control.open(self._folder / SOCKET_NAME)
        life = loop.create_task(self._live(), name="lab")
        end = loop.create_task(self._end.wait(), name="end")
        await asyncio.wait((life, end), return_when=asyncio.FIRST_COMPLETED)
        error = self._why(life) if life.done() else ""
        if error:
            get_logger().error("the lab failed", error=error)
            self._progress.fail(error)
            await asyncio.sleep(_FAREWELL_S)
        life.cancel()
        with contextlib.suppress(asyncio.CancelledError, Exception):
            await life
        if self._real is not None:
            await self._real.end()
        await asyncio.gather(*(program.stop() for program in self._programs.values()))
        self._control.close()
        return 1 if error else 0

    async def _live(self) -> None:
        async with asyncio.TaskGroup() as group:
            group.create_task(Reaper().run(), name="reaper")
            if self._real is not None and self._options.kubeadm_path is not None:
                await self._live_without_cluster(self._real)
            if self._real is not None:
                await self._real.open_egress()
            if self._options.kubeconfig is None:
                argv, environment = self._commands.server()
                await self._add(SERVERS[self._options.api], argv, environment=environment)
            # while the server starts
            await self._build_network()
            booting = group.create_task(self._boot_nodes(), name="boot")
            access = await self._reach_server()
            self._progress.say(f"API server: {access.server}")
            async with connect(self._folder / KUBECONFIG_NAME) as client:
                await booting
                if self._real is None:
                    cluster: Cluster = await self._simulate(client, group)
                else:
                    cluster = self._real
                    await self._real.join(client, group, self._progress.say)
                await self._serve(cluster, server=access.server)  # the client lives as long

    async def _live_without_cluster(self, real: RealCluster) -> None:
        """Boot nodes on which the lab's user runs kubeadm; until cancelled."""
        await self._build_network()
        await self._boot_nodes()
        for node in real.nodes.values():
            await node.join()
        await self._serve(real, server="")

    async def _build_network(self) -> None:
        await asyncio.to_thread(build_network, self._topology)
        for node in self._topology.nodes if self._topology.has_overlay else ():
            await join_overlay(self._topology, node)
        nodes = len(self._topology.nodes)
        # in a namespace of the lab's, so that it may go from there to the others and back
        await self._add("witness", witness_argv(self._folder, self._topology), SWITCH)
        self._progress.say(f"network: switch, router, client and {nodes} nodes")

    async def _boot_nodes(self) -> None:
        if self._real is not None:
            self._programs.update(self._real.programs)
            await self._real.boot(self._progress.say)

    async def _simulate(self, client: ApiClient, group: asyncio.TaskGroup) -> ClusterKeeper:
        """Register nodes, serve pods and Services, start controller and speakers."""
        await populate(client, self._topology.nodes)
        keeper = self._keeper(client)
        await asyncio.gather(keeper.start(group), self._start_kube_proxies())
        self._progress.say("nodes registered, pods and services served")
        # before the first frame of a speaker
        await self._await_file(self._folder / WITNESS_SOCKET, self._programs["witness"])
        await asyncio.gather(self._start_controller(), self._start_speakers())
        speakers = SpeakerPods(client, self._topology.nodes, self._programs)
        group.create_task(speakers.run(), name="speakers' pods")
        return keeper

    def _keeper(self, client: ApiClient) -> ClusterKeeper:
        is_proxy = self._options.kube_proxy is ProxyKind.OWN
        return ClusterKeeper(
            client,
            self._topology,
            makes_slices=self._options.api is ApiKind.DEV,
            proxies={node.name: NftProxy(node) for node in self._topology.nodes if is_proxy},
            programs=self._programs,
        )

    async def _start_kube_proxies(self) -> None:
        if self._options.kube_proxy is not ProxyKind.REAL:
            return
        nodes = self._topology.nodes
        await prepare_nodes(nodes)
        for node in nodes:
            await self._add(program_name(node), self._commands.kube_proxy(node), node.name)
        await await_serving({node: self._programs[program_name(node)] for node in nodes})

    async def _reach_server(self) -> Kubeconfig:
        """Return the access to the API server once it answers; every node gets its own way."""
        path = self._folder / KUBECONFIG_NAME
        if self._options.kubeconfig is not None:
            Kubeconfig(self._options.kubeconfig).write(path, through_relay=False)
        else:
            await self._await_file(path, self._programs[SERVERS[self._options.api]])
        access = Kubeconfig(path)
        access.write(self._folder / NODE_KUBECONFIG, through_relay=True)
        for node in self._topology.nodes:
            advertised = "" if self._real is None else ADVERTISED
            self._relays[node.name] = ApiRelay(node.name, access.upstream, advertised=advertised)
            await self._relays[node.name].open()
        await ApiRelay(CLIENT, access.upstream).open()  # for `explain --connect`; it has no faults
        return access

    async def _await_file(self, path: Path, program: Program) -> None:
        is_written = partial(asyncio.to_thread, path.exists)
        await program.reaches(is_written, lacking="did not answer", every_s=_POLL_S)

    async def _start_controller(self) -> None:
        """Return when it is ready: whoever then waits for an address does not wait for a start."""
        if not self._options.has_controller:
            return
        port = reserve_port()
        await self._add("controller", self._commands.controller(port))
        if self._options.kubeconfig is None:  # another server may get its definitions later
            await self._programs["controller"].reaches(
                partial(_is_ready_at, port), lacking="was not ready", every_s=LOOK_S
            )

    async def _start_speakers(self) -> None:
        if not self._options.has_speakers:
            return
        write_secret(self._folder / SECRET_FOLDER)
        for number, node in enumerate(self._topology.nodes):
            if number >= _CROWD:
                earlier = self._topology.nodes[number - 1].name
                await self._programs[f"speaker-{earlier}"].reaches(
                    partial(is_ready, earlier), lacking="was not ready", every_s=LOOK_S
                )
                self._progress.say(f"the speaker of {earlier} is ready")
            argv, environment = self._commands.speaker(node)
            await self._add(f"speaker-{node.name}", argv, node.name, environment)
        what = " ".join(self._options.speaker_command) or "ferrolb speaker"
        self._progress.say(f"{what} started on {len(self._topology.nodes)} nodes")

    async def _add(
        self,
        name: str,
        argv: list[str],
        host: str = "",
        environment: dict[str, str] | None = None,
    ) -> None:
        log = self._folder / f"{name}.log"
        self._programs[name] = Program(name, argv, log, host=host, environment=environment)
        await self._programs[name].start(self._spares)

    async def _serve(self, cluster: Cluster, *, server: str) -> None:
        """Report the lab as ready, and answer requests until cancelled."""
        nodes = {} if self._real is None else self._real.nodes
        faults = Faults(self._topology, programs=self._programs, relays=self._relays, nodes=nodes)
        requests = Requests(
            self._folder,
            topology=self._topology,
            programs=self._programs,
            faults=faults,
            cluster=cluster,
            server=server,
            failover_time_s=self._options.failover_time_s,
        )
        self._control.register(requests.commands())
        self._progress.ready()
        await asyncio.Event().wait()

    async def _down(self, _arguments: JsonObject) -> JsonObject:
        self._end.set()
        return {}

    def _why(self, life: asyncio.Task[None]) -> str:
        """Return why the lab's life ended by itself."""
        error: BaseException | None = life.exception()
        while isinstance(error, BaseExceptionGroup):
            error = error.exceptions[0]
        if isinstance(error, (LabError, ApiError, ConfigError)):
            return str(error)
        return f"the supervisor failed: {error!r}"
