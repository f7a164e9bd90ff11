"""The webhooks' certificate, its key and its authorities, as values.

The Secret holds them under the same keys as MetalLB's, and a certificate that MetalLB made is used
until it expires. So the two images can replace each other.
"""

from __future__ import annotations

import base64
import binascii
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Final

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

from ferrolb.platform.pki import KeyPair, make_authority, make_server_pair

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

RENEW_BEFORE: Final = timedelta(days=90)
"""How long before its expiry a certificate is renewed, as in MetalLB. An API server's clock may
be ahead by as much."""

BACKDATE: Final = timedelta(days=365)
"""How long before its creation a certificate is valid, for API servers whose clock is behind."""

MAX_AUTHORITIES: Final = 3
"""The most CAs in the bundle. Older ones stay trusted while API servers learn the newest."""

_NAME: Final = "metallb-webhook"


@dataclass(frozen=True, slots=True, kw_only=True)
class Identity:
    """The webhooks' TLS certificate, their CA certificates and the private keys, in PEM."""

    authorities: bytes
    """The CA certificates that the API server is to trust, the newest first."""
    authority_key: bytes = field(repr=False)
    """The private key of the newest CA."""
    certificate: bytes
    key: bytes = field(repr=False)

    def is_good(self, names: Iterable[str], *, now: datetime) -> bool:
        """Return whether a client that trusts the authorities accepts the certificate at `now`."""
        try:
            certificate = x509.load_pem_x509_certificate(self.certificate)
            key = serialization.load_pem_private_key(self.key, None)
            covered = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName)
            authorities = x509.load_pem_x509_certificates(self.authorities)
        except ValueError, TypeError, x509.ExtensionNotFound:
            return False
        names_covered = {str(name.value) for name in covered.value}
        return (
            certificate.public_key() == key.public_key()
            and set(names) <= names_covered
            and _is_valid(certificate, now)
            and any(
                _is_valid(authority, now) and _has_signed(authority, certificate)
                for authority in authorities
            )
        )

    def is_lasting(self, names: Iterable[str], *, now: datetime) -> bool:
        """Return whether the certificate is valid for these names, and not yet due for renewal."""
        return all(self.is_good(names, now=moment) for moment in (now, now + RENEW_BEFORE))


_KEYS: Final = {
    "authorities": "ca.crt",
    "authority_key": "ca.key",
    "certificate": "tls.crt",
    "key": "tls.key",
}
"""For each field of `Identity`, its key in the Secret."""


def identity_from(data: Mapping[str, str]) -> Identity | None:
    """Decode certificate, keys and CAs from a Secret, unvalidated; None if one is missing."""
    try:
        parts = {
            name: base64.b64decode(data.get(key, ""), validate=True) for name, key in _KEYS.items()
        }
    except binascii.Error, ValueError:
        return None
    return Identity(**parts) if all(parts.values()) else None


def secret_data(identity: Identity) -> dict[str, str]:
    """Encode the webhooks' certificate, keys and CAs as the `data` of a Secret."""
    return {key: base64.b64encode(getattr(identity, name)).decode() for name, key in _KEYS.items()}


def renewed(identity: Identity | None, names: Iterable[str], *, now: datetime) -> Identity:
    """Return the webhooks' certificate and keys, renewed unless they stay valid long enough.

    The CA is kept until it is due for renewal itself. A new CA joins the earlier ones in the
    bundle, so that both the old certificate and the new one are trusted during the change.
    """
    wanted = sorted(set(names))
    if identity and identity.is_lasting(wanted, now=now):
        return identity
    authority = None if identity is None else _authority(identity, now=now + RENEW_BEFORE)
    if identity is None or authority is None:
        authority = make_authority(now=now, name=_NAME, backdate=BACKDATE)
        known = b"" if identity is None else identity.authorities
        identity = Identity(
            authorities=_bundle(authority, known, now=now),
            authority_key=authority.key_pem,
            certificate=b"",
            key=b"",
        )
    server = make_server_pair(authority, wanted, now=now, name=wanted[0], backdate=BACKDATE)
    return replace(identity, certificate=server.certificate_pem, key=server.key_pem)


def _authority(identity: Identity, *, now: datetime) -> KeyPair | None:
    """Return the newest authority if it can sign a certificate that is good at `now`."""
    try:
        certificate = x509.load_pem_x509_certificate(identity.authorities)
        key = serialization.load_pem_private_key(identity.authority_key, None)
    except ValueError, TypeError:
        return None
    if not isinstance(key, ec.EllipticCurvePrivateKey) or not _is_valid(certificate, now):
        return None
    if certificate.public_key() != key.public_key():
        return None
    return KeyPair(certificate=certificate, key=key)


def _bundle(newest: KeyPair, known: bytes, *, now: datetime) -> bytes:
    try:
        before = x509.load_pem_x509_certificates(known) if known else []
    except ValueError:
        before = []
    kept = [authority for authority in before if _is_valid(authority, now)][: MAX_AUTHORITIES - 1]
    texts = [authority.public_bytes(serialization.Encoding.PEM) for authority in kept]
    return b"".join([newest.certificate_pem, *texts])


def _is_valid(certificate: x509.Certificate, now: datetime) -> bool:
    return certificate.not_valid_before_utc <= now < certificate.not_valid_after_utc


def _has_signed(authority: x509.Certificate, certificate: x509.Certificate) -> bool:
    try:
        certificate.verify_directly_issued_by(authority)
    except ValueError, TypeError, InvalidSignature:
        return False
    return True
