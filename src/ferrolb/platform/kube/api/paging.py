"""Lists Kubernetes objects once, page by page.

Watched resources are listed by the reflector instead, which also retries failed requests.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.platform.kube.api.client import decode_answer
from ferrolb.platform.kube.errors import BadAnswerError

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ferrolb.platform.kube.api.client import ApiClient, ListOptions
    from ferrolb.platform.kube.resource import ApiPath

_MAX_PAGES: Final = 100
"""The most pages of one list, so that a server which never ends it cannot hold its reader."""


class _Metadata(msgspec.Struct):
    continue_from: str | None = msgspec.field(default=None, name="continue")
    version: str = msgspec.field(default="", name="resourceVersion")


class _Page(msgspec.Struct):
    items: list[msgspec.Raw] | None
    metadata: _Metadata = msgspec.field(default_factory=_Metadata)


_PAGE: Final = msgspec.json.Decoder(_Page)


async def each_page(
    client: ApiClient, path: ApiPath, options: ListOptions, *, what: str
) -> AsyncIterator[tuple[list[msgspec.Raw], str]]:
    """Yield each page's objects and the list's resource version; `what` names the list in errors.

    Raises:
        ApiError: the API refused, could not be reached, or sent something else than a list.
    """
    for _ in range(_MAX_PAGES):
        page = decode_answer(await client.list_page(path, options), _PAGE.decode, what=what)
        yield page.items or [], page.metadata.version
        if not page.metadata.continue_from:
            return
        options = replace(options, continue_from=page.metadata.continue_from)
    raise BadAnswerError(f"{what} has more than {_MAX_PAGES} pages")
