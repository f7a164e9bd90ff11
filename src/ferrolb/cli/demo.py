"""`ferrolb demo`: shows Services getting addresses, answering, and surviving faults."""

from __future__ import annotations

import signal
import sys
from typing import Final

import click

from ferrolb.cli.extras import require_devserver
from ferrolb.cli.lab_options import api_option, find_kube_proxy, keep_connections_option

_EXIT_INTERRUPTED: Final = 130


@click.command(
    "demo",
    epilog="""\b
Examples:
  ferrolb demo               run the demo, which takes under a minute
  ferrolb demo --keep        leave the cluster running, and print how to use it
  ferrolb demo --mode bgp    use BGP, with routers, ECMP and a drained node
  ferrolb demo --api real    use kube-apiserver and etcd, and kube-proxy on the nodes
""",
)
@click.option(
    "--keep", is_flag=True, help="Keep the cluster running after the demo, until you press Ctrl-C."
)
@click.option(
    "--mode",
    type=click.Choice(["layer2", "bgp"]),
    default="layer2",
    show_default=True,
    help="How addresses are announced.",
)
@click.option("--short/--full", help="Hide or show the manifests. Default: --full.")
@api_option
@keep_connections_option
def command(*, keep: bool, short: bool, mode: str, api: str, keep_connections: bool) -> None:
    """Run a demo cluster in which Services get addresses and survive a failover.

    The demo starts a lab in network namespaces. It applies the Services from OpenShift's MetalLB
    chapter with kubectl, then makes nodes fail under traffic. If this machine cannot run a lab, the
    demo shows only address assignment. `make envtest-build` builds the real API server.
    """
    if api == "dev":
        require_devserver("demo")
    from ferrolb.sandbox.demo import DemoError, run_bgp_demo, run_demo
    from ferrolb.sandbox.lab import ApiKind, LabOptions, ProxyKind

    kind = ApiKind(api)
    path = find_kube_proxy(kind, None)
    options = LabOptions(
        api=kind,
        kube_proxy=ProxyKind.OWN if path is None else ProxyKind.REAL,
        kube_proxy_path=path,
        keeps_connections=keep_connections,
    )

    def interrupt(_number: int, _frame: object) -> None:
        raise KeyboardInterrupt

    signal.signal(signal.SIGTERM, interrupt)
    try:
        run = run_bgp_demo if mode == "bgp" else run_demo
        run(options, keep=keep, say=_say, is_short=short)
    except DemoError as error:
        raise click.ClickException(str(error)) from error
    except KeyboardInterrupt:
        sys.exit(_EXIT_INTERRUPTED)


def _say(text: str) -> None:
    """Print; headings and commands stand out on a terminal (click drops the colours elsewhere)."""
    for line in text.splitlines(keepends=True):
        if line.startswith("== "):
            click.secho(line, bold=True, nl=False)
        elif line.startswith("$ "):
            click.secho(line, fg="cyan", nl=False)
        else:
            click.echo(line, nl=False)
