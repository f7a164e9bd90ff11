"""Finds manifests with an unknown API group, so that `ferrolb plan` does not ignore a typo."""

from __future__ import annotations

from difflib import get_close_matches
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.collect.source import CollectError
from ferrolb.model import array_at, quote_short, text_at
from ferrolb.platform.kube import ApiError, ApiPath, parse_object

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.model import JsonObject
    from ferrolb.platform.kube import ApiClient

_SIMILAR: Final = 0.8
"""The similarity from which an API group counts as a typo: `metalb.io`, not `longhorn.io`."""

_MAX_GROUP_CHARS: Final = 253
"""An API group is a DNS subdomain."""


def group_of(obj: JsonObject) -> str:
    """Return the API group of an object; "" is the core group."""
    return text_at(obj, "apiVersion").rpartition("/")[0]


def is_typo(written: str, meant: str) -> bool:
    """Return whether an API group is a typo for `meant`, and not another project's group.

    Other projects have kinds named like ours: Knative's Service, Calico's BGPPeer. Their groups are
    domain names, as those of all custom resources must be.
    """
    written, project = written.strip().lower(), meant.partition(".")[0]
    return (
        "." not in written
        or bool(project and project in written)
        or bool(get_close_matches(written, [meant], cutoff=_SIMILAR))
    )


async def require_groups(client: ApiClient, objects: Sequence[JsonObject]) -> None:
    """Raise `CollectError` if one of the manifests `objects` has an unknown API group.

    A group is known if the cluster serves it, or if a CRD or APIService in `objects` defines it.
    """
    defined = {
        text_at(obj, "spec", "group")
        for obj in objects
        if text_at(obj, "kind") in {"CustomResourceDefinition", "APIService"}
    }
    wanted = [obj for obj in objects if group_of(obj) not in {"", *defined}]
    if not wanted:
        return
    try:
        listed = parse_object(await client.get(ApiPath("/apis")))
    except ApiError:
        return  # the plan names the kinds whose effect it does not know
    served = {text_at(api_group, "name") for api_group in array_at(listed, "groups")}
    for obj in wanted:
        if served and (group := group_of(obj)) not in served:
            similar = get_close_matches(group[:_MAX_GROUP_CHARS], served, n=1, cutoff=_SIMILAR)
            raise CollectError(
                "badFile",
                f"The cluster has no API group {quote_short(group)}, which the "
                f"{text_at(obj, 'kind')} {quote_short(text_at(obj, 'metadata', 'name'))} names"
                + (f": did you mean {similar[0]}?" if similar else "."),
            )
