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
from ferrolb.platform.tls_client import new_client_context

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.platform.kube.login.kubeconfig import Cluster, User

REREAD_S: Final = 60.0
"""Seconds until a token is read from its file again, as in client-go. The kubelet
renews a token after 80 % of its life, which is at least ten minutes."""

TLS_REREAD_S: Final = 5.0
"""The same for certificates. No request succeeds between a server's change of CA and this read."""


class Certificate(NamedTuple):
    """A client certificate, with any intermediate certificates, and its private key, as PEM."""

    chain: bytes
    key: bytes


class CertificateFiles:
    """The CAs and the client certificate, whose files others may replace, as the kubelet does."""

    def __init__(
        self, cluster: Cluster, user: User, *, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._cluster = cluster
        self._user = user
        self._clock = clock
        self._due = clock() + TLS_REREAD_S
        self._error = ""
        self._authorities, self._certificate = authority_pem(cluster), read_certificate(user)
        self._context = _context(cluster, self._authorities, self._certificate)

    def context(self) -> ssl.SSLContext:
        """Return the TLS context for a new connection: the same object until a file changes."""
        now = self._clock()
        if now >= self._due:
            self._due = now + TLS_REREAD_S
            self._renew()
        return self._context

    def showing(self, certificate: Certificate | None) -> ssl.SSLContext:
        """Return `context` with a credential plugin's certificate, or raise `ConfigError`."""
        self._use(self._authorities, certificate)
        return self.context()

    def _renew(self) -> None:
        try:
            certificate = read_certificate(self._user) or self._certificate
            self._use(authority_pem(self._cluster), certificate)
        except ConfigError as error:
            # half written perhaps; those we have may still be valid
            if str(error) != self._error:
                get_logger().warning("certificates not renewed", error=str(error))
            self._error = str(error)
        else:
            self._error = ""

    def _use(self, authorities: bytes, certificate: Certificate | None) -> None:
        if (authorities, certificate) != (self._authorities, self._certificate):
            self._context = _context(self._cluster, authorities, certificate)
            self._authorities, self._certificate = authorities, certificate


def client_context(cluster: Cluster, certificate: Certificate | None) -> ssl.SSLContext:
    """Return a client TLS context that trusts the kubeconfig's CAs, or else the system's.

    Raises:
        ConfigError: a certificate or its key cannot be used.
    """
    return _context(cluster, authority_pem(cluster), certificate)


def _context(
    cluster: Cluster, authorities: bytes, certificate: Certificate | None
) -> ssl.SSLContext:
    try:
        context = new_client_context(authorities or None)
    except ssl.SSLError:
        raise ConfigError("certificate-authority holds no certificate") from None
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
