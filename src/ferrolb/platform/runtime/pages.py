"""Pages at fixed paths, as an ASGI application: probes and scrapers need no framework."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from starlette.types import Receive, Scope, Send

_READING: Final = ("GET", "HEAD")


@dataclass(frozen=True, slots=True, kw_only=True)
class Page:
    """One HTTP response: status, headers and body."""

    body: bytes
    status: int = 200
    content_type: str = "text/plain; charset=utf-8"
    headers: tuple[tuple[bytes, bytes], ...] = ()

    async def send(self, send: Send) -> None:
        """Send this page as the response to an ASGI request."""
        headers = [
            *self.headers,
            (b"content-type", self.content_type.encode()),
            (b"content-length", str(len(self.body)).encode()),
        ]
        await send({"type": "http.response.start", "status": self.status, "headers": headers})
        await send({"type": "http.response.body", "body": self.body})


_NOT_FOUND: Final = Page(body=b"Not Found", status=404)
_NOT_ALLOWED: Final = Page(
    body=b"Method Not Allowed", status=405, headers=((b"allow", ", ".join(_READING).encode()),)
)


class Pages:
    """Answers GET and HEAD of each path with what its function returns at that moment."""

    def __init__(self, pages: Mapping[str, Callable[[], Page]]) -> None:
        self._pages = pages

    async def __call__(self, scope: Scope, _receive: Receive, send: Send) -> None:
        """Answer one request; its body is not read."""
        make = self._pages.get(scope["path"].rstrip("/"))
        if make is None:
            page = _NOT_FOUND
        elif scope["method"] not in _READING:
            page = _NOT_ALLOWED
        else:
            page = make()
        await page.send(send)
