"""The options that controller and speaker share, and the set-up of their log."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from ferrolb.cli.metrics_options import metrics_options

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ferrolb.cli.flags import ProgramFlags

PROBE_PORT: Final = 17472

_OPTIONS: Final = (
    click.option(
        "--kubeconfig",
        type=click.Path(dir_okay=False, path_type=Path),
        help="The kubeconfig file to use. Default: $KUBECONFIG, then the Pod's service account.",
    ),
    click.option(
        "--namespace",
        default="",
        help="The namespace of the custom resources.  [$METALLB_NAMESPACE]",
    ),
    click.option(
        "--health-probe-port",
        type=click.IntRange(0, 65535),
        metavar="PORT",
        default=None,
        help=(
            f"The port to serve /healthz and /readyz on; 0 turns them off.  [default: {PROBE_PORT}]"
        ),
    ),
    click.option(
        "--log-level",
        default="info",
        show_default=True,
        help="One of all, debug, info, warn, error, none.",
    ),
    click.option(
        "--lb-class",
        default="",
        help=(
            "Handle only Services of this loadBalancerClass. Separate several classes with "
            "commas; none stands for Services without a class, as in a,b,none."
        ),
    ),
    click.option(
        "--ignore-exclude-lb",
        is_flag=True,
        help="Ignore the node label exclude-from-external-load-balancers. Set this on all "
        "speakers, and on the controller to avoid false warnings.",
    ),
    click.option(
        "--drop-dead-endpoints",
        envvar="FERROLB_DROP_DEAD_ENDPOINTS",
        type=bool,
        is_flag=False,
        flag_value=True,
        default=False,
        show_envvar=True,
        help="Mark a dead node's Pods as not ready at once, for Services with the label "
        "ferrolb.io/drop-dead-endpoints=true. Set this on controllers and speakers.",
    ),
)


def program_options(function: Callable[..., None]) -> Callable[..., None]:
    """Add the command-line options that controller and speaker share to a click command."""
    function = metrics_options(function)
    for option in reversed(_OPTIONS):
        function = option(function)
    return function


def probe_port(flags: ProgramFlags) -> int:
    """Return the port of the health probes; 0 means off."""
    port = flags.health_probe_port
    return PROBE_PORT if port is None else port


def start_log(ctx: click.Context, level: str, *, without_effect: Iterable[str]) -> None:
    """Configure logging, and warn about each given flag that has no effect.

    Raises:
        click.ClickException: there is no such level; ends the command with 1.
    """
    from ferrolb.platform.telemetry import LogLevelError, configure_logging, get_logger

    try:
        configure_logging(level)
    except LogLevelError as error:
        raise click.ClickException(str(error)) from error
    for name in without_effect:
        parameter = name.replace("-", "_")
        if ctx.get_parameter_source(parameter) is click.core.ParameterSource.COMMANDLINE:
            get_logger().warning("flag has no effect", flag=f"--{name}")
