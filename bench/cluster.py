"""An API server of our own, the Services on it, and what it has been asked."""

import asyncio
import sys
import time
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator
from contextlib import AbstractContextManager, asynccontextmanager, contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Final

from bench.answers import ServiceList, decode_list
from bench.counts import count_writes
from bench.objects import (
    NAMESPACE,
    POD_NAME,
    POOL_NAMESPACE,
    advertisement_object,
    namespace_object,
    node_object,
    pod_object,
    pool_object,
    service_name,
    service_object,
)
from bench.programs import BenchError, Program, metallb_program
from bench.progress import Progress
from bench.servers import Server
from bench.trial import Trial
from ferrolb.platform.kube import (
    IP_ADDRESS_POOLS,
    L2_ADVERTISEMENTS,
    NAMESPACES,
    NODES,
    PODS,
    SERVICES,
    ApiClient,
    ListOptions,
    connect,
)

START_DEADLINE_S: Final = 60.0
"""For the API server to answer."""

STOP_DEADLINE_S: Final = 20.0
"""For it to end with all that it has started; a real one is given time by its own program."""


_CONNECTIONS: Final = 16
_POLL_S: Final = 0.02


@dataclass(kw_only=True)
class Cluster:
    """A running API server with a pool, and the Services created on it so far."""

    folder: Path
    kubeconfig: Path
    client: ApiClient
    progress: Progress
    alive: deque[int] = field(default_factory=deque)
    """Numbers of the Services that exist, the oldest first."""
    made: int = 0
    """Numbers below this have been used."""
    created_version: str = ""
    """The resourceVersion after `create_services`."""
    programs: list[Program] = field(default_factory=list)

    def next_name(self) -> str:
        """Return the name of the Service that is created next."""
        return service_name(self.made)

    async def create_service(self) -> None:
        """Create one more Service, pending."""
        self.alive.append(self.made)
        self.made += 1
        await self.client.create(SERVICES.path(NAMESPACE), service_object(self.alive[-1]))

    async def create_services(self, count: int) -> None:
        """Create so many Services, pending."""

        async def create(number: int) -> None:
            self.progress.detail(f"{number:,} created")
            await self.create_service()

        await at_once(range(count), create)
        self.created_version = await self.resource_version()

    async def delete_oldest(self) -> None:
        """Delete the oldest Service."""
        await self._delete(self.alive.popleft())

    async def delete_newest(self, count: int) -> None:
        """Delete so many of the newest Services."""
        await at_once([self.alive.pop() for _ in range(count)], self._delete)

    async def _delete(self, number: int) -> None:
        await self.client.delete(SERVICES.path(NAMESPACE, service_name(number)))

    async def writes(self) -> int:
        """Return how many writes the server has received."""
        return await count_writes(self.client)

    async def resource_version(self) -> str:
        """Return where a watch that starts now has to start."""
        return (await self._list(ListOptions(limit=1))).metadata.resourceVersion

    def running(self, name: str, *words: str) -> AbstractContextManager[Program]:
        """Run `python -m WORDS` beside the server; end it behind the block."""
        return self._running(name, sys.executable, "-m", *words)

    @contextmanager
    def _running(self, name: str, *argv: str) -> Iterator[Program]:
        program = Program.run(name, argv, self.folder / f"{name}-{len(self.programs)}.log")
        self.programs.append(program)
        try:
            yield program
        finally:
            program.stop()

    def controller(self, *, is_metallb: bool = False) -> AbstractContextManager[Program]:
        """Run a controller without webhooks, and without a fixed port for metrics or probes."""
        options = ("--kubeconfig", str(self.kubeconfig), "--port=0", "--health-probe-port=0")
        if not is_metallb:
            return self.running("controller", "ferrolb", "controller", *options)
        own = (
            f"--namespace={POOL_NAMESPACE}",
            f"--pod-name={POD_NAME}",
            "--webhook-mode=disabled",
            "--disable-cert-rotation",
        )
        return self._running("metallb", str(metallb_program("controller")), *options, *own)

    async def _list(self, options: ListOptions | None = None) -> ServiceList:
        return decode_list(await self.client.list_page(SERVICES.path(NAMESPACE), options))


@asynccontextmanager
async def running_cluster(trial: Trial) -> AsyncIterator[Cluster]:
    """Start an API server with all that the cases need; end it behind the block.

    Raises:
        BenchError: it does not answer.
    """
    folder = trial.folder / "cluster"
    kubeconfig = folder / "kubeconfig"
    server = _start_server(folder, kubeconfig, trial.sizes.server)
    try:
        await wait_for("the API server", server, kubeconfig.exists)
        async with connect(kubeconfig) as client:
            await client.create(NAMESPACES.path(), namespace_object())
            await client.create(IP_ADDRESS_POOLS.path(POOL_NAMESPACE), pool_object())
            await client.create(L2_ADVERTISEMENTS.path(POOL_NAMESPACE), advertisement_object())
            await client.create(NODES.path(), node_object())
            await client.create(PODS.path(POOL_NAMESPACE), pod_object())
            yield Cluster(
                folder=folder, kubeconfig=kubeconfig, client=client, progress=trial.progress
            )
    finally:
        server.stop()


def _start_server(folder: Path, kubeconfig: Path, kind: Server) -> Program:
    folder.mkdir()
    words = (*kind.words, "--write-kubeconfig", str(kubeconfig))
    program = Program.start(kind.label, words, folder / "server.log")
    return replace(program, stop_deadline_s=STOP_DEADLINE_S)


async def wait_for(
    what: str, program: Program, is_there: Callable[[], bool], deadline_s: float = START_DEADLINE_S
) -> float:
    """Wait until `is_there()`; return the seconds since the program was started.

    Raises:
        BenchError: the program ended, or the deadline passed.
    """
    while not is_there():
        program.check()
        if time.monotonic() - program.started > deadline_s:
            raise BenchError(f"{what}: nothing within {deadline_s:.0f} s")
        await asyncio.sleep(_POLL_S)
    return time.monotonic() - program.started


async def at_once[T](numbers: Iterable[T], work: Callable[[T], Awaitable[None]]) -> None:
    """Do the work for each, some at a time."""
    waiting = iter(numbers)

    async def worker() -> None:
        for number in waiting:
            await work(number)

    async with asyncio.TaskGroup() as group:
        for _ in range(_CONNECTIONS):
            group.create_task(worker())
