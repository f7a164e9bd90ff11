"""`--observe`, which runs controller or speaker read-only beside MetalLB."""

from __future__ import annotations

import os
import re
import sys
from typing import TYPE_CHECKING, Final

import click

from ferrolb.cli.metrics_options import metrics_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.cli.flags import ProgramFlags

_CONFIG_MAP: Final = r"([a-z0-9][a-z0-9-]{0,62}/)?[a-z0-9][a-z0-9.-]{0,252}"


def observe_options(function: Callable[..., None]) -> Callable[..., None]:
    """Add `--observe` and `--observe-summary` to a command."""
    function = click.option(
        "--observe-summary",
        default="",
        metavar="[NAMESPACE/]NAME",
        help="With --observe, also write the summary into this existing ConfigMap.",
    )(function)
    return click.option(
        "--observe",
        is_flag=True,
        help=(
            "Only compare FerroLB's decisions with those of the MetalLB in --namespace, using the "
            "flags of MetalLB's Pods. --port then serves /summary, /metrics and the probes over "
            "plain HTTP."
        ),
    )(function)


def observe_if_asked(component: str, flags: ProgramFlags, *, node: str = "") -> None:
    """With `--observe`, run read-only beside MetalLB and then exit; otherwise return.

    Raises:
        click.UsageError: `--observe-summary` is malformed, or lacks `--observe`.
    """
    summary = flags.observe_summary
    if summary and not flags.observe:
        raise click.UsageError("--observe-summary needs --observe")
    if summary and not re.fullmatch(_CONFIG_MAP, summary):
        raise click.UsageError(f"--observe-summary: {summary[:80]!r} is not [NAMESPACE/]NAME")
    if not flags.observe:
        return
    from ferrolb.diagnostics.observer import ObserverOptions, run_observer
    from ferrolb.platform.runtime import own_namespace, run_program

    namespace, _, name = summary.rpartition("/")
    options = ObserverOptions(
        component=component,
        kubeconfig=flags.kubeconfig,
        namespace=own_namespace(flags.namespace, os.environ),
        node=node,
        host=metrics_of(flags, os.environ)[0],
        port=flags.port,
        summary_namespace=namespace,
        summary_name=name,
    )
    sys.exit(run_program(lambda: run_observer(options)))
