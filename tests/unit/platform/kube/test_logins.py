"""The client for people: time to log in, OIDC, a busy server, a Python without memfd."""

import asyncio
import base64
import json
import os
import ssl
from datetime import UTC, datetime
from pathlib import Path
from urllib.parse import parse_qsl

import pytest
import yaml
from tests.fakes.api_server import Answer, FakeApi, status
from tests.support.tls import key_pem, pem, serving, signed

from ferrolb.cli.asking import Asking
from ferrolb.platform.kube import (
    SERVICES,
    ApiClient,
    ApiError,
    ClientSettings,
    ConfigError,
    LoginError,
    UnreachableError,
    load_access,
    load_key_pair,
)

pytestmark = pytest.mark.anyio

PATH = SERVICES.path("ns", "a")
VERSION = "client.authentication.k8s.io/v1"


@pytest.fixture
def api(tls_api):
    return tls_api


def kubeconfig(folder, server, user, cluster=None):
    content = {
        "current-context": "c",
        "clusters": [
            {
                "name": "k",
                "cluster": {"server": server, **(cluster or {"insecure-skip-tls-verify": True})},
            }
        ],
        "users": [{"name": "other", "user": {"token": "0123"}}, {"name": "u", "user": user}],
        "contexts": [{"name": "c", "context": {"cluster": "k", "user": "u"}}],
    }
    path = folder / "config"
    path.write_text(yaml.safe_dump(content))
    path.chmod(0o600)
    return path


async def read(path, settings=None):
    async with ApiClient(load_access(path, environ={}, is_attended=True), settings) as client:
        await client.get(PATH)


async def test_the_time_of_a_login_does_not_count(api, tmp_path, monkeypatch):
    """The loop's clock jumps by an hour while the plugin waits for its answer."""
    os.mkfifo(browser := tmp_path / "browser")
    plugin = {"apiVersion": VERSION, "command": "cat", "args": [str(browser)]}
    loop = asyncio.get_running_loop()
    reading = asyncio.create_task(read(kubeconfig(tmp_path, api.url, {"exec": plugin})))
    with await asyncio.to_thread(browser.open, "w") as answer:
        monkeypatch.setattr(loop, "time", lambda clock=loop.time: clock() + 3600)
        await asyncio.sleep(0.001)
        answer.write(json.dumps({"apiVersion": VERSION, "status": {"token": "late"}}))
    await reading
    assert api.requests[0].headers["authorization"] == "Bearer late"


async def test_the_time_limit_holds_again_after_a_login(api, tmp_path):
    answer = json.dumps({"apiVersion": VERSION, "status": {"token": "t"}})
    plugin = {"apiVersion": VERSION, "command": "echo", "args": [answer]}
    api.answer_next("list", Answer(body=b" " * 500 + b"{}", pace_s=0.01))
    with pytest.raises(UnreachableError, match=r"no answer in 0\.2 s"):
        await read(
            kubeconfig(tmp_path, api.url, {"exec": plugin}), ClientSettings(request_timeout_s=0.2)
        )


def jwt(valid_s):
    claims = json.dumps({"exp": datetime.now(UTC).timestamp() + valid_s}).encode()
    return f"head.{base64.urlsafe_b64encode(claims).decode().rstrip('=')}.signature"


def reply(code=200, **content):
    return Answer(status=code, body=json.dumps(content).encode())


@pytest.fixture
async def provider(tmp_path):
    """An OIDC provider with an authority of its own; `user` logs in there."""
    authority = signed("authority", is_authority=True)
    async with FakeApi(tls=serving(signed("127.0.0.1", authority=authority), tmp_path)) as one:
        one.answer_next("list", reply(token_endpoint=f"{one.url}/token"))
        one.config = {
            "idp-issuer-url": f"{one.url}/",
            "idp-certificate-authority-data": base64.b64encode(pem(authority[0])).decode(),
            "client-id": "kubectl",
            "client-secret": "hush",
            "id-token": jwt(5),
            "refresh-token": "first-secret",
        }
        one.user = {"auth-provider": {"name": "oidc", "config": one.config}}
        yield one


async def test_a_valid_id_token_is_sent_as_it_is(api, provider, tmp_path):
    provider.config["id-token"] = token = jwt(600)
    await read(kubeconfig(tmp_path, api.url, provider.user))
    assert (api.requests[0].headers["authorization"], provider.requests) == (f"Bearer {token}", [])


