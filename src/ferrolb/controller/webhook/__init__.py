"""Serves the webhooks that MetalLB's manifests install: HTTPS, its certificate, the CA bundles.

`decisions.admission` decides the responses. Address assignment does not depend on this package: a
failure here is logged and retried.

A deleted Secret or an overwritten `caBundle` is restored within seconds. The bundle has its own
field manager, so Argo CD sees no drift. It is written only for a webhook that calls the Service of
`--cert-service-name`, or a URL with the port of `--webhook-port`.
"""

from __future__ import annotations

from ferrolb.controller.webhook.options import WebhookOptions
from ferrolb.controller.webhook.serving import run_webhooks

__all__ = ["WebhookOptions", "run_webhooks"]
