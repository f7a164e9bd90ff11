"""Which proxy the environment names for a server, by the rules of Go's programs.

Python's libraries have others: they know no networks in NO_PROXY, and send to a proxy what is meant
for this machine itself.
"""

from __future__ import annotations

from ipaddress import ip_address, ip_network
from typing import TYPE_CHECKING, Final
from urllib.parse import urlsplit

if TYPE_CHECKING:
    from collections.abc import Mapping
    from urllib.parse import SplitResult

    from ferrolb.model import IPAddress

_PORTS: Final = {"http": 80, "https": 443}


def proxy_variable(server: str, environ: Mapping[str, str]) -> str:
    """Return the name of the environment variable that sets the HTTP proxy for `server`.

    Return "" if the server is to be reached directly.
    """
    url = urlsplit(server)
    for name in (f"{url.scheme.upper()}_PROXY", f"{url.scheme}_proxy"):
        if environ.get(name):
            excepted = environ.get("NO_PROXY") or environ.get("no_proxy") or ""
            return "" if _is_direct(url, excepted) else name
    return ""


def _is_direct(url: SplitResult, excepted: str) -> bool:
    host = url.hostname or ""
    address = _address(host)
    if host == "localhost" or (address is not None and address.is_loopback):
        return True
    port = str(url.port or _PORTS[url.scheme])
    for entry in excepted.split(","):
        name, wanted_port = _split_port(entry.strip().lower())
        if name == "*":
            return True
        if wanted_port in ("", port) and (
            _is_below(host, name) if address is None else _is_within(address, name)
        ):
            return True
    return False


def _is_below(host: str, domain: str) -> bool:
    """Return whether a host is in a domain; with a leading `.` or `*.`, only subdomains match."""
    domain = domain.removeprefix("*")
    return bool(domain) and (host == domain or host.endswith(f".{domain.removeprefix('.')}"))


def _is_within(address: IPAddress, network: str) -> bool:
    try:
        return address in ip_network(network, strict=False)
    except ValueError:
        return False  # a domain, or nothing of sense


def _address(host: str) -> IPAddress | None:
    try:
        return ip_address(host)
    except ValueError:
        return None


def _split_port(entry: str) -> tuple[str, str]:
    name, colon, port = entry.rpartition(":")
    if colon and port.isdigit() and (":" not in name or name.endswith("]")):
        return name.strip("[]"), port
    return entry.strip("[]"), ""
