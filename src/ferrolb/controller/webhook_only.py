"""A controller that serves webhooks and assigns nothing: `--webhook-mode=onlywebhook`.

MetalLB's operator runs the controller's image in two Deployments, one of them in this mode. That
one must not handle Services, or both would assign the same address.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from ferrolb.controller.webhook import run_webhooks
from ferrolb.model.rbac import Program
from ferrolb.platform.kube import ConfigError, Rights, connect
from ferrolb.platform.runtime import Health, StartupError, serve_endpoints
from ferrolb.platform.telemetry import get_logger, new_registry

if TYPE_CHECKING:
    from ferrolb.controller.options import ControllerOptions


async def run_bystander(options: ControllerOptions) -> None:
    """Serve webhooks, probes and scrapers until cancelled.

    Raises:
        StartupError: there is no usable cluster configuration, or a port is taken.
    """
    rights = Rights(Program.CONTROLLER)
    health = Health(remarks=rights.lines)
    try:
        client = connect(options.kubeconfig, rights=rights)
    except ConfigError as error:
        raise StartupError(str(error)) from error
    async with client, asyncio.TaskGroup() as group:
        serve_endpoints(group, options, health=health, registry=new_registry(), client=client)
        if options.webhooks is not None:
            webhooks = run_webhooks(
                client, options.webhooks, namespace=options.namespace, health=health
            )
            group.create_task(webhooks, name="webhooks")
        get_logger().info(
            "started for webhooks only: gives no addresses", webhook_mode="onlywebhook"
        )
