"""Writes our CA into the ValidatingWebhookConfiguration and CRDs that call our webhooks.

MetalLB's manifests install these objects; only their `caBundle` is written here. Each is patched
separately, under a field manager of its own, so that a tool which keeps the manifests applied sees
no change.

They are cluster-wide and have the same names in every installation, so each `clientConfig` belongs
to the installation whose Service it names.
"""

from __future__ import annotations

import asyncio
import base64
import re
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final
from urllib.parse import urlsplit

import msgspec

from ferrolb.platform import clock
from ferrolb.platform.kube import (
    CUSTOM_RESOURCE_DEFINITIONS,
    VALIDATING_WEBHOOK_CONFIGURATIONS,
    Cache,
    ObjectMeta,
    PatchType,
    Reflector,
    ReflectorOptions,
    decode_answer,
)
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.controller.webhook.options import WebhookOptions
    from ferrolb.model import JsonArray
    from ferrolb.platform.kube import ApiClient, Resource

FIELD_MANAGER: Final = "ferrolb-webhook-certificate"

CONFIGURATION: Final = "metallb-webhook-configuration"
"""MetalLB's ValidatingWebhookConfiguration, in all its manifests."""

DEFINITIONS: Final = ("bgppeers.metallb.io", "addresspools.metallb.io")
"""The names of the CRDs that have a conversion webhook in at least one MetalLB release."""

MAX_PAUSE_S: Final = 60.0
"""The longest pause between patches while another client keeps overwriting the `caBundle`."""

_FORMER_SERVICES: Final = {"metallb-webhook-service": "webhook-service"}
"""Maps the webhook Service's default name to the name that it had in MetalLB 0.13.

That release's manifests do not pass the name in a flag, so both names are accepted.
"""

_SERVICE_HOST: Final = re.compile(r"([^.]+)\.([^.]+)\.svc(?:\..*)?")
_MIN_PAUSE_S: Final = 0.1
_HTTPS_PORT: Final = 443


class _Service(msgspec.Struct, frozen=True):
    name: str = ""
    namespace: str = ""


class ClientConfig(msgspec.Struct, frozen=True, rename={"bundle": "caBundle"}):
    """How the API server reaches a webhook."""

    service: _Service | None = None
    url: str | None = None
    bundle: str | None = None

    @property
    def host(self) -> str:
        """The host name that the API server calls, which the webhook's certificate must have."""
        if self.service is not None:
            return f"{self.service.name}.{self.service.namespace}.svc"
        return urlsplit(self.url or "").hostname or ""

    def leads_to(self, options: WebhookOptions, *, namespace: str) -> bool:
        """Return whether this webhook `clientConfig` points at our controller.

        A URL that names no Service is for a controller outside the cluster. It counts as ours if it
        has our webhook port.
        """
        if found := _SERVICE_HOST.fullmatch(self.host):
            names = (options.service, _FORMER_SERVICES.get(options.service))
            return found[1] in names and found[2] == namespace
        return self.url is not None and (urlsplit(self.url).port or _HTTPS_PORT) == options.port


class _Webhook(msgspec.Struct, frozen=True):
    clientConfig: ClientConfig = ClientConfig()  # noqa: N815 - the API's name


class _Configuration(msgspec.Struct, frozen=True):
    metadata: ObjectMeta = ObjectMeta()
    webhooks: tuple[_Webhook, ...] | None = None


class _Conversion(msgspec.Struct, frozen=True):
    clientConfig: ClientConfig | None = None  # noqa: N815 - the API's name


class _Strategy(msgspec.Struct, frozen=True):
    strategy: str = ""
    webhook: _Conversion | None = None


class _DefinitionSpec(msgspec.Struct, frozen=True):
    conversion: _Strategy | None = None


class _Definition(msgspec.Struct, frozen=True):
    metadata: ObjectMeta = ObjectMeta()
    spec: _DefinitionSpec = _DefinitionSpec()


class Call(msgspec.Struct, frozen=True):
    """One webhook `clientConfig`, and its place in a ValidatingWebhookConfiguration or CRD."""

    path: str
    """JSON pointer of the `clientConfig`."""
    config: ClientConfig

    def patch(self, bundle: str) -> JsonArray:
        """Return the JSON patch that sets the `caBundle` of this `clientConfig`.

        The patch fails if the `clientConfig` at `path` now names another Service or URL.
        """
        service = self.config.service
        target = (
            {"url": self.config.url}
            if service is None
            else {"service/name": service.name, "service/namespace": service.namespace}
        )
        steps: JsonArray = [
            {"op": "test", "path": f"{self.path}/{name}", "value": value}
            for name, value in target.items()
        ]
        return [*steps, {"op": "add", "path": f"{self.path}/caBundle", "value": bundle}]


class Caller(msgspec.Struct, frozen=True):
    """An object that makes the API server call webhooks, with each of its `clientConfig`s."""

    metadata: ObjectMeta
    calls: tuple[Call, ...]


_configuration: Final = msgspec.json.Decoder(_Configuration)
_definition: Final = msgspec.json.Decoder(_Definition)


