"""Credential plugins: real programs, and a server that sees what comes of them."""

import asyncio
import base64
import json
from contextlib import nullcontext
from datetime import UTC, datetime, timedelta

import pytest
from tests.fakes.api_server import FakeApi
from tests.support.tls import key_pem, pem, serving, signed

from ferrolb.platform.kube import (
    SERVICES,
    Access,
    ApiClient,
    ClientSettings,
    ConfigError,
    UnauthorizedError,
    UnreachableError,
    load_access,
)
from ferrolb.platform.kube.login.credentials import PluginAuth
from ferrolb.platform.kube.login.exec_plugin import Credentials

pytestmark = pytest.mark.anyio

PATH = SERVICES.path("ns", "a")
UNVERIFIED = {"insecure-skip-tls-verify": True}
ALLOWLIST = "credentialPluginPolicy: Allowlist\ncredentialPluginAllowlist: "
WATCHES = 9
"""Resources that a controller lists at its start, all at once."""


@pytest.fixture
def api(tls_api):
    return tls_api


class Plugin:
    """A program that prints `answer`, and notes each run and its input."""

    def __init__(self, folder, version):
        self.program = folder / "plugin"
        self.version = version
        self.program.write_text(
            "#!/bin/sh\n"
            'echo "$1 $GREETING" >> "$0.runs"\n'
            'printf %s "$KUBERNETES_EXEC_INFO" > "$0.info"\n'
            'cat "$0.answer"\n'
        )
        self.program.chmod(0o755)

    def answer(self, token="", **status):
        content = {
            "kind": "ExecCredential",
            "apiVersion": self.version,
            "status": {"token": token, **status},
        }
        self.program.with_suffix(".answer").write_text(json.dumps(content))

    @property
    def runs(self):
        return self.program.with_suffix(".runs").read_text().splitlines()

    @property
    def info(self):
        return json.loads(self.program.with_suffix(".info").read_text())


@pytest.fixture(params=["v1", "v1beta1"])
def plugin(request, tmp_path):
    one = Plugin(tmp_path, f"client.authentication.k8s.io/{request.param}")
    one.answer("one")
    return one


def configured(plugin, server, cluster=None, **more):
    """Write a kubeconfig beside the plugin, which it names as `./plugin`."""
    config = {"apiVersion": plugin.version, "command": "./plugin", "interactiveMode": "Never"}
    content = {
        "current-context": "c",
        "clusters": [{"name": "k", "cluster": {"server": server, **(cluster or UNVERIFIED)}}],
        "users": [{"name": "u", "user": {"exec": {**config, **more}}}],
        "contexts": [{"name": "c", "context": {"cluster": "k", "user": "u"}}],
    }
    path = plugin.program.with_name("config")
    path.write_text(json.dumps(content))
    return load_access(path, environ={"PATH": "/usr/bin:/bin", "HOME": str(path.parent)})


def tokens(api):
    return [request.headers["authorization"].removeprefix("Bearer ") for request in api.requests]


async def ask(client, times=WATCHES):
    async with asyncio.TaskGroup() as group:
        for _ in range(times):
            group.create_task(client.get(PATH))


async def test_plugin_runs_once_for_all_watches(api, plugin):
    variables = [{"name": "GREETING", "value": "hello"}]
    async with ApiClient(configured(plugin, api.url, args=["get"], env=variables)) as client:
        await ask(client)
        await client.create(PATH, {})
    assert plugin.runs == ["get hello"]
    assert set(tokens(api)) == {"one"}
    assert plugin.info == {
        "kind": "ExecCredential",
        "apiVersion": plugin.version,
        "spec": {"interactive": False},
    }


@pytest.mark.parametrize(
    ("policy", "is_allowed"),
    [
        ("", True),
        ("credentialPluginPolicy: AllowAll", True),
        ("credentialPluginPolicy: DenyAll", False),
        ("credentialPluginPolicy: Denyall", False),
        ("credentialPluginPolicy: [", False),
        (ALLOWLIST + "[{command: PLUGIN}]", True),
        (ALLOWLIST + "[{name: PLUGIN}]", True),
        (ALLOWLIST + "[{command: sh}, {command: plugin}, {}]", False),
    ],
)
def test_kuberc_decides_which_plugins_run(plugin, tmp_path, policy, is_allowed):
    (tmp_path / ".kube").mkdir()
    text = "kind: Preference\n" + policy.replace("PLUGIN", str(plugin.program))
    (tmp_path / ".kube/kuberc").write_text(text)
    with nullcontext() if is_allowed else pytest.raises(ConfigError, match="kuberc"):
        configured(plugin, "https://127.0.0.1:1")


async def test_plugin_is_told_of_the_cluster_if_it_asks(api, plugin):
    extension = {"name": "client.authentication.k8s.io/exec", "extension": {"audience": "x"}}
    cluster = UNVERIFIED | {"tls-server-name": "k", "extensions": [{"name": "other"}, extension]}
    async with ApiClient(configured(plugin, api.url, cluster, provideClusterInfo=True)) as client:
        await client.get(PATH)
    told = {"server": api.url, "tls-server-name": "k", "config": {"audience": "x"}}
    assert plugin.info["spec"]["cluster"] == told | UNVERIFIED


