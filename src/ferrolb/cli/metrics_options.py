"""The command-line flags for serving metrics.

If the flags are those of a manifest of MetalLB 0.15 or older, metrics are served by plain HTTP, as
that manifest expects. Otherwise a Pod serves them by HTTPS (C-26).
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from ferrolb.cli.tls_options import tls_of, tls_options

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ferrolb.cli.flags import ProgramFlags
    from ferrolb.platform.runtime import MetricsTls

_LOOPBACK: Final = "127.0.0.1"
_EVERYWHERE: Final = ""

_OLDER_PORT: Final = 7472
"""The metrics port of MetalLB up to 0.15. It serves plain HTTP, which those manifests probe."""

_OPTIONS: Final = (
    click.option(
        "--port",
        type=click.IntRange(0, 65535),
        default=9120,
        show_default=True,
        help="Metrics port, 0 = off. In a Pod, every port except 7472 serves HTTPS.",
    ),
    click.option(
        "--metrics-host",
        default=None,
        help="Address to serve metrics on.  [default: 127.0.0.1, in a Pod all]",
    ),
    click.option(
        "--metrics-cert-dir",
        type=click.Path(file_okay=False, path_type=Path),
        help="Folder with tls.crt and tls.key for HTTPS.  [default: self-signed]",
    ),
)


def metrics_options(function: Callable[..., None]) -> Callable[..., None]:
    """Add the metrics and TLS options to a command."""
    function = tls_options(function)
    for option in reversed(_OPTIONS):
        function = option(function)
    return function


def metrics_of(
    flags: ProgramFlags, environment: Mapping[str, str]
) -> tuple[str, MetricsTls | None]:
    """Return the metrics address (empty: all) and the TLS settings (None: plain HTTP).

    Raises:
        click.ClickException: a value is not known; ends the command with 1.
    """
    from ferrolb.platform.runtime import MetricsTls

    tls = MetricsTls(folder=flags.metrics_cert_dir, options=tls_of(flags))
    is_in_pod = _is_in_pod(flags, environment)
    is_older = _is_older_manifest(flags)
    default = _EVERYWHERE if is_in_pod else _LOOPBACK
    if is_in_pod and is_older:
        default = flags.host or _EVERYWHERE
    host = default if flags.metrics_host is None else flags.metrics_host
    is_plain = is_older or not (is_in_pod or tls.folder)
    return host, None if is_plain else tls


def _is_in_pod(flags: ProgramFlags, environment: Mapping[str, str]) -> bool:
    """Return whether the program uses the service account of its Pod, not a kubeconfig."""
    has_kubeconfig = flags.kubeconfig is not None or bool(environment.get("KUBECONFIG"))
    return "KUBERNETES_SERVICE_HOST" in environment and not has_kubeconfig


def _is_older_manifest(flags: ProgramFlags) -> bool:
    """Return whether the flags are those of a manifest of MetalLB 0.15 or older."""
    is_newer = flags.health_probe_port is not None or flags.metrics_cert_dir is not None
    return flags.port == _OLDER_PORT and not is_newer
