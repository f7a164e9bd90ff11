"""Reads Kubernetes objects from an API server, page by page."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.diagnostics.collect.source import CollectError, Listing
from ferrolb.diagnostics.report import AboutKind
from ferrolb.platform.kube import (
    FRR_CONFIGURATIONS,
    ApiError,
    ApiPath,
    BadAnswerError,
    ForbiddenError,
    ListOptions,
    LoginError,
    NotFoundError,
    UnauthorizedError,
    each_page,
    is_outage,
)

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.diagnostics.collect.source import Query
    from ferrolb.platform.kube import ApiClient, Resource

_PAGE_SIZE: Final = 5000
"""Objects in one response: some megabytes, and few round trips."""


class ApiSource:
    """A `Source` that reads objects from an API server by GET requests."""

    def __init__(self, client: ApiClient) -> None:
        self.client = client

    async def read(self, resource: Resource, query: Query) -> Listing:
        """Return the selected objects, or why this kind cannot be read."""
        try:
            if query.name:
                path = resource.path(query.namespace or None, query.name)
                return Listing([msgspec.Raw(await self.client.get(path))])
            return await self._list(resource, query)
        except NotFoundError:
            return Listing(is_undefined=not query.name)
        except ForbiddenError:
            # the troubleshooting roles lack this kind, which most clusters do not have
            if resource is FRR_CONFIGURATIONS and await self._is_undefined(resource):
                return Listing(is_undefined=True)
            where = f" in {query.namespace}" if query.namespace else ""
            verb = "get" if query.name else "list"
            return Listing(failure=AboutKind.of(f"you may not {verb} ", resource.plural, where))
        except UnauthorizedError as error:
            text = f"The API server {self.client.server} does not accept your credentials."
            raise CollectError("unauthorized", text) from error
        except LoginError as error:
            text = f"The login to {self.client.server} failed: {error.cause}."
            raise CollectError("loginFailed", text) from error
        except ApiError as error:
            if is_outage(error) or isinstance(error, BadAnswerError):
                text = f"No API server answers at {self.client.server}: {error}."
                raise CollectError("noApiServer", text) from error
            return Listing(failure=f"{resource.plural} cannot be read: {error}")

    async def _is_undefined(self, resource: Resource) -> bool:
        """Ask the discovery, which everybody may read: RBAC refuses unknown kinds too."""
        try:
            await self.client.get(ApiPath(f"/apis/{resource.api_version}"))
        except ApiError as error:
            return isinstance(error, NotFoundError)
        return False

    async def _list(self, resource: Resource, query: Query) -> Listing:
        options = ListOptions(
            limit=_PAGE_SIZE,
            label_selector=selector_of(query.labels),
            field_selector=selector_of(query.fields),
        )
        path = resource.path(query.namespace or None)
        what = f"the list of {resource.plural}"
        pages = [page async for page in each_page(self.client, path, options, what=what)]
        return Listing([item for items, _ in pages for item in items], version=pages[-1][1])


def selector_of(wanted: Mapping[str, str]) -> str:
    """Return a label or field selector such as `a=1,b=2`."""
    return ",".join(f"{name}={value}" for name, value in wanted.items())