async def test_refused_token_has_the_plugin_run_again_once(api, plugin, monkeypatch):
    monkeypatch.setattr("ferrolb.platform.kube.login.credentials.PLUGIN_REST_S", 0.0)
    api.tokens = {"one"}
    async with ApiClient(configured(plugin, api.url)) as client:
        await client.get(PATH)
        plugin.answer("two")
        api.tokens = {"two"}
        await ask(client)
    assert len(plugin.runs) == 2


async def test_token_that_is_never_good_does_not_start_the_plugin_again_and_again(api, plugin):
    api.tokens = {"other"}
    async with ApiClient(configured(plugin, api.url)) as client:
        for _ in range(WATCHES):
            with pytest.raises(UnauthorizedError):
                await client.get(PATH)
    assert len(plugin.runs) == 1


async def test_clock_that_is_wrong_does_not_start_the_plugin_again_and_again(api, plugin):
    """Every answer has expired by it."""
    plugin.answer("one", expirationTimestamp="2020-01-01T00:00:00Z")
    async with ApiClient(configured(plugin, api.url)) as client:
        for _ in range(WATCHES):
            await client.get(PATH)
    assert (len(plugin.runs), len(api.requests)) == (1, WATCHES)


async def test_expired_token_is_not_sent(api, monkeypatch):
    monkeypatch.setattr("ferrolb.platform.kube.login.credentials.PLUGIN_REST_S", 0.0)
    now = datetime(2026, 1, 1, tzinfo=UTC)
    runs = 0

    async def run():
        nonlocal runs
        runs += 1
        return Credentials(token=str(runs), expires=now + timedelta(hours=1))

    auth = PluginAuth(run, None, now=lambda: now)
    async with ApiClient(Access(server=api.url, auth=auth)) as client:
        await client.get(PATH)
        now += timedelta(minutes=59)
        await client.get(PATH)
        now += timedelta(minutes=2)
        await client.get(PATH)
    assert tokens(api) == ["1", "1", "2"]


async def test_certificate_of_the_plugin_is_shown_and_replaced(plugin, tmp_path, monkeypatch):
    monkeypatch.setattr("ferrolb.platform.kube.login.credentials.PLUGIN_REST_S", 0.0)
    authority = signed("kubernetes-ca", is_authority=True)

    def issue(name):
        certificate, key = signed(name, authority=authority)
        plugin.answer(
            clientCertificateData=pem(certificate).decode(),
            clientKeyData=key_pem(key).decode(),
            expirationTimestamp="2020-01-01T00:00:00Z",
        )

    context = serving(signed("127.0.0.1", authority=authority), tmp_path, clients_of=authority)
    trusted = {"certificate-authority-data": base64.b64encode(pem(authority[0])).decode()}
    issue("one")
    async with (
        FakeApi(tls=context) as api,
        ApiClient(configured(plugin, api.url, trusted)) as client,
    ):
        await client.get(PATH)
        issue("two")
        await client.get(PATH)
    subjects = [dict(part[0] for part in one.certificate["subject"]) for one in api.requests]
    assert [subject["commonName"] for subject in subjects] == ["one", "two"]


@pytest.mark.parametrize(
    ("script", "message"),
    [
        ("exit 3", "ended with status 3"),
        ("echo s3cr3t", "answered no ExecCredential"),
        ("echo '{}'", "answered in '', not in"),
        ('echo \'{"apiVersion": "V"}\'', "answered neither a token nor a certificate"),
        ('echo \'{"apiVersion": "V", "status": {"clientKeyData": "x"}}\'', "only one of"),
        ("head -c 2000000 /dev/zero", "answered more than"),
    ],
)
async def test_plugin_that_fails_is_named_and_not_started_by_each_watch(
    api, plugin, script, message
):
    text = script.replace('"V"', f'"{plugin.version}"')
    plugin.program.write_text(f'#!/bin/sh\necho run >> "$0.runs"\n{text}\n')
    async with ApiClient(configured(plugin, api.url)) as client:
        for _ in range(WATCHES):
            with pytest.raises(UnreachableError, match=f"plugin .*{message}") as caught:
                await client.get(PATH)
            assert "s3cr3t" not in str(caught.value)
    assert (len(plugin.runs), api.requests) == (1, [])


async def test_slow_plugin_answers_a_later_request(api, plugin):
    """A request gives up waiting; the plugin goes on, and ends with the client at the latest."""
    gate = plugin.program.with_suffix(".gate")
    plugin.program.write_text(
        f'#!/bin/sh\necho $$ >> "$0.runs"\nwhile [ ! -e {gate} ]; do sleep 0.01; done\n'
        'cat "$0.answer"\n'
    )
    async with ApiClient(
        configured(plugin, api.url), ClientSettings(request_timeout_s=2.0)
    ) as client:
        with pytest.raises(UnreachableError, match="no answer"):
            await client.get(PATH)
        gate.touch()
        await client.get(PATH)
    assert len(plugin.runs) == 1


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        (
            {"command": "no-such-plugin", "installHint": "Get it at\nx.org."},
            "there. Get it at x.org",
        ),
        ({"command": ""}, r"exec\.command is missing"),
        ({"apiVersion": "client.authentication.k8s.io/v2"}, r"exec\.apiVersion"),
        ({"interactiveMode": "Always"}, r"exec\.interactiveMode"),
    ],
)
async def test_plugin_that_cannot_work_is_refused_at_the_start(plugin, fields, message):
    with pytest.raises(ConfigError, match=message):
        configured(plugin, "https://127.0.0.1:1", **fields)
