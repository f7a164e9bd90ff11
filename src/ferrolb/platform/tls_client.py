"""The TLS context of every client, so that all programs trust the same certificates."""

from __future__ import annotations

import ssl


def new_client_context(authorities: bytes | None) -> ssl.SSLContext:
    """Return a context that trusts these CAs (PEM), or with None the system's.

    It accepts what client-go accepts, whatever Python's defaults are: certificates without key
    identifiers, as older clusters have them, and a chain that ends at an intermediate CA.

    Raises:
        ssl.SSLError: `authorities` is not empty, but has no certificate.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    if authorities is None:
        context.load_default_certs()
    elif authorities:
        # a comment between the certificates may be written in any language
        context.load_verify_locations(cadata=authorities.decode("ascii", "ignore") + "\n")
    return context
