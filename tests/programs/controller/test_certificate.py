"""The webhooks in a whole controller: their certificate and their port."""

import asyncio
import ssl
from base64 import b64decode
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest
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
from tests.programs.controller.requests import OUTAGE, outage, pauses_between, times_of
from tests.programs.objects import CALLED, OWN, WEBHOOKS, flags, spec
from tests.support.tls import shake_hands
from tests.support.webhook_caller import CONVERSION
from tests.support.webhook_caller import HOST as NAME

from ferrolb.controller import ControllerOptions, run_bystander
from ferrolb.controller.webhook import WebhookOptions, serving
from ferrolb.controller.webhook.identity import renewed, secret_data
from ferrolb.platform.runtime import TlsOptions

CERTIFICATE = "Secret metallb-webhook-cert"
SERVED = flags("controller", webhooks=WebhookOptions())
REGISTERED = {WEBHOOKS: {"webhooks": [CALLED]}}
PATCH = "patch validatingwebhookconfigurations"
BEHIND = "webhook certificate not up to date everywhere"


@pytest.fixture
def https(memory_hosts, monkeypatch):
    """The settings of the latest server."""
    seen = SimpleNamespace()

    async def serve(app, listener, *, tls, keep_alive_s):
        vars(seen).update(address=listener, tls=tls, keep_alive_s=keep_alive_s)
        await asyncio.Event().wait()

    monkeypatch.setattr(serving, "bind_socket", lambda host, port: (host, port))
    monkeypatch.setattr(serving, "serve_http", serve)
    return seen


def connects(https, authorities, name=NAME):
    client = ssl.create_default_context(cadata=authorities.decode())
    client.verify_flags &= ~ssl.VERIFY_X509_STRICT  # as the API server
    try:
        shake_hands(client, https.tls, name=name)
    except ssl.SSLCertVerificationError:
        return False
    return True


def bundle(cluster):
    return b64decode(cluster.get(WEBHOOKS)["webhooks"][0]["clientConfig"]["caBundle"])


def new_identity(*, days_ago=0):
    return renewed(None, [NAME], now=datetime.now(UTC) - timedelta(days=days_ago))


def stored(identity):
    return {CERTIFICATE: {"data": secret_data(identity)}}


def calling(*targets):
    return {WEBHOOKS: {"webhooks": [{"clientConfig": target} for target in targets]}}


def at_service(name, namespace=OWN):
    return {"service": {"name": name, "namespace": namespace}}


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
async def test_a_controller_for_webhooks_only_serves_them_and_assigns_nothing(log):
    async with prepared(REGISTERED) as cluster:
        HOST.set(cluster["c1"])
        options = ControllerOptions(
            namespace=OWN, port=0, health_probe_port=0, webhooks=WebhookOptions()
        )
        cluster["c1"].ports = {9443}
        cluster.tasks["c1"] = asyncio.create_task(run_bystander(options))
        await asyncio.sleep(REPORT_S)
        assert cluster["c1"].health.failures == {"webhooks": "port 9443 is in use"}
        assert log("error", "webhooks cannot be served") == [{"error": "port 9443 is in use"}]
        cluster["c1"].ports = set()
        sight = await cluster.after(REPORT_S)
        assert cluster["c1"].webhooks
        assert "ready c1" in sight
        assert "address" not in sight
        started = log("info", "started for webhooks only: gives no addresses")
        assert started == [{"webhook_mode": "onlywebhook"}]

        cluster["c1"].api.forbidden = {PATCH}
        cluster.change(REGISTERED)
        await asyncio.sleep(REPORT_S)
        assert "validatingwebhookconfigurations" in str(cluster["c1"].health.remarks)


@in_virtual_time
async def test_the_server_follows_the_flags_and_shows_a_trusted_certificate(https, log):
    tls = TlsOptions(min_version=ssl.TLSVersion.TLSv1_3)
    options = flags("controller", webhooks=WebhookOptions(host="192.0.2.1", port=8443, tls=tls))
    async with running(CONTROLLER, options, REGISTERED) as cluster:
        assert connects(https, bundle(cluster))
        assert https.address == ("192.0.2.1", 8443)
        assert https.tls.minimum_version == tls.min_version
        assert https.keep_alive_s == 120, "the API server must close first, after its 90 s"
        secret = cluster.get(CERTIFICATE)
        assert (secret["apiVersion"], secret["kind"]) == ("v1", "Secret")
    assert log("info", "webhooks served") == [{"port": 8443}]
    assert log("info", "webhook certificate stored") == [
        {"namespace": OWN, "secret": "metallb-webhook-cert"}
    ]
    assert log("info", "webhook authority written") == [{"object": "metallb-webhook-configuration"}]
    assert not log("warning", BEHIND)


