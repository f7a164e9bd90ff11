"""MetalLB's options about TLS; values are spelled as Go and IANA spell them."""

from __future__ import annotations

import ssl
from typing import TYPE_CHECKING, Final

import click

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.cli.flags import ProgramFlags
    from ferrolb.platform.runtime import TlsOptions

_VERSIONS: Final = {
    "": ssl.TLSVersion.TLSv1_3,
    "VersionTLS10": ssl.TLSVersion.TLSv1_2,
    "VersionTLS11": ssl.TLSVersion.TLSv1_2,
    "VersionTLS12": ssl.TLSVersion.TLSv1_2,
    "VersionTLS13": ssl.TLSVersion.TLSv1_3,
}
"""The values of `--tls-min-version`. 1.0 and 1.1 are accepted as by MetalLB, but mean 1.2."""

_ALWAYS: Final = frozenset(
    {"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"}
)
"""The cipher suites of TLS 1.3, which are always enabled."""

_CIPHERS: Final = {
    "AES_128_CBC_SHA": "AES128-SHA",
    "AES_128_CBC_SHA256": "AES128-SHA256",
    "AES_128_GCM_SHA256": "AES128-GCM-SHA256",
    "AES_256_CBC_SHA": "AES256-SHA",
    "AES_256_GCM_SHA384": "AES256-GCM-SHA384",
    "CHACHA20_POLY1305": "CHACHA20-POLY1305",
    "CHACHA20_POLY1305_SHA256": "CHACHA20-POLY1305",
    "3DES_EDE_CBC_SHA": "DES-CBC3-SHA",
    "RC4_128_SHA": "RC4-SHA",
}
_KEY_EXCHANGES: Final = {
    "TLS_ECDHE_ECDSA": "ECDHE-ECDSA-",
    "TLS_ECDHE_RSA": "ECDHE-RSA-",
    "TLS_RSA": "",
}
"""OpenSSL's names for the two halves of Go's TLS 1.2 suite names, `<exchange>_WITH_<cipher>`."""

SUITE_PATTERN: Final = "|".join(
    [*sorted(_ALWAYS), f"({'|'.join(_KEY_EXCHANGES)})_WITH_({'|'.join(_CIPHERS)})"]
)
"""Matches the names of all known suites; for the schema of the chart."""

CURVES: Final = {
    "23": "prime256v1",
    "24": "secp384r1",
    "25": "secp521r1",
    "29": "X25519",
    "4587": "",
    "4588": "",
    "4589": "",
}
"""OpenSSL's name of each curve, by IANA number. Python cannot select the hybrids with ML-KEM."""

_OPTIONS: Final = (
    click.option(
        "--tls-min-version",
        default="",
        help="VersionTLS12 or VersionTLS13.  [default: VersionTLS13]",
    ),
    click.option(
        "--tls-cipher-suites",
        default="",
        help="Comma-separated TLS 1.2 suites, like TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256.",
    ),
    click.option(
        "--tls-curve-preferences",
        default="",
        help="Comma-separated curve IDs, such as 29 for X25519; the first that Python supports "
        "is used.",
    ),
)


def tls_options(function: Callable[..., None]) -> Callable[..., None]:
    """Add the `--tls-*` options to a command."""
    for option in reversed(_OPTIONS):
        function = option(function)
    return function


def tls_of(flags: ProgramFlags) -> TlsOptions:
    """Return the TLS settings that the `--tls-*` flags select.

    Raises:
        click.ClickException: a value is not known; ends the command with 1.
    """
    from ferrolb.platform.runtime import TlsOptions, new_server_context

    version = flags.tls_min_version
    if version not in _VERSIONS:
        raise click.ClickException(
            f"--tls-min-version: {version!r} is neither VersionTLS12 nor VersionTLS13"
        )
    suites = _words(flags.tls_cipher_suites)
    ciphers = [_cipher(suite) for suite in suites if suite not in _ALWAYS]
    options = TlsOptions(
        min_version=ssl.TLSVersion.TLSv1_3 if suites and not ciphers else _VERSIONS[version],
        ciphers=":".join(ciphers),
        curve=_curve(_words(flags.tls_curve_preferences)),
    )
    try:
        new_server_context(options)
    except ssl.SSLError as error:
        raise click.ClickException(
            f"--tls-cipher-suites: OpenSSL has none of {flags.tls_cipher_suites}"
        ) from error
    return options


def _words(text: str) -> list[str]:
    return [word.strip() for word in text.split(",") if word.strip()]


def _cipher(suite: str) -> str:
    exchange, _, cipher = suite.partition("_WITH_")
    if exchange not in _KEY_EXCHANGES or cipher not in _CIPHERS:
        raise click.ClickException(f"--tls-cipher-suites: {suite!r} is not known")
    return _KEY_EXCHANGES[exchange] + _CIPHERS[cipher]


def _curve(numbers: list[str]) -> str:
    for number in numbers:
        if number not in CURVES:
            raise click.ClickException(f"--tls-curve-preferences: {number!r} is not known")
    return next((CURVES[number] for number in numbers if _can_select(CURVES[number])), "")


def _can_select(curve: str) -> bool:
    """Return whether this Python can limit TLS to a curve; Debian 12's cannot for X25519."""
    try:
        ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).set_ecdh_curve(curve)
    except ValueError, ssl.SSLError:
        return False
    return True
