"""Options that `ferrolb lab` and `ferrolb demo` share, such as API server and service proxy."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Any, Final

import click

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from ferrolb.sandbox.lab import ApiKind, ProxyKind

_API: Final = click.option(
    "--api",
    type=click.Choice(["dev", "real"]),
    default="dev",
    show_default=True,
    help="The API server to run: the development server, or kube-apiserver and etcd.",
)


def api_option(command: Callable[..., Any]) -> Callable[..., Any]:
    """Add `--api`, which chooses the lab's Kubernetes API server, to a command."""
    return _API(command)


def keep_connections_option(command: Callable[..., Any]) -> Callable[..., Any]:
    """Add `--keep-connections`, which the speakers need only where it is not their default."""
    text = "Give the speakers --keep-connections. With kube-proxy, they keep them without it."
    return click.option("--keep-connections", is_flag=True, help=text)(command)


def find_node_programs() -> tuple[Path, Path]:
    """Return the paths of the real kubelet and of the backend that the lab's Pods run.

    Raises:
        click.ClickException: they are not there, or real nodes cannot be run here.
    """
    from ferrolb.sandbox.envtest import EnvtestError, find_binaries
    from ferrolb.sandbox.lab import check_real_nodes

    problems = check_real_nodes()
    if problems:
        raise click.ClickException(
            "\n".join(f"{problem.text}: {problem.advice}" for problem in problems)
        )
    try:
        binaries = find_binaries(os.environ)
    except EnvtestError as error:
        raise click.ClickException(str(error)) from error
    if not (binaries.kubelet and binaries.backend and binaries.kube_scheduler):
        raise click.ClickException("there is no kubelet: `make envtest-build` builds it")
    return binaries.kubelet, binaries.backend


def find_kube_proxy(api: ApiKind, kube_proxy: ProxyKind | None) -> Path | None:
    """Return the path of the real kube-proxy for the lab; None if the lab runs without it.

    If `kube_proxy` is None, it is used only with the real API server, and only if installed.

    Raises:
        click.ClickException: a required program is missing; the message says how to get it.
    """
    from ferrolb.sandbox.envtest import EnvtestError, find_binaries
    from ferrolb.sandbox.lab import ApiKind, ProxyKind

    if api is ApiKind.DEV and kube_proxy is not ProxyKind.REAL:
        return None
    try:
        binaries = find_binaries(os.environ)
    except EnvtestError as error:
        raise click.ClickException(str(error)) from error
    needed = {
        "kube-controller-manager": (api is ApiKind.REAL, binaries.kube_controller_manager),
        "kube-proxy": (kube_proxy is ProxyKind.REAL, binaries.kube_proxy),
    }
    for name, (is_needed, path) in needed.items():
        if is_needed and path is None:
            raise click.ClickException(f"there is no {name}: `make envtest-build` builds it")
    return None if kube_proxy in (ProxyKind.OWN, ProxyKind.NONE) else binaries.kube_proxy