@in_virtual_time
async def test_only_callers_of_this_controller_get_its_authority(https, log):
    own = {
        NAME: at_service("metallb-webhook-service"),
        f"webhook-service.{OWN}.svc": at_service("webhook-service"),
        f"{NAME}.cluster.local": {"url": f"https://{NAME}.cluster.local/validate"},
        "ours.example": {"url": "https://ours.example:9443/validate"},
    }
    others = {
        "metallb-webhook-service.outer.svc": at_service("metallb-webhook-service", "outer"),
        f"other.{OWN}.svc": at_service("other"),
        "theirs.example": {"url": "https://theirs.example/validate"},
    }
    async with running(CONTROLLER, SERVED, calling(*own.values(), *others.values())) as cluster:
        written = ["caBundle" in one["clientConfig"] for one in cluster.get(WEBHOOKS)["webhooks"]]
        assert written == [True] * len(own) + [False] * len(others)
        assert [name for name in own | others if connects(https, bundle(cluster), name)] == [*own]
    left = log("info", "webhooks of another installation are left alone")
    assert left == [{"host": name} for name in others]


@pytest.mark.parametrize("plain", [None, {"strategy": "None"}, {"webhook": {}}])
@in_virtual_time
async def test_only_a_definition_with_a_conversion_webhook_gets_the_authority(plain):
    peers = "CustomResourceDefinition bgppeers.metallb.io"
    pools = "CustomResourceDefinition addresspools.metallb.io"
    given = spec(peers, **CONVERSION) | spec(pools, conversion=plain)
    async with running(CONTROLLER, SERVED, given) as cluster:
        config = cluster.get(peers)["spec"]["conversion"]["webhook"]["clientConfig"]
        assert config["caBundle"] == cluster.get(CERTIFICATE)["data"]["ca.crt"]
        assert cluster.server.writes["customresourcedefinitions"] == 1


@in_virtual_time
async def test_a_webhook_that_goes_to_another_installation_under_the_patch_is_spared(disturb):
    async with running(CONTROLLER, SERVED) as cluster:
        disturb(cluster, "patch", "/validatingwebhookconfigurations/", delay_s=1)
        cluster.change(REGISTERED)
        await asyncio.sleep(AT_ONCE_S)
        cluster.change(calling(at_service("metallb-webhook-service", "outer")))
        await asyncio.sleep(REPORT_S)
        assert times_of(PATCH, cluster)
        assert "caBundle" not in str(cluster.get(WEBHOOKS))


@in_virtual_time
async def test_a_tool_that_keeps_removing_the_authority_is_answered_ever_later():
    pauses_s = [0.1 * 2**doublings for doublings in range(10)] + [60, 60]
    moment_s = 0.001
    async with running(
        CONTROLLER, SERVED, REGISTERED, flags("controller", leader_elect=False), for_s=moment_s
    ) as cluster:
        for pause_s in pauses_s:
            cluster.change(REGISTERED)
            await asyncio.sleep(pause_s + moment_s)
        assert pauses_between(PATCH, cluster) == pauses_s
        await asyncio.sleep(60)
        cluster.change(REGISTERED)
        await asyncio.sleep(moment_s)
        assert is_trusted(cluster), "the fight is forgotten"


@pytest.mark.parametrize("data", [None, {"ca.crt": "eA=="}, {"ca.crt": "no base64!"}])
@in_virtual_time
async def test_an_empty_or_damaged_secret_is_filled(data, https):
    async with running(CONTROLLER, SERVED, REGISTERED, {CERTIFICATE: {"data": data}}) as cluster:
        assert is_trusted(cluster)
        assert connects(https, bundle(cluster))


