"""The webhooks in a whole controller: their certificate and their port."""

import asyncio
from datetime import UTC, datetime, timedelta

from tests.fakes.memory_clients import Client
from tests.fakes.memory_hosts import HOST
from tests.programs.cluster import (
    AT_ONCE_S,
    CONTROLLER,
    REPORT_S,
    in_virtual_time,
    prepared,
    running,
)
from tests.programs.objects import CALLED, OWN, WEBHOOKS, flags

from ferrolb.controller import ControllerOptions, run_bystander
from ferrolb.controller.webhook import WebhookOptions

CERTIFICATE = "Secret metallb-webhook-cert"
SERVED = flags("controller", webhooks=WebhookOptions())
REGISTERED = {WEBHOOKS: {"webhooks": [CALLED]}}


def is_trusted(cluster):
    [webhook] = cluster.get(WEBHOOKS)["webhooks"]
    return webhook["clientConfig"].get("caBundle") == cluster.get(CERTIFICATE)["data"]["ca.crt"]


@in_virtual_time
async def test_webhooks_are_served_once_registered_and_their_trust_is_repaired():
    async with running(CONTROLLER, SERVED) as cluster:
        assert not cluster["c1"].webhooks
        for patch in (REGISTERED, {CERTIFICATE: None}, REGISTERED):
            cluster.change(patch)
            await asyncio.sleep(AT_ONCE_S)
            assert is_trusted(cluster)
            assert cluster["c1"].webhooks


@in_virtual_time
async def test_a_certificate_is_renewed_by_the_api_servers_clock(monkeypatch):
    async with running(CONTROLLER, SERVED, REGISTERED) as cluster:
        before = cluster.get(CERTIFICATE)["data"]["tls.crt"]
        monkeypatch.setattr(Client, "server_time", datetime.now(UTC) + timedelta(days=20 * 365))
        await asyncio.sleep(REPORT_S)
        assert cluster.get(CERTIFICATE)["data"]["tls.crt"] != before
        assert is_trusted(cluster)


@in_virtual_time
async def test_a_refused_patch_is_repeated_after_a_minute():
    async with running(CONTROLLER, SERVED, REGISTERED, for_s=0) as cluster:
        cluster["c1"].api.forbidden = {"patch validatingwebhookconfigurations"}
        await asyncio.sleep(REPORT_S)
        cluster["c1"].api.forbidden = set()
        await asyncio.sleep(30)
        assert not is_trusted(cluster)
        await asyncio.sleep(30)
        assert is_trusted(cluster)


@in_virtual_time
async def test_a_taken_port_holds_up_no_address_and_is_tried_again():
    async with running(CONTROLLER, SERVED, REGISTERED, for_s=0) as cluster:
        cluster["c1"].ports = {WebhookOptions().port}
        assert "address web" in await cluster.after(REPORT_S)
        assert not cluster["c1"].webhooks
        cluster["c1"].ports = set()
        await asyncio.sleep(REPORT_S)
        assert cluster["c1"].webhooks


@in_virtual_time
async def test_a_controller_for_webhooks_only_serves_them_and_assigns_nothing():
    async with prepared(REGISTERED) as cluster:
        HOST.set(cluster["c1"])
        options = ControllerOptions(
            namespace=OWN, port=0, health_probe_port=0, webhooks=WebhookOptions()
        )
        cluster.tasks["c1"] = asyncio.create_task(run_bystander(options))
        sight = await cluster.after(REPORT_S)
        assert cluster["c1"].webhooks
        assert "ready c1" in sight
        assert "address" not in sight
