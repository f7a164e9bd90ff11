"""A kubeconfig's `auth-provider: oidc`: its ID token, renewed and saved as kubectl does it.

Renewed tokens must be saved. Many providers accept a refresh token only once, so kubectl could not
log in any more with the one that is left in the file.

No library saves tokens under kubectl's file lock, and a login takes only two requests.
"""

from __future__ import annotations

import base64
from contextlib import ExitStack, contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO, Final
from urllib.parse import quote_plus

import httpx2
import msgspec
import yaml

from ferrolb.model import quote_short, text_at
from ferrolb.platform.kube.errors import ConfigError, CredentialsError
from ferrolb.platform.kube.login.client_tls import client_context
from ferrolb.platform.kube.login.exec_plugin import Credentials
from ferrolb.platform.kube.login.kubeconfig import Cluster, read_provider_config

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from ferrolb.model import Json
    from ferrolb.platform.kube.login.kubeconfig import UserEntry

_EARLY: Final = timedelta(seconds=10)
"""A token is renewed this long before it expires, as by client-go."""

_TIMEOUT_S: Final = 20.0
"""The time-out of a request to the OIDC provider, in seconds."""

_TEXT: Final = "tag:yaml.org,2002:str"


class OidcLogin:
    """Gets and renews a kubeconfig user's OIDC ID token. `proxy_for` gives a URL's proxy or ""."""

    def __init__(self, entry: UserEntry, proxy_for: Callable[[str], str]) -> None:
        self._entry = entry
        self._proxy_for = proxy_for

    async def run(self) -> Credentials:
        """Return a valid ID token. The file is read anew, because kubectl renews the tokens too.

        Raises:
            CredentialsError: the token has expired and cannot be renewed, or not be saved.
        """
        try:
            saved = _credentials(read_provider_config(self._entry).get("id-token", ""))
            if saved is not None and not saved.is_expired(now=datetime.now(UTC)):
                return saved
            # locked first, so that the refresh token is not spent if its successor cannot be saved
            with _open_locked(self._entry.file) as file:
                tokens = await self._refresh(read_provider_config(self._entry))
                _save(file, self._entry.name, tokens)
        except ConfigError as error:
            raise CredentialsError(f"oidc: {error}") from error
        except OSError as error:
            text = f"oidc: new tokens cannot be saved in {self._entry.file}: {error.strerror}"
            raise CredentialsError(text) from error
        if renewed := _credentials(tokens.get("id-token", "")):
            return renewed
        raise CredentialsError("oidc: the provider sent no ID token; log in with the scope openid")

    async def _refresh(self, config: Mapping[str, str]) -> dict[str, str]:
        """Return the new tokens by their names in the kubeconfig (RFC 6749 section 6)."""
        if not config.get("refresh-token"):
            raise CredentialsError("oidc: no valid id-token and no refresh-token; log in again")
        issuer = config.get("idp-issuer-url", "").rstrip("/")
        client = config.get("client-id", "")
        discovery = await self._request(config, f"{issuer}/.well-known/openid-configuration")
        endpoint = text_at(_content(discovery), "token_endpoint")
        if not endpoint:
            raise CredentialsError(
                f"oidc: {issuer} names no token_endpoint (status {discovery.status_code})"
            )
        secret = config.get("client-secret", "")
        form = {"grant_type": "refresh_token", "refresh_token": config["refresh-token"]}
        # providers take the client's name in the header or in the form (RFC 6749 section 2.3.1)
        basic = httpx2.BasicAuth(quote_plus(client), quote_plus(secret))
        response = await self._request(config, endpoint, form=form, auth=basic)
        if not response.is_success:
            form |= {"client_id": client} | ({"client_secret": secret} if secret else {})
            response = await self._request(config, endpoint, form=form)
        content = _content(response)
        if not response.is_success:
            # not `error_description`, which may quote the token
            why = quote_short(text_at(content, "error") or f"status {response.status_code}")
            raise CredentialsError(f"oidc: {issuer} refuses the refresh-token, {why}; log in again")
        found = {f"{kind}-token": text_at(content, f"{kind}_token") for kind in ("id", "refresh")}
        return {name: token for name, token in found.items() if token}

    async def _request(
        self,
        config: Mapping[str, str],
        url: str,
        *,
        form: Mapping[str, str] | None = None,
        auth: httpx2.Auth | None = None,
    ) -> httpx2.Response:
        trusted = Cluster(
            certificate_authority=config.get("idp-certificate-authority"),
            certificate_authority_data=config.get("idp-certificate-authority-data"),
        )
        if not url.startswith(("https://", "http://")):
            raise CredentialsError(f"oidc: {quote_short(url)} is not an http or https address")
        try:
            async with httpx2.AsyncClient(
                verify=client_context(trusted, None),
                proxy=self._proxy_for(url) or None,
                trust_env=False,
                timeout=_TIMEOUT_S,
                auth=auth,
            ) as http:
                if form is None:
                    return await http.get(url, follow_redirects=True)
                return await http.post(url, data=form)
        except (httpx2.HTTPError, httpx2.InvalidURL) as error:
            why = f"{type(error).__name__} {error}".strip()
            raise CredentialsError(f"oidc: no answer from {url}: {why}") from error


