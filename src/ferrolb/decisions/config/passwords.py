"""Passwords of BGP sessions, which Secrets hold."""

from __future__ import annotations

import base64
import binascii
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.errors import Issue
from ferrolb.model import object_at, quote

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.model import BgpPeer, Json

PASSWORD_TYPE: Final = "kubernetes.io/basic-auth"  # noqa: S105 - the name of a type
"""Type of a Secret that holds a password (Kubernetes, "Types of Secret")."""

_KEY: Final = "password"

_MAX_BYTES: Final = 80
"""The longest key for TCP MD5 (RFC 2385 section 4.5, and Linux's TCP_MD5SIG_MAXKEYLEN)."""


def names_password(peer: Json) -> bool:
    """Return whether a raw BGPPeer has a `passwordSecret`."""
    spec = object_at(peer).get("spec")
    return isinstance(spec, dict) and bool(spec.get("passwordSecret"))


def find_password(peer: BgpPeer, secrets: Mapping[str, Json], *, namespace: str) -> str | Issue:
    """Return the password in a peer's Secret, or what is wrong in MetalLB's words.

    An empty password is valid: it says that the session has none.

    Args:
        peer: names a Secret.
        secrets: by name.
        namespace: of the peer and the Secrets.
    """
    name = quote(peer.password_secret)
    place = f"{quote(namespace)}/{name}"
    secret = secrets.get(peer.password_secret)
    if secret is None:
        text = f"secret ref not found for peer config {quote(namespace)}/{quote(peer.name)}"
        cause = (
            f"there is no Secret {name} of type {PASSWORD_TYPE} in the namespace of the BGPPeer, "
            "or it may not be read"
        )
    elif object_at(secret).get("type") != PASSWORD_TYPE:
        text = f"secret type mismatch on {place}, type {quote(PASSWORD_TYPE)} is expected "
        cause = "a Secret's type cannot be changed, so create it again"
    elif (password := _password(secret)) is None:
        text, cause = f"password not specified in the secret {place}", ""
    else:
        return password
    message = f"parsing peer {peer.name} {text}\nfailed to parse peer {peer.name} password secret"
    return Issue("spec.passwordSecret", message, transient=secret is None, cause=cause)


def password_flaw(password: str) -> str:
    """Return why a router is unlikely to have the same password; empty if nothing is odd.

    The text continues "the password", and quotes no part of it.
    """
    flaws = {
        "ends with a line feed": password.endswith("\n"),
        "contains a line break": "\n" in password or "\r" in password,
        "begins with a byte order mark": password.startswith("\ufeff"),
        "begins or ends with white space": password != password.strip(),
        "contains an invisible or control character": not password.isprintable(),
        f"has more than {_MAX_BYTES} bytes": len(password.encode(errors="replace")) > _MAX_BYTES,
    }
    return next((text for text, is_found in flaws.items() if is_found), "")


def _password(raw: Json) -> str | None:
    written = object_at(raw, "data").get(_KEY)
    if not isinstance(written, str):
        return None
    try:
        return base64.b64decode(written, validate=True).decode()
    except binascii.Error, UnicodeDecodeError:
        return None
