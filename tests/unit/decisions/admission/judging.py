"""Asks the webhooks' rules about a change."""

from typing import TYPE_CHECKING, Any

from tests.support.webhook_caller import NAMESPACE, review

from ferrolb.decisions.admission import (
    RULES,
    AdmissionRequest,
    answer,
    decide,
    objects_needed,
    read_review,
)

if TYPE_CHECKING:
    from ferrolb.model import Json

PLURALS = {
    "IPAddressPool": "v1beta1",
    "AddressPool": "v1beta1",
    "L2Advertisement": "v1beta1",
    "BGPAdvertisement": "v1beta1",
    "BGPPeer": "v1beta2",
    "BFDProfile": "v1beta1",
    "Community": "v1beta1",
}
"""Every kind with a webhook, with the version that its path names."""


def judged(
    new: Any, *existing: dict[str, Any], old: Any = None, operation: str = ""
) -> dict[str, Any]:
    """Return the response to an object that is made among `existing` ones."""
    kind = (new or old)["kind"]
    rule = RULES[f"/validate-metallb-io-{PLURALS[kind]}-{kind.lower()}"]
    request = read_review(review(new, old=old, operation=operation))
    assert isinstance(request, AdmissionRequest)
    needed = objects_needed(rule, request, namespace=NAMESPACE)
    lists: dict[str, list[Json]] = {
        one: [obj for obj in existing if obj["kind"] == one] for one in needed
    }
    response: Any = answer(request, decide(rule, request, lists, namespace=NAMESPACE))["response"]
    assert response["uid"] == request.uid
    return dict(response)
