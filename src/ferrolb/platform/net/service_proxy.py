"""Checks the health of the node's service proxy, on kube-proxy's default ports.

Other proxies offer the health port too, for the sake of cloud load balancers. A check is one
HTTP/1.0 exchange on this node, so it needs no HTTP library.
"""

from __future__ import annotations

import asyncio
import re
from contextlib import aclosing, closing, suppress
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Iterable, Set

HEALTH_PORT: Final = 10256
METRICS_PORT: Final = 10249

TIMEOUT_S: Final = 0.5
"""Time limit for connecting: the proxy is on this node, but a firewall may drop the packets."""

ANSWER_S: Final = 10.0
"""Time limit for the health and metrics responses together. k3s serves the metrics of all its
components, and kube-proxy's come late."""

MODE_S: Final = 3.0
"""Time limit for learning kube-proxy's mode. A starting speaker waits for that."""

MAX_BYTES: Final = 64 * 1024
"""The most bytes of a response that are read at a time, or kept of an unfinished line."""

_IS_OK: Final = re.compile(rb"HTTP/1\.[01] 200\b")
_METRIC: Final = re.compile(rb"\nkubeproxy_(\w+)(\S*) (\S)")
_FAMILY: Final = re.compile(rb'ip_family="IPv([46])"')
_LAST_SYNC: Final = b"sync_proxy_rules_last_timestamp_seconds"


async def find_proxy(hosts: Iterable[str]) -> str | None:
    """Return the first of these addresses of this node at which the health port is open."""
    for host in hosts:
        if (streams := await _connect(host, HEALTH_PORT)) is not None:
            streams[1].close()
            return host
    return None


async def health_at(host: str, port: int) -> bool | None:
    """Return whether a health port answers with 200; None if it does not answer soon."""
    try:
        async with asyncio.timeout(TIMEOUT_S):
            return await _is_ok(host, port, "/healthz")
    except OSError:  # includes the time-out
        return None


async def read_proxy_mode(hosts: Iterable[str]) -> str:
    """Return kube-proxy's mode, such as "nftables"; "" if it answers at none of these addresses."""
    for host in hosts:
        with suppress(OSError):  # includes the time-out
            async with (
                asyncio.timeout(MODE_S),
                aclosing(_get(host, METRICS_PORT, "/proxyMode")) as answer,
            ):
                is_ok = _IS_OK.match(await anext(answer, b""))
                if is_ok and (mode := await anext(answer, b"")).isalpha():
                    return mode.decode()
    return ""


async def is_proxy_alive(host: str, *, limit_s: float = TIMEOUT_S) -> bool | None:
    """Return whether the proxy reports that it works; None if it does not answer in time.

    kube-proxy also fails `/healthz` while the autoscaler has tainted its Node, but not `/livez`.
    """
    try:
        async with asyncio.timeout(limit_s):
            is_ok = await _is_ok(host, HEALTH_PORT, "/healthz")
            return bool(await _is_ok(host, HEALTH_PORT, "/livez")) if is_ok is False else is_ok
    except OSError:  # includes the time-out
        return None


async def _is_ok(host: str, port: int, path: str) -> bool | None:
    async with aclosing(_get(host, port, path)) as answer:
        status = await anext(answer, b"")
    return bool(_IS_OK.match(status)) if status else None


async def is_proxy_healthy(
    host: str, *, used: Set[int] = frozenset(), of_node: Set[int] = frozenset()
) -> bool:
    """Return whether the proxy at this address has written its rules and keeps them current.

    kube-proxy reports itself healthy before it has written any rules. So if its metrics port is
    open, the metrics must also show a completed sync.

    It syncs IPv4 and IPv6 separately. Each IP version that is `used` by Services must be synced,
    unless neither the Node (`of_node`) nor the proxy has that version.
    """
    try:
        async with asyncio.timeout(ANSWER_S):
            if not await is_proxy_alive(host, limit_s=ANSWER_S):
                return False
            return await _has_rules(host, used=used, of_node=of_node)
    except OSError:  # includes the time-out
        return False


async def _has_rules(host: str, *, used: Set[int], of_node: Set[int]) -> bool:
    is_kube_proxy = False
    offered = set(of_node)
    written = set[int]()
    async with aclosing(_get(host, METRICS_PORT, "/metrics")) as answer:
        async for lines in answer:
            for name, labels, first_digit in _METRIC.findall(b"\n" + lines):
                is_kube_proxy = True
                versions = set(map(int, _FAMILY.findall(labels)))
                offered |= versions
                if name == _LAST_SYNC and first_digit != b"0":
                    written |= versions or {4, 6}  # older releases have one line for both
            if written and used <= written:
                return True
    return not is_kube_proxy or (bool(written) and used & offered <= written)


async def _get(host: str, port: int, path: str) -> AsyncGenerator[bytes]:
    """Yield an HTTP GET's response in chunks of whole lines; nothing if the port is closed."""
    if (streams := await _connect(host, port)) is None:
        return
    reader, writer = streams
    with closing(writer):
        writer.write(f"GET {path} HTTP/1.0\r\nHost: localhost\r\n\r\n".encode())
        rest = b""
        while chunk := await reader.read(MAX_BYTES):
            lines, _, rest = (rest[:MAX_BYTES] + chunk).rpartition(b"\n")
            if lines:
                yield lines
        yield rest


async def _connect(
    host: str, port: int
) -> tuple[asyncio.StreamReader, asyncio.StreamWriter] | None:
    try:
        async with asyncio.timeout(TIMEOUT_S):
            return await asyncio.open_connection(host, port)
    except OSError:
        return None