class _Claims(msgspec.Struct):
    exp: float


def _credentials(token: str) -> Credentials | None:
    """Return an ID token as credentials with an expiry time; None if it is not a readable JWT.

    The signature is not verified here; the API server does that.
    """
    try:
        _, payload, _ = token.split(".")
        claims = msgspec.json.decode(base64.urlsafe_b64decode(payload + "=="), type=_Claims)
        return Credentials(token=token, expires=datetime.fromtimestamp(claims.exp, UTC) - _EARLY)
    except ValueError, OverflowError, OSError, msgspec.DecodeError:
        return None


def _content(response: httpx2.Response) -> Json:
    try:
        content: Json = msgspec.json.decode(response.content)
    except msgspec.DecodeError, UnicodeDecodeError, RecursionError:
        return None
    return content


@contextmanager
def _open_locked(path: Path) -> Iterator[BinaryIO]:
    """Open a kubeconfig for writing, under the lock file that kubectl uses."""
    lock = Path(f"{path}.lock")
    with ExitStack() as stack:
        file = stack.enter_context(path.open("r+b"))
        try:
            lock.touch(0o600, exist_ok=False)
        except FileExistsError:
            text = f"oidc: another program is changing the kubeconfig; if not, delete {lock}"
            raise CredentialsError(text) from None
        stack.callback(lock.unlink, missing_ok=True)
        yield file


def _save(file: BinaryIO, user: str, tokens: Mapping[str, str]) -> None:
    """Replace the user's tokens. Other values keep their spelling; comments are lost.

    The file is overwritten in place, which keeps its owner, its mode and links to it.
    """
    document = yaml.compose(file.read(), yaml.SafeLoader) or yaml.ScalarNode(_TEXT, "")
    entry = next(
        (entry for entry in _child(document, "users").value if _child(entry, "name").value == user),
        None,
    )
    config = _child(_child(_child(entry, "user"), "auth-provider"), "config")
    config.value = [pair for pair in config.value if pair[0].value not in tokens] + [
        (yaml.ScalarNode(_TEXT, name, style='"'), yaml.ScalarNode(_TEXT, token, style='"'))
        for name, token in tokens.items()
    ]
    text = yaml.serialize(document, width=1 << 30, allow_unicode=True)
    file.seek(0)
    file.write(text.encode())
    file.truncate()
    file.flush()


def _child(node: yaml.Node | None, key: str) -> yaml.Node:
    for name, value in node.value if isinstance(node, yaml.MappingNode) else ():
        if name.value == key and isinstance(value, yaml.Node):
            return value
    raise CredentialsError(f"oidc: new tokens cannot be saved: the user's entry has no {key}")
