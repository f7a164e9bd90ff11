"""Hands a certificate and its key to OpenSSL, which Python lets read them from files only."""

from __future__ import annotations

import ctypes
import os
import ssl
import sys
from pathlib import Path
from typing import Final

_DESCRIPTORS: Final = Path("/proc/self/fd")
_MFD_CLOEXEC: Final = 1


def load_key_pair(context: ssl.SSLContext, *, chain: bytes, key: bytes) -> None:
    """Make a context present this certificate chain and key (PEM).

    The key never reaches a disk in readable form. On Linux no writable file system is needed.

    Raises:
        ssl.SSLError: they are no certificate with its unencrypted key.
        OSError: a temporary file is needed and cannot be written.
    """
    if sys.platform != "linux" or not _DESCRIPTORS.is_dir():
        _load_encrypted(context, chain=chain, key=key)
        return
    with os.fdopen(_file_in_memory(), "wb") as file:
        file.write(chain.rstrip() + b"\n" + key)
        file.flush()
        # an empty password: without one, OpenSSL asks for it at the terminal, and waits
        context.load_cert_chain(_DESCRIPTORS / str(file.fileno()), password="")


def _file_in_memory() -> int:
    """Call `memfd_create`, which conda-forge's Python, the image's, lacks in `os`."""
    call = ctypes.CDLL(None, use_errno=True).memfd_create
    descriptor: int = call(b"ferrolb-certificate", _MFD_CLOEXEC)
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return descriptor


def _load_encrypted(context: ssl.SSLContext, *, chain: bytes, key: bytes) -> None:
    """Use a temporary file, with the key encrypted by a password that stays in memory."""
    # imported here, because a speaker would hold them in memory without using them
    import tempfile  # noqa: PLC0415

    from cryptography import exceptions, x509  # noqa: PLC0415
    from cryptography.hazmat.primitives import serialization  # noqa: PLC0415

    password = os.urandom(32).hex().encode()
    pem = serialization.Encoding.PEM
    try:
        # only the certificates: `chain` may contain the key as well
        public = b"".join(
            certificate.public_bytes(pem) for certificate in x509.load_pem_x509_certificates(chain)
        )
        encrypted = serialization.load_pem_private_key(key, None).private_bytes(
            pem, serialization.PrivateFormat.PKCS8, serialization.BestAvailableEncryption(password)
        )
    except ValueError, TypeError, exceptions.UnsupportedAlgorithm, x509.InvalidVersion:
        raise ssl.SSLError("no certificate with an unencrypted key") from None
    with tempfile.TemporaryDirectory(prefix="ferrolb-") as folder:
        path = Path(folder, "identity.pem")
        path.write_bytes(public + encrypted)
        context.load_cert_chain(path, password=password)