def decode_configuration(data: bytes | msgspec.Raw) -> Caller:
    """Decode a ValidatingWebhookConfiguration.

    Raises:
        msgspec.DecodeError: not JSON, or a field has a type that the API does not allow.
    """
    obj = _configuration.decode(data)
    calls = (
        Call(path=f"/webhooks/{index}/clientConfig", config=webhook.clientConfig)
        for index, webhook in enumerate(obj.webhooks or ())
    )
    return Caller(metadata=obj.metadata, calls=tuple(calls))


def decode_definition(data: bytes | msgspec.Raw) -> Caller:
    """Decode a CustomResourceDefinition; without a conversion webhook it has no `calls`.

    Raises:
        msgspec.DecodeError: not JSON, or a field has a type that the API does not allow.
    """
    obj = _definition.decode(data)
    found = obj.spec.conversion
    if found is None or found.webhook is None or found.webhook.clientConfig is None:
        return Caller(metadata=obj.metadata, calls=())
    call = Call(path="/spec/conversion/webhook/clientConfig", config=found.webhook.clientConfig)
    return Caller(metadata=obj.metadata, calls=(call,))


@dataclass(frozen=True, slots=True, kw_only=True)
class _Watched:
    """A watched ValidatingWebhookConfiguration or CRD that may point at our webhooks."""

    resource: Resource
    name: str
    decode: Callable[[bytes | msgspec.Raw], Caller]
    cache: Cache[Caller] = field(default_factory=Cache)


class Callers:
    """Watches the objects that call webhooks, and writes our CA into those that call ours."""

    def __init__(self, client: ApiClient, options: WebhookOptions, *, namespace: str) -> None:
        self._client = client
        self._options = options
        self._namespace = namespace
        self._others: set[str] = set()
        definitions = (
            _Watched(resource=CUSTOM_RESOURCE_DEFINITIONS, name=name, decode=decode_definition)
            for name in DEFINITIONS
        )
        configuration = _Watched(
            resource=VALIDATING_WEBHOOK_CONFIGURATIONS,
            name=CONFIGURATION,
            decode=decode_configuration,
        )
        self._watched = (configuration, *definitions)
        self._patched_at = float("-inf")
        self._pause_s = 0.0
        self.changed = asyncio.Event()
        """Set when the webhook configuration or a CRD changes; others may set it to end `wait`."""

    async def run(self) -> None:
        """Watch the webhook configuration and the CRDs until cancelled."""
        async with asyncio.TaskGroup() as group:
            for watched in self._watched:
                watched.cache.subscribe(lambda _: self._on_change())
                options = ReflectorOptions(
                    field_selector=f"metadata.name={watched.name}", optional=True
                )
                reflector = Reflector(
                    self._client,
                    watched.resource,
                    watched.cache,
                    decode=watched.decode,
                    options=options,
                )
                group.create_task(reflector.run(), name=f"reflector {watched.name}")

    async def wait(self, longest_s: float | None = None) -> None:
        """Wait until the webhook configuration or a CRD changes, for at most `longest_s`."""
        with suppress(TimeoutError):
            async with asyncio.timeout(longest_s):
                await self.changed.wait()
        self.changed.clear()

    def hosts(self) -> set[str]:
        """Return the host names by which the API server calls our webhooks, if any."""
        return {call.config.host for call in self._calls() if self._is_own(call)} - {""}

    def _calls(self) -> list[Call]:
        callers = (caller for watched in self._watched for caller in watched.cache.values())
        return [call for caller in callers for call in caller.calls]

    def _is_own(self, call: Call) -> bool:
        return call.config.leads_to(self._options, namespace=self._namespace)

    def _on_change(self) -> None:
        others = {call.config.host for call in self._calls() if not self._is_own(call)}
        for host in sorted(others - self._others):
            get_logger().info("webhooks of another installation are left alone", host=host)
        self._others = others
        self.changed.set()

    async def trust(self, authorities: bytes) -> None:
        """Write these CAs, and no others, into each `caBundle` that is used to call us.

        Raises:
            ApiError: not all objects could be updated.
        """
        bundle = base64.b64encode(authorities).decode()
        for watched in self._watched:
            for caller in list(watched.cache.values()):
                stale = (call for call in caller.calls if call.config.bundle != bundle)
                own = filter(self._is_own, stale)
                if steps := [step for call in own for step in call.patch(bundle)]:
                    await self._give_way()
                    answer = await self._client.patch(
                        watched.resource.path(name=watched.name),
                        msgspec.json.encode(steps),
                        content_type=PatchType.JSON,
                        params={"fieldManager": FIELD_MANAGER},
                    )
                    watched.cache.put_written(
                        decode_answer(answer, watched.decode, what=watched.name)
                    )
                    get_logger().info("webhook authority written", object=watched.name)

    async def _give_way(self) -> None:
        """Pause before a patch, longer each time while another client overwrites the `caBundle`."""
        now = clock.now()
        is_fight = now - self._patched_at < 2 * MAX_PAUSE_S
        self._pause_s = min(max(_MIN_PAUSE_S, 2 * self._pause_s), MAX_PAUSE_S) if is_fight else 0.0
        self._patched_at = now
        await asyncio.sleep(self._pause_s)
