"""The ASGI application that serves the admission and conversion webhooks.

It reads each request's body within size and time limits, and passes it to the `admission` package.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from http import HTTPStatus
from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.controller.webhook.existing import ExistingError
from ferrolb.decisions.admission import (
    RULES,
    AdmissionResult,
    BadReview,
    Refusal,
    answer,
    answer_to_unreadable,
    convert_review,
    decide,
    objects_needed,
    read_review,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from starlette.types import Receive, Scope, Send

    from ferrolb.controller.webhook.existing import ExistingObjects
    from ferrolb.model import Json, JsonObject, ServiceKey

type Assigned = Callable[[], Mapping[ServiceKey, Sequence[str]]]
"""A function that returns the addresses of each known Service that has more than one."""

CONVERT_PATH: Final = "/convert"

MAX_BODY_BYTES: Final = 16 * 1024 * 1024
"""The size limit for a request body.

An AdmissionReview holds the old and the new object, each of up to 1.5 MB. A ConversionReview may
hold thousands of BGPPeers.
"""

MAX_BODIES_BYTES: Final = 64 * 1024 * 1024
"""The limit for all request bodies in memory together; any Pod or node may send requests."""

BODY_S: Final = 5.0
"""Time limit for receiving a request's body; the API server sends it at once."""

VALIDATION_S: Final = 4.0
"""Time limit for validating an object."""

ANSWER_S: Final = 9.0
"""Time limit for the reads and the validation together. The API server waits 10 s."""

_UNDECIDED: Final = AdmissionResult(
    warnings=("too large to be checked in time; the ConfigurationState will say what is wrong",)
)


@dataclass(frozen=True, slots=True)
class _Unread:
    """The HTTP error for a request whose body is not examined."""

    status: HTTPStatus
    text: str


class WebhookApp:
    """The ASGI application that serves admission and conversion requests."""

    def __init__(
        self,
        existing: ExistingObjects,
        *,
        namespace: str,
        validation_s: float = VALIDATION_S,
        assigned: Assigned = dict,
    ) -> None:
        self._assigned = assigned
        self._existing = existing
        self._namespace = namespace
        # one validation at a time: it takes a processor, and assigning addresses comes first
        self._turn = asyncio.Semaphore(1)
        self._validating: asyncio.Task[AdmissionResult] | None = None
        self._validation_s = validation_s
        self._held_bytes = 0

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer one HTTP request that carries an AdmissionReview or ConversionReview."""
        path = scope["path"]
        if path != CONVERT_PATH and path not in RULES:
            await _send(send, HTTPStatus.NOT_FOUND, b"Not Found", "text/plain")
        elif scope["method"] != "POST":
            await _send(send, HTTPStatus.METHOD_NOT_ALLOWED, b"Method Not Allowed", "text/plain")
        else:
            chunks: list[bytes] = []
            try:
                unread = await self._receive(receive, chunks)
                if unread is not None:
                    await _send(send, unread.status, unread.text.encode(), "text/plain")
                    return
                content = await self._answer(path, b"".join(chunks))
            finally:
                self._held_bytes -= sum(map(len, chunks))
            await _send(send, HTTPStatus.OK, msgspec.json.encode(content), "application/json")

    async def _receive(self, receive: Receive, chunks: list[bytes]) -> _Unread | None:
        """Read the body into `chunks`; return an HTTP error if it is too large, late or cut off."""
        size = 0
        try:
            async with asyncio.timeout(BODY_S):
                while True:
                    message = await receive()
                    if message["type"] != "http.request":
                        return _Unread(HTTPStatus.BAD_REQUEST, "the request ended early")
                    chunk = message.get("body", b"")
                    chunks.append(chunk)
                    size += len(chunk)
                    self._held_bytes += len(chunk)
                    if size > MAX_BODY_BYTES:
                        return _Unread(
                            HTTPStatus.REQUEST_ENTITY_TOO_LARGE, f"more than {MAX_BODY_BYTES} bytes"
                        )
                    if self._held_bytes > MAX_BODIES_BYTES:
                        return _Unread(HTTPStatus.SERVICE_UNAVAILABLE, "too many requests at once")
                    if not message.get("more_body", False):
                        return None
        except TimeoutError:
            return _Unread(HTTPStatus.REQUEST_TIMEOUT, f"no body in {BODY_S:g} s")

    async def _answer(self, path: str, data: bytes) -> JsonObject:
        try:
            body: Json = msgspec.json.decode(data)
        except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
            body = None
            problem = f"the body is not JSON: {error}"
        else:
            problem = ""
        if path == CONVERT_PATH:
            return await asyncio.to_thread(convert_review, body)
        review = BadReview(problem) if problem else read_review(body)
        if isinstance(review, BadReview):
            return answer_to_unreadable(review)
        rule = RULES[path]
        loop = asyncio.get_running_loop()
        answer_by = loop.time() + ANSWER_S
        try:
            existing = await self._existing.read(
                objects_needed(rule, review, namespace=self._namespace)
            )
        except ExistingError as error:
            return answer(review, AdmissionResult(refusals=(Refusal("", str(error)),)))
        assigned = self._assigned()
        decision = await self._validate(
            lambda: decide(rule, review, existing, namespace=self._namespace, assigned=assigned),
            within_s=min(self._validation_s, answer_by - loop.time()),
        )
        return answer(review, decision)

    async def _validate(
        self, work: Callable[[], AdmissionResult], *, within_s: float
    ) -> AdmissionResult:
        """Run a validation in a thread, so that it does not delay the assignment of addresses.

        If the validation times out, the object is admitted. That is safe, because the controller
        validates stored objects again.
        """
        try:
            async with asyncio.timeout(within_s):
                await self._turn.acquire()
                self._validating = asyncio.create_task(asyncio.to_thread(work))
                self._validating.add_done_callback(lambda _: self._turn.release())
                return await asyncio.shield(self._validating)
        except TimeoutError:
            return _UNDECIDED


async def _send(send: Send, status: HTTPStatus, body: bytes, content_type: str) -> None:
    headers = [
        (b"content-type", content_type.encode()),
        (b"content-length", str(len(body)).encode()),
    ]
    await send({"type": "http.response.start", "status": status.value, "headers": headers})
    await send({"type": "http.response.body", "body": body})