@pytest.mark.parametrize(("days_ago", "is_kept"), [(200, True), (300, False)])
@in_virtual_time
async def test_a_stored_certificate_is_kept_until_its_last_ninety_days(days_ago, is_kept):
    identity = new_identity(days_ago=days_ago)
    async with running(CONTROLLER, SERVED, REGISTERED, stored(identity)) as cluster:
        data = cluster.get(CERTIFICATE)["data"]
        assert (data == secret_data(identity)) == is_kept
        assert bundle(cluster) == identity.authorities
        cluster.change({CERTIFICATE: None})
        await asyncio.sleep(AT_ONCE_S)
        assert cluster.get(CERTIFICATE)["data"] == data


@in_virtual_time
async def test_a_new_certificate_is_shown_a_second_after_its_authority_is_written(
    https, disturb, log
):
    new = new_identity()
    async with running(CONTROLLER, SERVED, REGISTERED) as cluster:
        old = bundle(cluster)
        cure = disturb(cluster, "patch", "/validatingwebhookconfigurations/", error=outage())
        cluster.change(stored(new))
        await asyncio.sleep(REPORT_S)
        assert log("warning", BEHIND) == [{"error": OUTAGE}]
        cure()
        await asyncio.sleep(REPORT_S)
        assert bundle(cluster) == new.authorities
        since_s = asyncio.get_running_loop().time() - times_of(PATCH, cluster)[-1]
        await asyncio.sleep(1 - since_s - AT_ONCE_S)
        assert connects(https, old)
        await asyncio.sleep(2 * AT_ONCE_S)
        assert connects(https, new.authorities)


@pytest.mark.parametrize(("method", "given"), [("create", {}), ("patch", {CERTIFICATE: {}})])
@in_virtual_time
async def test_the_certificate_of_a_quicker_replica_wins(method, given, https, disturb):
    theirs = new_identity()
    async with running(CONTROLLER, SERVED, given) as cluster:
        disturb(cluster, method, "/secrets", delay_s=1)
        cluster.change(REGISTERED)
        await asyncio.sleep(AT_ONCE_S)
        cluster.change(stored(theirs))
        await asyncio.sleep(1)
        assert bundle(cluster) == theirs.authorities
        assert len(times_of(PATCH, cluster)) == 1
        assert connects(https, theirs.authorities)


@in_virtual_time
async def test_webhooks_work_although_their_secret_may_not_be_read(https, log):
    async with running(CONTROLLER, SERVED, REGISTERED, {CERTIFICATE: {}}, for_s=0) as cluster:
        cluster["c1"].api.forbidden = {"list secrets"}
        await asyncio.sleep(REPORT_S)
        assert connects(https, bundle(cluster))
        assert len(log("warning", BEHIND)) == 1


@in_virtual_time
async def test_without_rotation_the_mounted_certificate_is_shown(https, tmp_path):
    identity = new_identity()
    (tmp_path / "tls.crt").write_bytes(identity.certificate)
    (tmp_path / "tls.key").write_bytes(identity.key)
    options = flags("controller", webhooks=WebhookOptions(is_rotated=False, cert_dir=tmp_path))
    async with running(CONTROLLER, options, REGISTERED) as cluster:
        assert connects(https, identity.authorities)
        assert not cluster.get(CERTIFICATE)
        assert not times_of(PATCH, cluster)


@in_virtual_time
async def test_a_defect_in_the_webhooks_is_logged_and_restarts_only_them(disturb, log):
    async with running(CONTROLLER, SERVED, REGISTERED, for_s=0) as cluster:
        cure = disturb(cluster, "patch", "/validatingwebhookconfigurations/", error=KeyError())
        assert "address web" in await cluster.after(AT_ONCE_S)
        [line] = log("error", "webhooks failed, starting them again")
        assert line["exc_info"].subgroup(KeyError)
        log.lines.clear()
        cure()
        await asyncio.sleep(2)
        assert cluster["c1"].webhooks


@in_virtual_time
async def test_secrets_are_listed_only_in_the_own_namespace_as_its_role_allows(monkeypatch):
    paths = set()
    list_page = Client.list_page

    def note(client, path, options=None):
        paths.add(path)
        return list_page(client, path, options)

    monkeypatch.setattr(Client, "list_page", note)
    async with running(CONTROLLER, SERVED, REGISTERED) as cluster:
        assert is_trusted(cluster)
    assert {path for path in paths if "secrets" in path} == {f"/api/v1/namespaces/{OWN}/secrets"}
