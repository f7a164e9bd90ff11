"""Renews the webhooks' certificate, stores it in a Secret, and makes the API server trust it.

Expiry is checked by the API server's clock, because that server verifies the certificate. The check
runs whenever one of the objects changes, so a deleted Secret or an overwritten `caBundle` is
repaired at once.
"""

from __future__ import annotations

import asyncio
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.controller.webhook.identity import Identity, identity_from, renewed, secret_data
from ferrolb.platform.kube import (
    SECRETS,
    AlreadyExistsError,
    ApiError,
    Cache,
    ConflictError,
    ForbiddenError,
    ObjectMeta,
    Reflector,
    ReflectorOptions,
    decode_answer,
)
from ferrolb.platform.runtime import show_certificate
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    import ssl
    from collections.abc import Coroutine

    from ferrolb.controller.webhook.callers import Callers
    from ferrolb.controller.webhook.options import WebhookOptions
    from ferrolb.model import JsonObject
    from ferrolb.platform.kube import ApiClient

LOOK_S: Final = 2.0
"""Seconds between two checks of the certificate's expiry, and until a failed step is retried. A
check costs no request."""

PATIENCE_S: Final = 60.0
"""Seconds until a write of the certificate's Secret or a `caBundle` is retried if RBAC refused."""

SPREAD_S: Final = 1.0
"""Seconds between publishing a new CA and serving its first certificate, so API servers know it."""


class SecretObject(msgspec.Struct, frozen=True):
    """The Secret that keeps the certificate."""

    metadata: ObjectMeta = ObjectMeta()
    data: dict[str, str] | None = None


_secret: Final = msgspec.json.Decoder(SecretObject)


class CertificateKeeper:
    """Keeps a valid certificate loaded in a TLS context; `run` it as a task."""

    def __init__(
        self,
        client: ApiClient,
        callers: Callers,
        context: ssl.SSLContext,
        *,
        namespace: str,
        options: WebhookOptions,
    ) -> None:
        self._client = client
        self._callers = callers
        self._context = context
        self._namespace = namespace
        self._options = options
        self._secrets: Cache[SecretObject] = Cache()
        self._identity: Identity | None = None
        self._shown: Identity | None = None
        self._failure = ""
        self._is_refused = False
        self._is_overtaken = False
        self.is_shown = asyncio.Event()
        """Set once a certificate is loaded into the TLS context."""

    async def run(self) -> None:
        """Keep the certificate, its Secret and the CA bundles current, until cancelled."""
        options = ReflectorOptions(
            namespace=self._namespace,
            field_selector=f"metadata.name={self._options.secret}",
            optional=True,
        )
        self._secrets.subscribe(lambda _: self._callers.changed.set())
        secrets = Reflector(
            self._client, SECRETS, self._secrets, decode=_secret.decode, options=options
        )
        async with asyncio.TaskGroup() as group:
            group.create_task(secrets.run())
            await self._secrets.synced.wait()
            while True:
                self._is_refused = self._is_overtaken = False
                await self._reconcile()
                await self._callers.wait(PATIENCE_S if self._is_refused else LOOK_S)

    async def _reconcile(self) -> None:
        hosts = self._callers.hosts()
        if not hosts:
            return
        names = {*hosts, f"{self._options.service}.{self._namespace}.svc"}
        now = self._client.server_time or datetime.now(UTC)
        kept = self._stored_identity()
        known = [identity for identity in (kept, self._identity) if identity is not None]
        lasting = (identity for identity in known if identity.is_lasting(names, now=now))
        identity = next(lasting, None) or renewed(known[0] if known else None, names, now=now)
        self._identity = identity
        failures = []
        if identity != kept:
            failures += await self._try_step(self._store(identity))
            if self._is_overtaken:
                return  # the watch brings the certificate that another controller has stored
        failures += await self._try_step(self._callers.trust(identity.authorities))
        if identity != self._shown:
            if self._shown is not None and self._shown.is_good(names, now=now):
                if failures:
                    self._log_failures(failures)
                    return  # the old one is trusted, of the new one we cannot know
                await asyncio.sleep(SPREAD_S)
            self._show(identity)
        self._log_failures(failures)

    async def _try_step(self, step: Coroutine[object, object, None]) -> list[str]:
        """Await one step of certificate upkeep; return an API error as text, so the next runs."""
        try:
            await step
        except ApiError as error:
            # AlreadyExists is unexpected only if RBAC forbids reading the Secret
            self._is_refused |= isinstance(error, (AlreadyExistsError, ForbiddenError))
            is_conflict = isinstance(error, (AlreadyExistsError, ConflictError))
            self._is_overtaken = is_conflict and not self._secrets.is_absent
            return [str(error)]
        return []

    def _log_failures(self, failures: list[str]) -> None:
        text = "; ".join(failures)
        if text and text != self._failure:
            get_logger().warning("webhook certificate not up to date everywhere", error=text)
        self._failure = text

    def _stored_identity(self) -> Identity | None:
        secret = self._secrets.get((self._namespace, self._options.secret))
        return None if secret is None else identity_from(secret.data or {})

    async def _store(self, identity: Identity) -> None:
        """Write the webhook certificate to its Secret.

        The write fails if the Secret has changed since it was cached, so that controller replicas
        do not overwrite each other's certificates.
        """
        namespace, name = self._namespace, self._options.secret
        secret = self._secrets.get((namespace, name))
        metadata: JsonObject = {"name": name, "namespace": namespace}
        body: JsonObject = {"metadata": metadata, "data": dict(secret_data(identity))}
        if secret is None:
            body |= {"apiVersion": "v1", "kind": "Secret"}
            answer = await self._client.create(SECRETS.path(namespace), body)
        else:
            metadata["resourceVersion"] = secret.metadata.resourceVersion
            answer = await self._client.patch(SECRETS.path(namespace, name), body)
        self._secrets.put_written(decode_answer(answer, _secret.decode, what="the Secret"))
        get_logger().info("webhook certificate stored", namespace=namespace, secret=name)

    def _show(self, identity: Identity) -> None:
        show_certificate(self._context, identity.certificate, identity.key)
        self._shown = identity
        self.is_shown.set()
