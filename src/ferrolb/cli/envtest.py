"""`ferrolb envtest`: runs a real Kubernetes API server without nodes, for tests."""

from __future__ import annotations

import os
import sys
from dataclasses import dataclass
from pathlib import Path

import click

from ferrolb.cli.listen import LISTEN, ListenAddress


@dataclass(frozen=True, slots=True, kw_only=True)
class _Flags:
    listen: ListenAddress
    write_kubeconfig: Path | None
    data: Path | None
    names: tuple[str, ...]
    controllers: str | None
    nodes: tuple[str, ...]
    node_folder: Path
    strict_admission: bool
    log_level: str


@click.command(
    "envtest",
    context_settings={"max_content_width": 100},
    epilog="""\b
Examples:
  ferrolb envtest --write-kubeconfig kc              use a free port, and write kc when ready
  KUBECONFIG=kc kubectl get namespaces               use it with kubectl
""",
)
@click.option(
    "--listen",
    type=LISTEN,
    default="127.0.0.1:0",
    show_default=True,
    help="The address to listen on, as HOST:PORT or [IPv6]:PORT. Port 0 selects a free port.",
)
@click.option(
    "--write-kubeconfig",
    type=click.Path(dir_okay=False, path_type=Path),
    help="Write a kubeconfig to this file, atomically, once the server answers.",
)
@click.option(
    "--data",
    type=click.Path(file_okay=False, path_type=Path),
    help="Save objects and credentials in this directory, so they survive restarts.",
)
@click.option(
    "--name",
    "names",
    multiple=True,
    help="An additional name or address for the server's certificate.",
)
@click.option(
    "--controllers",
    metavar="LIST",
    help=(
        "The controllers to run, separated by commas. An empty list runs none. Default: a set of "
        "controllers that need no nodes."
    ),
)
@click.option("--node", "nodes", multiple=True, hidden=True, help="Name of a real node.")
@click.option(
    "--node-folder",
    type=click.Path(exists=True, file_okay=False, path_type=Path),
    default=".",
    hidden=True,
    help="Where real nodes find their kubeconfigs, and the API server its way to them.",
)
@click.option(
    "--strict-admission",
    is_flag=True,
    hidden=True,
    help="Enable OpenShift's plugins of Kubernetes, and enforce Pod Security `restricted`.",
)
@click.option(
    "--log-level",
    default="warn",
    show_default=True,
    help="The log level: all, debug, info, warn, error or none.",
)
@click.pass_context
def command(ctx: click.Context, /, **_params: object) -> None:
    """Run a real Kubernetes API server without nodes, for development and tests.

    kube-apiserver, etcd and a controller manager run as child processes, and never outlive this
    command. RBAC is enforced. FerroLB's CRDs are installed.
    """
    from ferrolb.platform.runtime import run_program
    from ferrolb.platform.telemetry import LogLevelError, configure_logging
    from ferrolb.sandbox.envtest import (
        ALL_CONTROLLERS,
        DEFAULT_CONTROLLERS,
        Endpoint,
        EnvtestError,
        EnvtestOptions,
        NodeAccess,
        find_binaries,
        serve,
    )

    flags = _Flags(**ctx.params)
    try:
        configure_logging(flags.log_level, stream=sys.stderr)
        binaries = find_binaries(os.environ)
    except (LogLevelError, EnvtestError) as error:
        raise click.ClickException(str(error)) from error
    nodes = flags.nodes
    controllers = flags.controllers
    usual = ALL_CONTROLLERS if nodes else DEFAULT_CONTROLLERS
    chosen = [name.strip() for name in (controllers or "").split(",")]
    options = EnvtestOptions(
        binaries=binaries,
        host=flags.listen.host,
        port=flags.listen.port,
        kubeconfig=flags.write_kubeconfig,
        data_dir=flags.data,
        extra_names=flags.names,
        controllers=usual if controllers is None else tuple(filter(None, chosen)),
        nodes=NodeAccess(names=nodes, folder=flags.node_folder.absolute()) if nodes else None,
        has_strict_admission=flags.strict_admission,
    )

    def say(endpoint: Endpoint) -> None:
        how = f", kubeconfig {endpoint.kubeconfig}" if endpoint.kubeconfig else ""
        click.echo(f"serving on {endpoint.url}{how}")

    sys.exit(run_program(lambda: serve(options, ready=say)))
