"""The controller's options about webhooks: MetalLB's, and the port."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from ferrolb.cli.tls_options import tls_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.cli.flags import ControllerFlags
    from ferrolb.controller.webhook import WebhookOptions

MODES: Final = ("enabled", "disabled", "onlywebhook")
"""The values of `--webhook-mode`, case-sensitive as in MetalLB. `onlywebhook` assigns nothing."""

_OPTIONS: Final = (
    click.option(
        "--webhook-mode",
        default="enabled",
        show_default=True,
        help=f"One of {', '.join(MODES)}. With onlywebhook, another controller must assign the "
        "addresses.",
    ),
    click.option(
        "--webhook-port",
        type=click.IntRange(1, 65535),
        default=9443,
        show_default=True,
        help="The port of the webhooks. It is opened once the webhooks are registered.",
    ),
    click.option(
        "--webhook-secret",
        default="metallb-webhook-cert",
        show_default=True,
        help="The Secret that stores the certificate of the webhooks.",
    ),
    click.option(
        "--cert-service-name",
        default="metallb-webhook-service",
        show_default=True,
        help="The Service of the webhooks. Only webhooks that call this Service get the caBundle.",
    ),
    click.option(
        "--disable-cert-rotation",
        is_flag=True,
        help="Do not manage the certificate. Another tool must renew it and set the caBundle.",
    ),
    click.option(
        "--cert-dir",
        type=click.Path(file_okay=False, path_type=Path),
        default="/tmp/k8s-webhook-server/serving-certs",  # noqa: S108 - where MetalLB mounts it
        show_default=True,
        help="The directory with the certificate, if --disable-cert-rotation is set.",
    ),
)


def webhook_options(function: Callable[..., None]) -> Callable[..., None]:
    """Add the webhook options to a command."""
    for option in reversed(_OPTIONS):
        function = option(function)
    return function


def webhooks_of(flags: ControllerFlags) -> WebhookOptions | None:
    """Return the webhook settings that the flags select; None if webhooks are disabled.

    Raises:
        click.ClickException: there is no such mode; ends the command with 1.
    """
    from ferrolb.controller.webhook import WebhookOptions

    mode = flags.webhook_mode
    if mode not in MODES:
        raise click.ClickException(f"--webhook-mode: {mode!r} is none of {', '.join(MODES)}")
    if mode == "disabled":
        return None
    return WebhookOptions(
        port=flags.webhook_port,
        secret=flags.webhook_secret,
        service=flags.cert_service_name,
        cert_dir=flags.cert_dir,
        is_rotated=not flags.disable_cert_rotation,
        tls=tls_of(flags),
    )
