"""Restricts the web page to the user's own browser, by Host header and a secret token.

The token is part of the path. A cookie would also be sent to every other port of this machine.
"""

from __future__ import annotations

import re
import secrets
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from starlette.datastructures import Headers, MutableHeaders
from starlette.responses import PlainTextResponse, RedirectResponse

if TYPE_CHECKING:
    from starlette.types import ASGIApp, Message, Receive, Scope, Send

_HOST: Final = re.compile(r"(127\.0\.0\.1|localhost|\[::1\])(:\d{1,5})?", re.IGNORECASE)
"""Matches the accepted Host headers: only loopback names.

Other names could be DNS rebinding. Any port is accepted, for `ssh -L`.
"""

_HEADERS: Final = {
    "Content-Security-Policy": (
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
        "connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
    ),
    "Cache-Control": "no-store",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
}
_KEY_BYTES: Final = 16


def _new_key() -> str:
    return secrets.token_hex(_KEY_BYTES)


@dataclass(frozen=True, slots=True)
class Keys:
    """The random secrets in the page's URLs, new for each run of `ferrolb ui`."""

    token: str = field(default_factory=_new_key)
    ticket: str = field(default_factory=_new_key)
    """A single-use key whose URL redirects to the URL with `token`.

    The browser is started with this key instead of the token, because other users of the machine
    can read its command line.
    """


class Guard:
    """ASGI middleware that checks host, method and token, and adds the security headers."""

    def __init__(self, app: ASGIApp, keys: Keys) -> None:
        self._app = app
        self._keys = keys
        self._is_ticket_used = False

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass an HTTP request on to the app only if its host, method and token are accepted."""

        async def send_with_headers(message: Message) -> None:
            if message["type"] == "http.response.start":
                MutableHeaders(scope=message).update(_HEADERS)
            await send(message)

        await self._choose(scope)(scope, receive, send_with_headers)

    def _choose(self, scope: Scope) -> ASGIApp:
        if not _HOST.fullmatch(Headers(scope=scope).get("host", "")):
            return PlainTextResponse("This page is served only as 127.0.0.1 or localhost.", 421)
        if scope["method"] != "GET":
            return PlainTextResponse("This page is read-only.", 405, {"Allow": "GET"})
        key = scope["raw_path"].removeprefix(b"/").partition(b"/")[0]
        if secrets.compare_digest(key, self._keys.token.encode()):
            return self._app
        if not self._is_ticket_used and secrets.compare_digest(key, self._keys.ticket.encode()):
            self._is_ticket_used = True
            return RedirectResponse(f"/{self._keys.token}/")
        return PlainTextResponse("Open the address that ferrolb ui printed at its start.", 403)
