"""`ferrolb devserver`: runs FerroLB's own Kubernetes API server for development and tests."""

from __future__ import annotations

import sys
from dataclasses import dataclass
from pathlib import Path

import click

from ferrolb.cli.extras import require_devserver
from ferrolb.cli.listen import LISTEN, ListenAddress


@dataclass(frozen=True, slots=True, kw_only=True)
class _Flags:
    listen: ListenAddress
    write_kubeconfig: Path | None
    data: Path | None
    names: tuple[str, ...]
    rbac: bool
    faults: bool
    pod_logs: Path | None
    log_level: str


@click.command(
    "devserver",
    context_settings={"max_content_width": 100},
    epilog="""\b
Examples:
  ferrolb devserver --write-kubeconfig kc            use a free port, and write kc when ready
  KUBECONFIG=kc kubectl get namespaces               use it with kubectl
  ferrolb devserver --listen 127.0.0.1:6443 --data state    keep the objects across restarts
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
@click.option("--rbac", is_flag=True, help="Enforce RBAC.")
@click.option("--faults", is_flag=True, help="Allow fault injection through /ferrolb/faults.")
@click.option(
    "--pod-logs",
    type=click.Path(exists=True, file_okay=False, path_type=Path),
    help="Directory whose files POD.log and POD.previous.log are served as the Pods' logs.",
)
@click.option(
    "--log-level",
    default="warn",
    show_default=True,
    help="The log level: all, debug, info, warn, error or none.",
)
@click.pass_context
def command(ctx: click.Context, /, **_params: object) -> None:
    """Run a Kubernetes API server for development and tests; never use it in production.

    The server works with kubectl, but has no nodes and runs no Pods. Anyone with its kubeconfig may
    do everything. FerroLB's CRDs are installed.
    """
    require_devserver("devserver")
    from ferrolb.platform.runtime import run_program
    from ferrolb.platform.telemetry import LogLevelError, configure_logging
    from ferrolb.sandbox.devserver import DevServerOptions, Endpoint, serve

    flags = _Flags(**ctx.params)
    try:
        configure_logging(flags.log_level, stream=sys.stderr)
    except LogLevelError as error:
        raise click.ClickException(str(error)) from error
    options = DevServerOptions(
        host=flags.listen.host,
        port=flags.listen.port,
        kubeconfig=flags.write_kubeconfig,
        data_dir=flags.data,
        extra_names=flags.names,
        is_rbac=flags.rbac,
        has_faults=flags.faults,
        pod_logs=flags.pod_logs,
    )

    def say(endpoint: Endpoint) -> None:
        how = f", kubeconfig {endpoint.kubeconfig}" if endpoint.kubeconfig else ""
        click.echo(f"serving on {endpoint.url}{how}")

    sys.exit(run_program(lambda: serve(options, ready=say)))
