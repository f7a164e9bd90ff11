"""One running control plane, from its options to its end."""

from __future__ import annotations

import asyncio
import contextlib
import os
import socket
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.platform.pki import Endpoint, endpoint_at, write_kubeconfig, write_private
from ferrolb.platform.runtime import StartupError, bind_socket
from ferrolb.platform.telemetry import get_logger
from ferrolb.sandbox.envtest.child_processes import ChildProcesses, gathered
from ferrolb.sandbox.envtest.credentials import (
    PROXY,
    SCHEDULER,
    Credentials,
    kubelet_user,
    prepare_credentials,
)
from ferrolb.sandbox.envtest.flags import (
    ADMISSION,
    EGRESS,
    MANAGER_KUBECONFIG,
    SCHEDULER_KUBECONFIG,
    admission_config,
    api_server_argv,
    controller_manager_argv,
    egress_config,
    etcd_argv,
    scheduler_argv,
)
from ferrolb.sandbox.envtest.seeding import starting
from ferrolb.sandbox.envtest.work_directory import open_work_directory

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from ferrolb.platform.pki import NodeAccess
    from ferrolb.sandbox.envtest.options import EnvtestOptions

PORT_FILE: Final = "port"
"""Where the data directory keeps the port, so that kubeconfigs go on working after a restart."""


async def serve(options: EnvtestOptions, *, ready: Callable[[Endpoint], None]) -> None:
    """Serve until cancelled; `ready` is called once requests are answered.

    Raises:
        StartupError: a program cannot run or has ended by itself, the address cannot be bound, or
            the data directory cannot be used.
    """
    with _plain_errors():
        async with open_work_directory(options.data_dir) as place:
            with _reserved(options) as (address, port):
                names = [name for name in (options.host, *options.extra_names) if name]
                credentials = prepare_credentials(
                    place.folder, options.data_dir, names, options.nodes
                )
                endpoint = endpoint_at(
                    options.host,
                    port,
                    token=credentials.administrator,
                    ca_pem=credentials.ca_pem,
                    kubeconfig=options.kubeconfig,
                )
                etcd = etcd_argv(options, place.folder)
                api_server = api_server_argv(options, place.folder, address=address, port=port)
                if options.nodes is not None:
                    egress = egress_config(options.nodes.egress)
                    write_private(place.folder / EGRESS, egress.encode("utf-8"))
                if options.has_strict_admission:
                    write_private(place.folder / ADMISSION, admission_config().encode("utf-8"))
                async with gathered(place, os.environ) as children:
                    await children.start("etcd", etcd)
                    await children.start("kube-apiserver", api_server)
                    await _run(options, children, endpoint, credentials, ready)


async def _run(
    options: EnvtestOptions,
    children: ChildProcesses,
    endpoint: Endpoint,
    credentials: Credentials,
    ready: Callable[[Endpoint], None],
) -> None:
    async with starting(endpoint) as steps:
        await children.while_working(steps.answers())
        await _start_manager(options, children, replace(endpoint, token=credentials.manager))
        if options.nodes is None:
            await children.while_working(steps.seeded())
        else:
            await _start_scheduler(options, children, endpoint, credentials)
            await children.while_working(steps.settled())
            _write_node_kubeconfigs(options.nodes, endpoint, credentials)
    if options.data_dir is not None:
        write_private(options.data_dir / PORT_FILE, str(endpoint.port).encode("ascii"))
    write_kubeconfig(endpoint)
    ready(endpoint)
    await children.while_working(asyncio.Event().wait())


async def _start_manager(
    options: EnvtestOptions, children: ChildProcesses, endpoint: Endpoint
) -> None:
    binary = options.binaries.kube_controller_manager
    if not options.controllers:
        return
    if binary is None:
        get_logger().warning(
            "no kube-controller-manager, `make envtest-build` builds it: deleted namespaces stay, "
            "no endpoint slices, no garbage collection",
        )
        return
    kubeconfig = children.folder / MANAGER_KUBECONFIG
    write_kubeconfig(replace(endpoint, kubeconfig=kubeconfig))
    argv = controller_manager_argv(binary, children.folder, options)
    await children.start("kube-controller-manager", argv)


async def _start_scheduler(
    options: EnvtestOptions, children: ChildProcesses, endpoint: Endpoint, credentials: Credentials
) -> None:
    binary = options.binaries.kube_scheduler
    if binary is None:
        raise StartupError("there is no kube-scheduler: `make envtest-build` builds it")
    _write(endpoint, credentials.others[SCHEDULER], children.folder / SCHEDULER_KUBECONFIG)
    await children.start("kube-scheduler", scheduler_argv(binary, children.folder))


def _write_node_kubeconfigs(
    nodes: NodeAccess, endpoint: Endpoint, credentials: Credentials
) -> None:
    _write(endpoint, credentials.others[PROXY], nodes.proxy_kubeconfig)
    for name in nodes.names:
        _write(endpoint, credentials.others[kubelet_user(name)], nodes.kubelet_kubeconfig(name))


def _write(endpoint: Endpoint, token: str, path: Path) -> None:
    write_kubeconfig(replace(endpoint, token=token, kubeconfig=path))


@contextlib.contextmanager
def _reserved(options: EnvtestOptions) -> Iterator[tuple[str, int]]:
    """Hold the address to listen on: nothing gets its port before the API server listens there.

    Raises:
        StartupError: it is in use.
    """
    with _listening(options) as listener:
        address, port = listener.getsockname()[:2]
        family = listener.family
    with socket.socket(family) as held:
        # not listening, so no connection ends here; the API server listens beside it
        held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        held.bind((address, port))
        yield str(address), int(port)


def _listening(options: EnvtestOptions) -> socket.socket:
    """Listen for a moment, which shows whether the port is free, also of sockets that share it."""
    kept = _kept_port(options)
    if kept:
        try:
            return bind_socket(options.host, kept)
        except StartupError:
            get_logger().warning("the port of last time is in use, taking another", port=kept)
    return bind_socket(options.host, options.port)


def _kept_port(options: EnvtestOptions) -> int:
    """Return the port of last time if any port will do, else 0."""
    if options.port or options.data_dir is None:
        return 0
    try:
        return int((options.data_dir / PORT_FILE).read_text(encoding="ascii"))
    except FileNotFoundError, ValueError:
        return 0


@contextlib.contextmanager
def _plain_errors() -> Iterator[None]:
    """Turn a failure of the operating system into one line for the user."""
    try:
        yield
    except OSError as error:
        where = f"{error.filename}: " if error.filename else ""
        raise StartupError(f"cannot run an API server: {where}{error.strerror}") from error
