"""Runs the webhook server so that its failure does not end the controller."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from ferrolb.controller.webhook.app import Assigned, WebhookApp
from ferrolb.controller.webhook.callers import Callers
from ferrolb.controller.webhook.existing import ExistingObjects
from ferrolb.platform.runtime import (
    StartupError,
    bind_socket,
    follow_certificate,
    new_server_context,
    serve_http,
)
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    import socket

    from ferrolb.controller.webhook.options import WebhookOptions
    from ferrolb.platform.kube import ApiClient
    from ferrolb.platform.runtime import Health

KEEP_ALIVE_S: Final = 120
"""How long an idle connection stays open. It exceeds the API server's 90 s: if we closed first,
a request under way would fail, and the user's object be refused."""

RETRY_S: Final = 2.0
"""Seconds until the webhook server is started again after a failure."""

_STEP: Final = "webhooks"


async def run_webhooks(
    client: ApiClient,
    options: WebhookOptions,
    *,
    namespace: str,
    health: Health | None = None,
    assigned: Assigned = dict,
) -> None:
    """Serve the webhooks until cancelled. Failures are logged and retried, never raised.

    The server starts once it has a certificate. If the controller creates that itself, it first
    waits until the API server is configured to call these webhooks. Whether they can be called is
    reported to `health`, if given.
    """
    while True:
        try:
            await _Webhooks(client, options, namespace, health).run(assigned)
        except Exception as error:  # noqa: BLE001 - addresses are given whatever happens here
            get_logger().error("webhooks failed, starting them again", exc_info=error)
        await asyncio.sleep(RETRY_S)


class _Webhooks:
    def __init__(
        self, client: ApiClient, options: WebhookOptions, namespace: str, health: Health | None
    ) -> None:
        self._client = client
        self._options = options
        self._namespace = namespace
        self._health = health
        self._context = new_server_context(options.tls)

    async def run(self, assigned: Assigned) -> None:
        async with asyncio.TaskGroup() as group:
            is_shown = await self._keep_certificate(group)
            await is_shown.wait()
            listener = await self._listen()
            get_logger().info("webhooks served", port=self._options.port)
            app = WebhookApp(
                ExistingObjects(self._client, namespace=self._namespace),
                namespace=self._namespace,
                assigned=assigned,
            )
            await serve_http(app, listener, tls=self._context, keep_alive_s=KEEP_ALIVE_S)

    async def _keep_certificate(self, group: asyncio.TaskGroup) -> asyncio.Event:
        """Start the task that provides the certificate; return an event set once it is loaded."""
        if not self._options.is_rotated:
            is_shown = asyncio.Event()
            files = follow_certificate(self._context, self._options.cert_dir, is_shown)
            group.create_task(files, name="webhook certificate")
            return is_shown
        callers = Callers(self._client, self._options, namespace=self._namespace)
        group.create_task(callers.run(), name="webhook callers")
        while not callers.hosts():
            await callers.wait()
        # the library that makes certificates takes memory, and not every cluster has webhooks
        from ferrolb.controller.webhook.certificate import CertificateKeeper  # noqa: PLC0415

        keeper = CertificateKeeper(
            self._client,
            callers,
            self._context,
            namespace=self._namespace,
            options=self._options,
        )
        group.create_task(keeper.run(), name="webhook certificate")
        return keeper.is_shown

    async def _listen(self) -> socket.socket:
        told = ""
        while True:
            try:
                listener = bind_socket(self._options.host, self._options.port)
            except StartupError as error:
                if told != str(error):
                    told = str(error)
                    get_logger().error("webhooks cannot be served", error=told)
                if self._health is not None:
                    self._health.failing(_STEP, told)
                await asyncio.sleep(RETRY_S)
            else:
                if self._health is not None:
                    self._health.recovered(_STEP)
                return listener
