"""Reports MetalLB's webhooks that are still registered although their Service is gone.

Deleting an installation's Namespace removes the Service, but not the registration. The API server
then refuses every pool and advertisement, and says only that it could not call a webhook.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import ConfigRemark
from ferrolb.model import ObjectRef, array_at, object_at
from ferrolb.platform.kube import VALIDATING_WEBHOOK_CONFIGURATIONS

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ferrolb.model import Json
    from ferrolb.platform.kube import Cache, ServiceObject

CONFIGURATION_NAME: Final = "metallb-webhook-configuration"
"""The name of the ValidatingWebhookConfiguration in every release of MetalLB."""


def left_webhook_remarks(
    configurations: Iterable[Json], *, namespace: str, services: Cache[ServiceObject]
) -> Iterator[ConfigRemark]:
    """Yield a warning for each ValidatingWebhookConfiguration whose Service is gone.

    Only those count that call a Service of the own namespace: others belong to another
    installation.
    """
    ref = ObjectRef(VALIDATING_WEBHOOK_CONFIGURATIONS.kind, "", CONFIGURATION_NAME)
    for configuration in configurations:
        called = sorted(set(_called_services(configuration, namespace)))
        missing = [name for name in called if (namespace, name) not in services]
        if missing:
            message = (
                "the API server refuses every new or changed pool and advertisement, as it calls "
                f"these webhooks at the Service {namespace}/{missing[0]}, which is gone; "
                f"remove them: kubectl delete validatingwebhookconfiguration {CONFIGURATION_NAME}"
            )
            yield ConfigRemark(object=ref, path="webhooks", message=message)


def _called_services(configuration: Json, namespace: str) -> Iterator[str]:
    """Yield the names of the Services in `namespace` that this configuration's webhooks call.

    Webhooks with `failurePolicy: Ignore` are skipped.
    """
    for webhook in array_at(configuration, "webhooks"):
        service = object_at(webhook, "clientConfig").get("service")
        if not isinstance(service, dict) or service.get("namespace") != namespace:
            continue
        name = service.get("name")
        if (
            isinstance(name, str)
            and isinstance(webhook, dict)
            and webhook.get("failurePolicy") != "Ignore"
        ):
            yield name
