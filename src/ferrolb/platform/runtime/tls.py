"""TLS of the servers that a program runs; the certificate may change while they serve."""

from __future__ import annotations

import asyncio
import ssl
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.platform.kube import load_key_pair
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from pathlib import Path

LOOK_S: Final = 2.0
"""Seconds between two checks whether the certificate files have changed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class TlsOptions:
    """The TLS versions and algorithms that a server accepts."""

    min_version: ssl.TLSVersion = ssl.TLSVersion.TLSv1_2
    ciphers: str = ""
    """The TLS 1.2 cipher suites, as OpenSSL spells them; empty: OpenSSL's default."""
    curve: str = ""
    """The curve for the key exchange, as OpenSSL spells it; empty: OpenSSL's default."""


def new_server_context(options: TlsOptions | None = None) -> ssl.SSLContext:
    """Return a server TLS context, which still needs a certificate from `show_certificate`.

    Raises:
        ssl.SSLError: OpenSSL has none of the ciphers, or cannot select the curve.
        ValueError: the curve's name is unknown.
    """
    wanted = options or TlsOptions()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = wanted.min_version
    context.set_alpn_protocols(["http/1.1"])
    if wanted.ciphers:
        context.set_ciphers(wanted.ciphers)
    if wanted.curve:
        context.set_ecdh_curve(wanted.curve)
    return context


def show_certificate(context: ssl.SSLContext, certificate: bytes, key: bytes) -> None:
    """Make a TLS server context present this certificate (PEM) on all new connections.

    Raises:
        ssl.SSLError: certificate and key do not belong together, or cannot be read.
    """
    # tried first: a context that refuses a pair has lost the one before
    for target in (ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), context):
        load_key_pair(target, chain=certificate, key=key)


async def follow_certificate(
    context: ssl.SSLContext, folder: Path, is_shown: asyncio.Event
) -> None:
    """Load a folder's `tls.crt` and `tls.key` into `context` on every change, until cancelled.

    `is_shown` is set after the first successful load. Another program renews the files, as the
    kubelet does for a mounted Secret. While certificate and key do not match, the last valid pair
    stays in use.
    """
    shown, told = b"", ""
    while True:
        try:
            certificate, key = ((folder / name).read_bytes() for name in ("tls.crt", "tls.key"))
            if certificate + key != shown:
                show_certificate(context, certificate, key)
                shown, told = certificate + key, ""
                is_shown.set()
        except OSError as error:  # ssl.SSLError is one
            if told != str(error):
                told = str(error)
                get_logger().warning("no certificate to show", folder=str(folder), error=told)
        await asyncio.sleep(LOOK_S)
