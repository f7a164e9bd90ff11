"""The certificates of the readiness check: loads them, and says what is wrong with them."""

from __future__ import annotations

import ssl
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Final

from ferrolb.platform.tls_client import new_client_context
from ferrolb.vip.server import Check

if TYPE_CHECKING:
    from asyncio import StreamWriter
    from pathlib import Path

    from ferrolb.vip.options import VipOptions

WARN_BEFORE: Final = timedelta(days=30)
"""The alert `FerroLBVipCertificateExpires` has the same bound."""

_RENEW: Final = "renew it (`kubeadm certs renew`, or restart k3s or RKE2)"
_X509_V_ERR_CERT_NOT_YET_VALID: Final = 9
_X509_V_ERR_CERT_HAS_EXPIRED: Final = 10


def load_context(options: VipOptions) -> tuple[ssl.SSLContext, str]:
    """Read the files anew; return a context, and why one could not be loaded.

    The context then lacks that file, and still shows whether a server answers.
    """
    context = None
    flags = f"--ca-file {options.ca_file}"
    try:
        context = new_client_context(options.ca_file.read_bytes())
        if options.client_cert:
            flags = "--client-cert and --client-key"
            context.load_cert_chain(options.client_cert, options.client_key, password="")
    except OSError as error:
        problem = f"cannot load {flags} ({error.strerror}): name the cluster's files, in PEM"
        return context or new_client_context(b""), problem
    return context, ""


def judge_distrust(error: ssl.SSLCertVerificationError) -> tuple[Check, str]:
    """Return what a refused certificate means. Only an expired one is refused by every client."""
    if error.verify_code == _X509_V_ERR_CERT_HAS_EXPIRED:
        return Check.FAILED, f"the certificate of the API server or its CA has expired: {_RENEW}"
    is_early = error.verify_code == _X509_V_ERR_CERT_NOT_YET_VALID
    remedy = "check this node's clock" if is_early else "name its authority with --ca-file"
    cause = f"the API server's certificate is not trusted ({error.verify_message})"
    return Check.UNCHECKED, f"{cause}: {remedy}"


def refusal(how: str, client_cert: Path | None) -> str:
    """Return why the server refuses the check, with the remedy."""
    if client_cert is None:
        cause = (
            "unless it is starting, give --client-cert and --client-key, "
            "or allow anonymous requests to /readyz"
        )
    elif (end := _end_of_file(client_cert)) and end < datetime.now(UTC):
        cause = f"--client-cert {client_cert} has expired on {end:%Y-%m-%d}; {_RENEW}"
    else:
        cause = "unless it is starting, give a --client-cert that its client CA has signed"
    return f"the API server refuses the check with {how}: {cause}"


def end_of_peer(connection: StreamWriter) -> datetime | None:
    """Return when the server's certificate expires; None if the connection has ended."""
    if connection.is_closing():
        return None
    text = connection.get_extra_info("peercert")["notAfter"]
    return datetime.fromtimestamp(ssl.cert_time_to_seconds(text), UTC)


def expiry_warnings(end: datetime | None) -> list[str]:
    """Return a warning if the server's certificate is valid, but not for long."""
    if end and timedelta() < end - datetime.now(UTC) < WARN_BEFORE:
        return [f"the API server's certificate expires on {end:%Y-%m-%d at %H:%M} UTC: {_RENEW}"]
    return []


def _end_of_file(path: Path) -> datetime | None:
    from cryptography import x509  # noqa: PLC0415 - megabytes that only this fault needs

    try:
        return x509.load_pem_x509_certificate(path.read_bytes()).not_valid_after_utc
    except OSError, ValueError, x509.InvalidVersion:
        return None
