"""The webhooks' start-up options."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path

from ferrolb.platform.runtime import TlsOptions


@dataclass(frozen=True, slots=True, kw_only=True)
class WebhookOptions:
    """MetalLB's flags about webhooks, and its defaults."""

    port: int = 9443
    host: str = ""
    """The address to listen on. Empty: every interface, since the API server connects from its
    node."""
    secret: str = "metallb-webhook-cert"  # noqa: S105 - the name of an object
    """Secret that keeps the certificate."""
    service: str = "metallb-webhook-service"
    """Service under whose name the API server reaches the webhooks."""
    cert_dir: Path = Path("/tmp/k8s-webhook-server/serving-certs")  # noqa: S108 - where it is mounted
    """The folder with `tls.crt` and `tls.key`; read only if `is_rotated` is false."""
    is_rotated: bool = True
    """Whether the controller creates and renews the webhook certificate, and sets `caBundle`."""
    tls: TlsOptions = field(default_factory=TlsOptions)