@pytest.mark.parametrize("wants_form", [False, True])
async def test_an_expiring_id_token_is_renewed_and_saved(api, provider, tmp_path, wants_form):
    token, path = jwt(600), kubeconfig(tmp_path, api.url, provider.user)
    wanted = yaml.safe_load(path.read_text())
    refusals = [reply(401, error="invalid_client")] * wants_form
    provider.answer_next("write", *refusals, reply(id_token=token, refresh_token=token[::-1]))
    await read(path)
    await read(path)
    assert [one.headers["authorization"] for one in api.requests] == [f"Bearer {token}"] * 2
    assert provider.requests[0].path == "/.well-known/openid-configuration"
    last, client = provider.requests[-1], {"client_id": "kubectl", "client_secret": "hush"}
    grant = {"grant_type": "refresh_token", "refresh_token": "first-secret"}
    assert dict(parse_qsl(last.body.decode())) == grant | (client if wants_form else {})
    assert last.headers.get("authorization") == (None if wants_form else "Basic a3ViZWN0bDpodXNo")
    saved = wanted["users"][1]["user"]["auth-provider"]["config"]
    saved |= {"id-token": token, "refresh-token": token[::-1]}
    assert yaml.safe_load(path.read_text()) == wanted
    assert (path.stat().st_mode & 0o777, list(tmp_path.glob("config?*"))) == (0o600, [])


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        ({}, 'refuses the refresh-token, "invalid_grant"; log in again'),
        ({"refresh-token": None}, "no valid id-token and no refresh-token"),
        ({"idp-certificate-authority-data": None}, "CERTIFICATE_VERIFY_FAILED"),
        ({"idp-issuer-url": "provider"}, "not an http or https address"),
    ],
)
async def test_a_failed_renewal_is_named_and_changes_nothing(
    api, provider, tmp_path, change, cause
):
    provider.config |= change
    path = kubeconfig(tmp_path, api.url, provider.user)
    before, refusal = path.read_text(), reply(400, error="invalid_grant", detail="first-secret")
    provider.answer_next("write", refusal, refusal)
    with pytest.raises(LoginError, match=cause) as raised:
        await read(path)
    assert "first-secret" not in str(raised.value)
    assert (path.read_text(), list(tmp_path.glob("config?*"))) == (before, [])


async def test_no_refresh_token_is_spent_while_kubectl_holds_the_lock(api, provider, tmp_path):
    (lock := tmp_path / "config.lock").touch()
    with pytest.raises(LoginError, match=r"delete \S+config\.lock"):
        await read(kubeconfig(tmp_path, api.url, provider.user))
    assert (provider.requests, lock.exists()) == ([], True)


def busy(code, seconds=0.001):
    return status(code, details={"retryAfterSeconds": seconds})


@pytest.mark.parametrize(
    ("answers", "requests", "fails"),
    [
        ([busy(429)] * 10, 11, False),
        ([busy(503)], 2, False),
        ([busy(429)] * 11, 11, True),
        ([status(503)], 1, True),
        ([busy(429, 3600)], 1, True),
    ],
)
@pytest.mark.parametrize("verb", ["get", "list_page", "stream_lines"])
async def test_the_commands_ask_a_busy_server_again(api, tmp_path, verb, answers, requests, fails):
    api.answer_next("list", *answers)
    async with Asking(kubeconfig=kubeconfig(tmp_path, api.url, {})).connect() as client:
        try:
            if verb == "stream_lines":
                async with client.stream_lines(PATH, {}, silence_s=5):
                    pass
            else:
                await getattr(client, verb)(PATH)
        except ApiError:
            assert fails
        else:
            assert not fails
    assert len(api.requests) == requests


@pytest.fixture
def without_memfd(monkeypatch, tmp_path):
    monkeypatch.setattr("sys.platform", "darwin")
    (folder := tmp_path / "temporary").mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(folder))
    yield
    assert not list(folder.iterdir())


async def test_a_client_certificate_is_shown_without_memfd(tmp_path, without_memfd):
    authority = signed("authority", is_authority=True)
    certificate, key = signed("me", authority=authority)
    (tmp_path / "me.pem").write_bytes(pem(certificate) + key_pem(key))
    tls = serving(signed("127.0.0.1", authority=authority), tmp_path, clients_of=authority)
    async with FakeApi(tls=tls) as api:
        user, cluster = {"client-certificate": "me.pem"}, {"insecure-skip-tls-verify": True}
        await read(kubeconfig(tmp_path, api.url, user, cluster))
    assert api.requests[0].certificate["subject"] == ((("commonName", "me"),),)


def test_on_linux_a_key_needs_no_writable_folder(monkeypatch, tmp_path):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "absent"))
    certificate, key = signed("me")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    load_key_pair(context, chain=pem(certificate), key=key_pem(key))
    with pytest.raises(ssl.SSLError, match="KEY_VALUES_MISMATCH"):
        load_key_pair(context, chain=pem(certificate), key=key_pem(signed("other")[1]))


def test_a_key_reaches_the_disk_only_encrypted(without_memfd):
    written = []

    class Context(ssl.SSLContext):
        def load_cert_chain(self, path, password):
            written.append(Path(path).read_bytes())
            super().load_cert_chain(path, password=password)

    certificate, key = signed("me")
    both = pem(certificate) + key_pem(key)
    load_key_pair(Context(ssl.PROTOCOL_TLS_CLIENT), chain=both, key=both)
    assert written[0].count(b"PRIVATE KEY") == written[0].count(b"ENCRYPTED PRIVATE KEY") == 2


def test_an_unusable_key_is_refused_without_memfd(without_memfd):
    certificate, key = signed("me")
    for bad in (b"junk", key_pem(key, b"password"), key_pem(signed("other")[1])):
        with pytest.raises(ssl.SSLError):
            load_key_pair(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), chain=pem(certificate), key=bad)


def test_a_misspelt_context_gets_a_suggestion(tmp_path):
    with pytest.raises(ConfigError, match="the most similar is 'c'"):
        load_access(kubeconfig(tmp_path, "http://127.0.0.1", {}), environ={}, context="cc")
