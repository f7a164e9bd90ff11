"""Reads Pods without watching them: those of the other speakers, and the program's own."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.platform.kube.api.client import ListOptions, decode_answer
from ferrolb.platform.kube.api.paging import each_page
from ferrolb.platform.kube.decoding.speaker_objects import PodObject, decode_pod
from ferrolb.platform.kube.errors import NotFoundError
from ferrolb.platform.kube.resource import PODS

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ferrolb.platform.kube.api.client import ApiClient

_PAGE_SIZE: Final = 500
"""Pods in one page of a list: some MB of JSON."""


async def each_pod(
    client: ApiClient, *, namespace: str, label_selector: str, page_size: int = _PAGE_SIZE
) -> AsyncIterator[PodObject]:
    """Yield the Pods of a namespace that the selector matches; stop early to send fewer requests.

    Raises:
        ApiError: the API refused or could not be reached.
    """
    options = ListOptions(limit=page_size, label_selector=label_selector)
    what = "the list of Pods"
    async for items, _ in each_page(client, PODS.path(namespace), options, what=what):
        for item in items:
            yield decode_answer(bytes(item), decode_pod, what=what)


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
