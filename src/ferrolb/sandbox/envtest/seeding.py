"""What a new API server is waited for and given, so that it starts as the dev API server does."""

from __future__ import annotations

import asyncio
import ssl
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Final

import httpx2

from ferrolb.model import array_at, object_at
from ferrolb.model.crds import load_crds
from ferrolb.platform import clock
from ferrolb.platform.kube import USER_AGENT, Access, new_transport
from ferrolb.platform.runtime import StartupError
from ferrolb.platform.telemetry import get_logger
from ferrolb.sandbox import START_S

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable, Iterator

    from ferrolb.model import JsonObject
    from ferrolb.platform.pki import Endpoint

REQUEST_S: Final = 10.0
REPORT_S: Final = 15.0
"""Seconds between two log lines that say what a slow start waits for."""
_POLL_S: Final = 0.05

NAMESPACE: JsonObject = {
    "apiVersion": "v1",
    "kind": "Namespace",
    "metadata": {"name": "metallb-system"},
}

AWAITED: Final = (
    "/api/v1/namespaces/default",
    "/api/v1/namespaces/kube-node-lease",
    "/api/v1/namespaces/kube-public",
    "/api/v1/namespaces/kube-system",
    "/api/v1/namespaces/default/services/kubernetes",
)
"""What the API server makes by itself, in moments of its own."""

_DEFINITIONS: Final = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
_AGGREGATOR: Final = "apis/apiregistration.k8s.io/v1"
"""Kubernetes 1.25 serves no OpenAPI v3 for this group."""
_DISCOVERY: Final = ",".join(
    (
        "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList",
        "application/json;g=apidiscovery.k8s.io;v=v2beta1;as=APIGroupDiscoveryList",  # before 1.30
        "application/json",  # before 1.27
    )
)
"""All groups in one answer, as kubectl asks for them; kept apart from the groups themselves."""


class Steps:
    """The steps of a start; each is asked for again until it succeeds."""

    def __init__(self, http: httpx2.AsyncClient, *, report_s: float) -> None:
        self._http = http
        self._report_s = report_s
        self._report_at = clock.now() + report_s
        self.last_failure = "no answer"

    async def answers(self) -> None:
        """Wait until the API server calls itself ready."""
        await self._until_there("/readyz")

    async def settled(self) -> None:
        """Wait for what the API server makes by itself."""
        for path in AWAITED:
            await self._until_there(path)

    async def seeded(self) -> None:
        """Make our namespace and definitions; wait for them and for what the API server makes.

        Definitions of an earlier version are brought to this one's state.
        """
        definitions = load_crds()
        await self._apply("/api/v1/namespaces", NAMESPACE)
        for definition in definitions:
            await self._apply(_DEFINITIONS, definition)
        await self.settled()
        for path in sorted(
            {path for definition in definitions for path in _collections(definition)}
        ):
            await self._until_there(f"{path}?limit=1")
        wanted = {path for definition in definitions for path in _group_versions(definition)}
        discovery = self._http.build_request("GET", "/apis", headers={"accept": _DISCOVERY})
        found: set[str] = set()

        def is_discovered(answer: httpx2.Response) -> bool:
            found.update(_discovered(answer))
            return wanted <= found

        await self._until(discovery, is_discovered)
        await self._until(
            self._http.build_request("GET", "/openapi/v3"),
            lambda answer: found - {_AGGREGATOR} <= set(answer.json()["paths"]),
        )

    async def _apply(self, collection: str, obj: JsonObject) -> None:
        metadata = obj["metadata"]
        name = metadata["name"] if isinstance(metadata, dict) else ""
        await self._until(
            self._http.build_request(
                "PATCH",
                f"{collection}/{name}?fieldManager=ferrolb-envtest&force=true",
                json=obj,
                headers={"content-type": "application/apply-patch+yaml"},
            )
        )

    async def _until_there(self, path: str) -> None:
        await self._until(self._http.build_request("GET", path))

    async def _until(
        self, request: httpx2.Request, is_enough: Callable[[httpx2.Response], bool] = lambda _: True
    ) -> None:
        while True:
            try:
                response = await self._http.send(request)
            except httpx2.HTTPError as error:
                self.last_failure = f"{request.method} {request.url}: {error!r}"
            else:
                if response.is_success and is_enough(response):
                    return
                self.last_failure = f"{request.method} {request.url}: {_shortcoming(response)}"
            if clock.now() >= self._report_at:
                self._report_at = clock.now() + self._report_s
                get_logger().warning("still waiting for the API server", last=self.last_failure)
            await asyncio.sleep(_POLL_S)


def _shortcoming(response: httpx2.Response) -> str:
    """Return why an answer is not the awaited one; of `/readyz`, only the checks that fail."""
    if response.is_success:
        return "some API groups are not listed yet"
    failed = [line for line in response.text.splitlines() if line.startswith("[-]")]
    text = "; ".join(failed) or response.text
    return f"{response.status_code} {text[:400]}"


@asynccontextmanager
async def starting(
    endpoint: Endpoint, *, within_s: float = START_S, report_s: float = REPORT_S
) -> AsyncIterator[Steps]:
    """Give the steps of a start, which must be through in time.

    Raises:
        StartupError: they were not.
    """
    access = Access(server=endpoint.url, tls=ssl.create_default_context(cadata=endpoint.ca_pem))
    async with httpx2.AsyncClient(
        base_url=endpoint.url,
        headers={"authorization": f"Bearer {endpoint.token}", "user-agent": USER_AGENT},
        transport=new_transport(access, idle_s=REQUEST_S),  # closes a cancelled handshake too
        timeout=REQUEST_S,
        trust_env=False,
    ) as http:
        steps = Steps(http, report_s=report_s)
        try:
            async with asyncio.timeout(within_s):
                yield steps
        except TimeoutError as error:
            text = f"not ready within {within_s:.0f} s; the last answer: {steps.last_failure}"
            raise StartupError(text) from error


def _group_versions(definition: JsonObject) -> Iterator[str]:
    """Return the paths of the group versions that a definition is served in."""
    spec = _spec(definition)
    versions = spec["versions"]
    for version in array_at(versions):
        if isinstance(version, dict) and version["served"]:
            yield f"apis/{spec['group']}/{version['name']}"


def _collections(definition: JsonObject) -> Iterator[str]:
    """Return the paths where the objects of a definition are listed."""
    names = _spec(definition)["names"]
    if isinstance(names, dict):
        for path in _group_versions(definition):
            yield f"/{path}/{names['plural']}"


def _discovered(answer: httpx2.Response) -> Iterator[str]:
    """Return the paths of the group versions that kubectl finds."""
    listed = answer.json()
    is_aggregated = "items" in listed
    for group in listed["items" if is_aggregated else "groups"]:
        name = group["metadata"]["name"] if is_aggregated else group["name"]
        for version in group["versions"]:
            yield f"apis/{name}/{version['version']}"


def _spec(definition: JsonObject) -> JsonObject:
    spec = definition["spec"]
    return object_at(spec)
