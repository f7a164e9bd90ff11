"""Configurations of admission webhooks: what is filled in, and what each webhook has to say."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, override

from ferrolb.model import array_at, object_at
from ferrolb.sandbox.devserver.apimachinery import FieldError
from ferrolb.sandbox.devserver.kinds.strategies import Strategy

if TYPE_CHECKING:
    from ferrolb.model import Json, JsonObject

_DEFAULTS: Final[JsonObject] = {
    "failurePolicy": "Fail",
    "matchPolicy": "Equivalent",
    "namespaceSelector": {},
    "objectSelector": {},
    "timeoutSeconds": 10,
}

_REQUIRED: Final = {
    "name": "",
    "sideEffects": "must specify one of None, NoneOnDryRun",
    "admissionReviewVersions": "must specify one of v1, v1beta1",
}
"""What a webhook has to have, and what is said where it has not."""


class WebhookStrategy(Strategy):
    """Configurations of webhooks, which are never called here."""

    @override
    def default(self, obj: JsonObject) -> JsonObject:
        webhooks = obj.get("webhooks")
        if not isinstance(webhooks, list):
            return obj
        return {**obj, "webhooks": [_filled(webhook) for webhook in webhooks]}

    @override
    def validate_rest(self, obj: JsonObject, old: JsonObject | None) -> list[FieldError]:
        webhooks = obj.get("webhooks")
        errors: list[FieldError] = []
        for index, webhook in enumerate(array_at(webhooks)):
            if isinstance(webhook, dict):
                errors += _missing(webhook, f"webhooks[{index}]")
        return errors


def _filled(webhook: Json) -> Json:
    if not isinstance(webhook, dict):
        return webhook
    given = {name: value for name, value in webhook.items() if value is not None}
    filled: JsonObject = {**_DEFAULTS, **given}
    client = object_at(filled, "clientConfig")
    if service := object_at(client, "service"):
        filled["clientConfig"] = {**client, "service": {"port": 443, **service}}
    rules = filled.get("rules")
    if isinstance(rules, list):
        filled["rules"] = [
            {"scope": "*", **rule} if isinstance(rule, dict) else rule for rule in rules
        ]
    return filled


def _missing(webhook: JsonObject, path: str) -> list[FieldError]:
    errors = [
        FieldError.required(f"{path}.{name}", why)
        for name, why in _REQUIRED.items()
        if not webhook.get(name)
    ]
    client = object_at(webhook, "clientConfig")
    if ("url" in client) == ("service" in client):
        text = "exactly one of url or service is required"
        errors.append(FieldError.required(f"{path}.clientConfig", text))
    return errors
