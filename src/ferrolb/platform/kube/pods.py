"""Reads Pods without watching them: those of the other speakers, and the program's own."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.platform.kube.api.client import ListOptions, decode_answer
from ferrolb.platform.kube.decoding.service_status_objects import PodOwner
from ferrolb.platform.kube.decoding.speaker_objects import PodObject, decode_pod
from ferrolb.platform.kube.errors import BadAnswerError, NotFoundError
from ferrolb.platform.kube.resource import PODS

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ferrolb.platform.kube.api.client import ApiClient

_PAGE_SIZE: Final = 500
"""Pods in one page of a list: some MB of JSON."""

_MAX_PAGES: Final = 100
"""The most pages of Pods that are read, in case a server never ends the list. It is more than
5,000 nodes need, the most that Kubernetes supports."""


class _Meta(msgspec.Struct):
    continue_from: str | None = msgspec.field(default=None, name="continue")


class _PodList(msgspec.Struct):
    metadata: _Meta = msgspec.field(default_factory=_Meta)
    items: list[PodObject] | None = None


_list_decoder: Final = msgspec.json.Decoder(_PodList)


async def each_pod(
    client: ApiClient, *, namespace: str, label_selector: str, page_size: int = _PAGE_SIZE
) -> AsyncIterator[PodObject]:
    """Yield the Pods of a namespace that the selector matches; stop early to send fewer requests.

    Raises:
        ApiError: the API refused or could not be reached.
    """
    options = ListOptions(limit=page_size, label_selector=label_selector)
    for _ in range(_MAX_PAGES):
        answer = await client.list_page(PODS.path(namespace), options)
        page = decode_answer(answer, _list_decoder.decode, what="the list of Pods")
        for pod in page.items or ():
            yield pod
        if not page.metadata.continue_from:
            return
        options = replace(options, continue_from=page.metadata.continue_from)
    raise BadAnswerError(f"the list of Pods has more than {_MAX_PAGES} pages")


async def list_pods(
    client: ApiClient, *, namespace: str, label_selector: str
) -> tuple[PodObject, ...]:
    """Return the Pods of a namespace that the selector matches.

    Raises:
        ApiError: the API refused or could not be reached.
    """
    pods = each_pod(client, namespace=namespace, label_selector=label_selector)
    return tuple([pod async for pod in pods])


async def find_pod(client: ApiClient, *, namespace: str, name: str) -> PodObject | None:
    """Return a Pod; None where it does not exist.

    Raises:
        ApiError: the API refused or could not be reached.
    """
    try:
        answer = await client.get(PODS.path(namespace, name))
    except NotFoundError:
        return None
    return decode_answer(answer, decode_pod, what=f"the Pod {name}")


async def find_owner(client: ApiClient, *, namespace: str, pod: str) -> PodOwner | None:
    """Return a Pod as an owner of objects; None where it does not exist.

    Raises:
        ApiError: the API refused or could not be reached.
    """
    found = await find_pod(client, namespace=namespace, name=pod)
    return None if found is None else PodOwner(found.metadata.name, found.metadata.uid)
