"""The check of the service proxy, against a server on the loopback address."""

import asyncio
from contextlib import closing, suppress
from types import SimpleNamespace

import pytest

from ferrolb.decisions.announce import Proxy
from ferrolb.platform.net import is_proxy_healthy, service_proxy
from ferrolb.speaker.node_health import ProxyReader

WRITTEN = "kubeproxy_sync_proxy_rules_last_timestamp_seconds"
FOUR, SIX = (f'{WRITTEN}{{ip_family="IPv{version}"}} 1.7e+09\n' for version in (4, 6))
QUEUED = 'kubeproxy_sync_proxy_rules_last_queued_timestamp_seconds{ip_family="IPv6"} 1.7e+09\n'


@pytest.mark.anyio
@pytest.mark.parametrize(
    ("metrics", "used", "of_node", "is_healthy"),
    [
        ("", {4}, {4}, True),
        (QUEUED, set(), {4}, False),
        (f"{WRITTEN} 0\n", {4}, {4}, False),
        (f"{WRITTEN} 1.7e+09\n", {4, 6}, {4, 6}, True),
        (FOUR, {4, 6}, {4, 6}, False),
        (QUEUED + FOUR, {4, 6}, {4}, False),
        (QUEUED + FOUR, {4}, {4, 6}, True),
        (FOUR, {4, 6}, {4}, True),
        (FOUR + SIX, {4, 6}, {4, 6}, True),
    ],
)
async def test_each_family_counts_after_megabytes_of_other_metrics(
    monkeypatch, metrics, used, of_node, is_healthy
):
    async def answer(reader, writer):
        with closing(writer), suppress(OSError):
            request = await reader.readuntil(b"\r\n\r\n")
            writer.write(b"HTTP/1.0 200 OK\r\n\r\n")
            if b"/metrics" in request:
                writer.write(b"apiserver_request_total 1\n" * 100_000 + metrics.encode())
            await writer.drain()

    async with await asyncio.start_server(answer, "127.0.0.1", 0) as server:
        for name in ("HEALTH_PORT", "METRICS_PORT"):
            monkeypatch.setattr(service_proxy, name, server.sockets[0].getsockname()[1])
        assert await is_proxy_healthy("127.0.0.1", used=used, of_node=of_node) == is_healthy


@pytest.mark.anyio
@pytest.mark.parametrize(("livez", "works"), [(200, True), (503, False), (404, False)])
async def test_a_proxy_on_a_tainted_node_works_while_livez_passes(monkeypatch, livez, works):
    async def answer(reader, writer):
        with closing(writer), suppress(OSError):
            request = await reader.readuntil(b"\r\n\r\n")
            writer.write(b"HTTP/1.0 %d \r\n\r\n" % (livez if b"/livez" in request else 503))
            await writer.drain()

    async with await asyncio.start_server(answer, "127.0.0.1", 0) as server:
        for name in ("HEALTH_PORT", "METRICS_PORT"):
            monkeypatch.setattr(service_proxy, name, server.sockets[0].getsockname()[1])
        assert await is_proxy_healthy("127.0.0.1") is works


@pytest.mark.anyio
async def test_a_healthy_proxy_gets_one_connection_and_its_failure_shows_at_once(monkeypatch):
    connections = []
    status = 200

    async def answer(reader, writer):
        connections.append(writer)
        with closing(writer), suppress(OSError, EOFError):
            await reader.readuntil(b"\r\n\r\n")
            writer.write(b"HTTP/1.0 %d \r\n\r\n" % status)
            await writer.drain()

    proxy = ProxyReader(SimpleNamespace(now=lambda: 0.0), SimpleNamespace(by_index={}))
    async with await asyncio.start_server(answer, "127.0.0.1", 0) as server:
        monkeypatch.setattr(service_proxy, "HEALTH_PORT", server.sockets[0].getsockname()[1])
        await proxy.read(None, needs_rules=False)
        connections.clear()
        assert await proxy.read(None, needs_rules=False) is Proxy.HEALTHY
        assert len(connections) == 1
        status = 503
        assert await proxy.read(None, needs_rules=False) is Proxy.UNHEALTHY
