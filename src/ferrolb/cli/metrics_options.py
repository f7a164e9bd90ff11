"""The command-line flags for serving metrics.

Under a manifest of MetalLB 0.15 or older, metrics are served by plain HTTP, as that manifest
expects. Otherwise a Pod serves them by HTTPS.
"""

from __future__ import annotations

from dataclasses import replace
from enum import Enum, auto
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from ferrolb.cli.tls_options import tls_of, tls_options
from ferrolb.model import HTTPS_METRICS_PORT

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ferrolb.cli.flags import ProgramFlags
    from ferrolb.platform.runtime import MetricsTls

_LOOPBACK: Final = "127.0.0.1"
_EVERYWHERE: Final = ""

_OLDER_PORT: Final = 7472
"""The metrics port of MetalLB up to 0.15. It serves plain HTTP, which those manifests probe."""

_OPENSHIFT_PORT: Final = 29150
"""The metrics port under OpenShift's operator."""


class _Manifest(Enum):
    """What the flags reveal about the manifest that starts the program."""

    OLDER = auto()
    """MetalLB up to 0.15, or OpenShift up to 4.22."""
    NEWER = auto()
    UNKNOWN = auto()


_OPTIONS: Final = (
    click.option(
        "--port",
        type=click.IntRange(0, 65535),
        metavar="PORT",
        default=HTTPS_METRICS_PORT,
        show_default=True,
        help=(
            "The port to serve metrics on; 0 turns them off. In a Pod, metrics use HTTPS, except "
            "with the manifests of MetalLB up to 0.15 and OpenShift up to 4.22."
        ),
    ),
    click.option(
        "--metrics-host",
        default=None,
        help="The address to serve metrics on.  [default: 127.0.0.1, or all addresses in a Pod]",
    ),
    click.option(
        "--metrics-cert-dir",
        type=click.Path(file_okay=False, path_type=Path),
        help=(
            "The directory with tls.crt and tls.key for HTTPS.  [default: a self-signed "
            "certificate]"
        ),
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
    from ferrolb.platform.runtime import MetricsTls, PlainMetrics, own_namespace

    tls = MetricsTls(folder=flags.metrics_cert_dir, options=tls_of(flags))
    if not _is_in_pod(flags, environment):
        return _host(flags, _LOOPBACK), tls if tls.folder else None
    plain_host = _host(flags, flags.host or _EVERYWHERE)
    manifest = _manifest_of(flags)
    if manifest is _Manifest.OLDER:
        return plain_host, None
    if manifest is _Manifest.UNKNOWN:
        plain = PlainMetrics(
            host=plain_host,
            namespace=own_namespace(flags.namespace, environment),
            pod_name=flags.pod_name,
            is_likely=flags.port == _OPENSHIFT_PORT,
        )
        tls = replace(tls, unless=plain)
    return _host(flags, _EVERYWHERE), tls


def _host(flags: ProgramFlags, default: str) -> str:
    return default if flags.metrics_host is None else flags.metrics_host


def _is_in_pod(flags: ProgramFlags, environment: Mapping[str, str]) -> bool:
    """Return whether the program uses the service account of its Pod, not a kubeconfig."""
    has_kubeconfig = flags.kubeconfig is not None or bool(environment.get("KUBECONFIG"))
    return "KUBERNETES_SERVICE_HOST" in environment and not has_kubeconfig


def _manifest_of(flags: ProgramFlags) -> _Manifest:
    has_newer_flag = flags.health_probe_port is not None or flags.metrics_cert_dir is not None
    if has_newer_flag or flags.port == HTTPS_METRICS_PORT:
        return _Manifest.NEWER
    is_behind_proxy = flags.host == "localhost"
    # every newer manifest tells both programs their Pod's name
    if flags.port == _OLDER_PORT or is_behind_proxy or not flags.pod_name:
        return _Manifest.OLDER
    return _Manifest.UNKNOWN
