"""Pools and advertisements that were created in the wrong namespace."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import ConfigRemark
from ferrolb.model import ObjectRef, quote
from ferrolb.platform.kube import IP_ADDRESS_POOLS

if TYPE_CHECKING:
    from ferrolb.controller.watches import Watches

NAMESPACE_PATH: Final = "metadata.namespace"

MAX_MISPLACED: Final = 100
"""At most so many misplaced objects are reported; any user may be able to create them."""

_WEBHOOK_SERVICE: Final = "metallb-webhook-service"


def misplaced_remarks(watches: Watches) -> list[ConfigRemark]:
    """Return a warning for each pool or advertisement in a namespace that no controller reads.

    A second installation is recognised by the status of its pools or by its webhooks' Service.
    """
    pools = watches.elsewhere[IP_ADDRESS_POOLS].values()
    served = {pool.metadata.namespace for pool in pools if pool.content.get("status")}
    served.add(watches.namespace)
    refs = sorted(
        ObjectRef(resource.kind, key.namespace, key.name)
        for resource, cache in watches.elsewhere.items()
        for key in cache
        if key.namespace not in served and (key.namespace, _WEBHOOK_SERVICE) not in watches.services
    )
    text = (
        "it has no effect, because the configuration is only read from the namespace "
        f"{quote(watches.namespace)}; create it there"
    )
    return [
        ConfigRemark(object=ref, path=NAMESPACE_PATH, message=text) for ref in refs[:MAX_MISPLACED]
    ]
