"""TLS towards the API server: the trusted authorities and the client certificate."""

from __future__ import annotations

import base64
import ssl
import time
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.platform.kube.errors import ConfigError
from ferrolb.platform.kube.login.key_pair import load_key_pair
from ferrolb.platform.kube.login.kubeconfig import read_small_file
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.platform.kube.login.kubeconfig import Cluster, User

REREAD_S: Final = 60.0
"""Seconds until a token or certificate is read from its file again, as in client-go. The kubelet
renews a token after 80 % of its life, which is at least ten minutes."""


class Certificate(NamedTuple):
    """A client certificate, with any intermediate certificates, and its private key, as PEM."""

    chain: bytes
    key: bytes


class CertificateFiles:
    """A client certificate in files that are renewed externally, as kubelet renews its own."""

    def __init__(
        self, cluster: Cluster, user: User, *, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._cluster = cluster
        self._user = user
        self._clock = clock
        self._due = clock() + REREAD_S
        self._certificate = read_certificate(user)
        self._context = client_context(cluster, self._certificate)

    def context(self) -> ssl.SSLContext:
        """Return the TLS context for a new connection, rebuilt if the certificate was renewed."""
        now = self._clock()
        if now >= self._due:
            self._due = now + REREAD_S
            self._renew()
        return self._context

    def _renew(self) -> None:
        try:
            certificate = read_certificate(self._user)
            if certificate != self._certificate:
                self._context = client_context(self._cluster, certificate)
                self._certificate = certificate
        except ConfigError as error:
            # half written perhaps; the one we have may still be valid
            get_logger().warning("client certificate not renewed", error=str(error))


def client_context(cluster: Cluster, certificate: Certificate | None) -> ssl.SSLContext:
    """Return a client TLS context that trusts the kubeconfig's CAs, or else the system's.

    Raises:
        ConfigError: a certificate or its key cannot be used.
    """
    # a comment between the certificates may be written in any language
    authorities = authority_pem(cluster).decode("ascii", "ignore")
    try:
        context = ssl.create_default_context(cadata=authorities or None)
    except ssl.SSLError:
        raise ConfigError("certificate-authority holds no certificate") from None
    _trust_as_client_go(context)
    if cluster.insecure_skip_tls_verify:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    if certificate is not None:
        _show(context, certificate)
    return context


def read_certificate(user: User) -> Certificate | None:
    """Return the user's client certificate, if there is one.

    Raises:
        ConfigError: a file cannot be read, or a field is not base64.
    """
    chain = _content("client-certificate", user.client_certificate_data, user.client_certificate)
    if not chain:
        return None
    # a single file may hold both
    return Certificate(
        chain, _content("client-key", user.client_key_data, user.client_key) or chain
    )


def authority_pem(cluster: Cluster) -> bytes:
    """Return the authorities that the kubeconfig names, empty if none."""
    return _content(
        "certificate-authority", cluster.certificate_authority_data, cluster.certificate_authority
    )


def _trust_as_client_go(context: ssl.SSLContext) -> None:
    """Accept the certificates that client-go accepts, whatever Python's version demands.

    From 3.13 on its default contexts are strict about RFC 5280, and refuse a certificate or an
    authority without key identifiers, as older clusters have them. Before 3.13 they want the chain
    to end at a root; Go trusts every certificate that the kubeconfig names, self-signed or not.
    """
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN


def _show(context: ssl.SSLContext, certificate: Certificate) -> None:
    try:
        load_key_pair(context, chain=certificate.chain, key=certificate.key)
    except ssl.SSLError:
        raise ConfigError(
            "client-certificate and client-key are no certificate with its unencrypted key"
        ) from None
    except OSError as error:
        raise ConfigError(f"client-certificate needs a temporary file: {error.strerror}") from error


def _content(name: str, data: str | None, path: str | None) -> bytes:
    """Return a kubeconfig field's base64 `data` decoded, or else the content of the file `path`."""
    if data:
        try:
            return base64.b64decode(data)
        except ValueError:
            raise ConfigError(f"{name}-data is not base64") from None
    if not path:
        return b""
    try:
        content = read_small_file(Path(path))
    except OSError as error:
        raise ConfigError(f"{name} {path}: {error.strerror}") from error
    if not content:
        raise ConfigError(f"{name} {path}: the file is empty")
    return content
