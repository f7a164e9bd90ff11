"""The way to the server and what is shown there, each against a server or proxy that sees it."""

import asyncio
import base64
import json
import ssl

import httpx2
import pytest
from tests.fakes.api_server import FakeApi
from tests.fakes.proxy import FakeProxy
from tests.support.tls import key_pem, pem, serving, signed

from ferrolb.platform.kube import (
    SERVICES,
    Access,
    ApiClient,
    ConfigError,
    UnreachableError,
    WatchOptions,
    load_access,
)
from ferrolb.platform.kube.api.connections import connect_http2, new_transport
from ferrolb.platform.kube.login.client_tls import REREAD_S
from ferrolb.platform.kube.login.credentials import TokenFileAuth

pytestmark = pytest.mark.anyio

PATH = SERVICES.path("ns", "a")
HIDDEN = "s3cr3t"
FAR = "api.example.com"
"""A name that only the proxy knows."""


@pytest.fixture(scope="module")
def authority():
    return signed("kubernetes-ca", is_authority=True)


@pytest.fixture
async def secure(authority, tmp_path):
    """An API server that speaks TLS, under the name of a cluster far away."""
    context = serving(signed(FAR, authority=authority), tmp_path, clients_of=authority)
    async with FakeApi(tls=context) as api:
        yield api


@pytest.fixture
def write(authority, tmp_path):
    def write(server, user=None, **cluster):
        trusted = base64.b64encode(pem(authority[0])).decode()
        fields = {"server": server, "certificate-authority-data": trusted, **cluster}
        content = {
            "current-context": "c",
            "clusters": [{"name": "k", "cluster": fields}],
            "users": [{"name": "u", "user": user or {}}],
            "contexts": [{"name": "c", "context": {"cluster": "k", "user": "u"}}],
        }
        path = tmp_path / "config"
        path.write_text(json.dumps(content))
        return path

    return write


def client_for(path, **environ):
    return ApiClient(load_access(path, environ=environ))


class Clock:
    now = 1000.0

    def __call__(self):
        return self.now


async def test_server_with_an_ipv6_address_and_an_old_certificate(authority, tmp_path, write):
    context = serving(signed("::1", authority=authority), tmp_path)
    async with FakeApi("::1", context) as api, client_for(write(api.url)) as client:
        await client.get(PATH)
        await client.create(PATH, {})
    assert api.url.startswith("https://[::1]:")
    assert len(api.requests) == 2


async def test_tls_server_name_is_the_one_on_the_certificate(secure, write):
    async with client_for(write(secure.url)) as client:
        with pytest.raises(UnreachableError, match="certificate verify failed"):
            await client.get(PATH)
    async with client_for(write(secure.url, **{"tls-server-name": FAR})) as client:
        await client.get(PATH)
        await client.create(PATH, {})
    assert len(secure.requests) == 2


@pytest.mark.parametrize("scheme", ["http", "https", "socks5"])
async def test_proxy_url_carries_requests_and_watches(authority, secure, write, tmp_path, scheme):
    # as for client-go, the cluster's authority vouches for the proxy as well
    tls = serving(signed("127.0.0.1", authority=authority), tmp_path) if scheme == "https" else None
    async with FakeProxy(secure.port, tls) as proxy:
        path = write(f"https://{FAR}:6443", **{"proxy-url": f"{scheme}://127.0.0.1:{proxy.port}"})
        async with client_for(path, HTTPS_PROXY="http://127.0.0.1:1") as client:
            await client.get(PATH)
            options = WatchOptions(resource_version="100", timeout_s=9, silence_s=2.0)
            async with client.stream_watch(PATH, options) as lines:
                secure.send(b"{}\n")
                assert await anext(lines) == b"{}"
    assert set(proxy.targets) == {f"{FAR}:6443"}


async def test_proxy_of_the_environment_unless_no_proxy_names_the_server(secure, write):
    async with FakeProxy(secure.port) as proxy:
        path = write(f"https://{FAR}:6443")
        environ = {"HTTPS_PROXY": f"127.0.0.1:{proxy.port}"}
        async with client_for(path, **environ) as client:
            await client.get(PATH)
        assert set(proxy.targets) == {f"{FAR}:6443"}
        assert load_access(path, environ={**environ, "NO_PROXY": "example.com"}).proxy == ""


async def test_server_with_an_ipv6_address_behind_a_proxy(authority, tmp_path, write):
    context = serving(signed("fd00::1", authority=authority), tmp_path)
    async with FakeApi(tls=context) as api, FakeProxy(api.port) as proxy:
        path = write("https://[fd00::1]:6443", **{"proxy-url": f"http://127.0.0.1:{proxy.port}"})
        async with client_for(path) as client:
            await client.get(PATH)
    assert set(proxy.targets) == {"[fd00::1]:6443"}


async def test_proxy_with_a_password_that_nobody_sees(api, write):
    async with FakeProxy(api.port) as proxy:
        address = f"http://us%40er:{HIDDEN}@127.0.0.1:{proxy.port}"
        access = load_access(write(f"http://{FAR}", **{"proxy-url": address}), environ={})
        async with ApiClient(access) as client:
            await client.get(PATH)
    async with ApiClient(access) as client:
        with pytest.raises(UnreachableError, match=r"by proxy 127\.0\.0\.1") as caught:
            await client.get(PATH)
    assert proxy.targets == [f"http://{FAR}{PATH}"]
    assert base64.b64decode(proxy.authorizations[0].split()[1]).decode() == f"us@er:{HIDDEN}"
    assert HIDDEN not in f"{access!r} {caught.value!r}"


async def test_user_acts_as_another(api, write):
    user = {
        "token": HIDDEN,
        "as": "jané",
        "as-uid": "7",
        "as-groups": ["a", "b"],
        "as-user-extra": {"acme.com/project": ["x", "y"]},
    }
    async with client_for(write(api.url, user)) as client:
        await client.get(PATH)
        await client.create(PATH, {})
    for request in api.requests:
        told = {name: value for name, value in request.headers.items() if "impersonate" in name}
        assert told == {
            "impersonate-user": "jané",
            "impersonate-uid": "7",
            "impersonate-group": "a, b",
            "impersonate-extra-acme.com%2fproject": "x, y",
        }


async def test_token_file_is_read_again_every_minute(api, tmp_path):
    """The old token is still good: the server refuses none."""
    file, clock = tmp_path / "token", Clock()
    file.write_text("one\n")
    async with ApiClient(Access(server=api.url, auth=TokenFileAuth(file, clock=clock))) as client:
        await client.get(PATH)
        file.write_text("two\n")
        clock.now += REREAD_S - 1
        await client.get(PATH)
        clock.now += 1
        await client.get(PATH)
        file.unlink()
        clock.now += REREAD_S
        await client.get(PATH)
    sent = [request.headers["authorization"].removeprefix("Bearer ") for request in api.requests]
    assert sent == ["one", "one", "two", "two"]


async def test_client_certificate_that_was_renewed_is_shown(authority, secure, write, tmp_path):
    def issue(name):
        certificate, key = signed(name, authority=authority)
        (tmp_path / "tls.crt").write_bytes(pem(certificate))
        (tmp_path / "tls.key").write_bytes(key_pem(key))

    issue("one")
    user = {"client-certificate": "tls.crt", "client-key": "tls.key"}
    access = load_access(write(secure.url, user, **{"tls-server-name": FAR}), environ={})
    clock = Clock()
    access.tls_source._clock = clock
    async with ApiClient(access) as client:
        await client.get(PATH)
        issue("two")
        clock.now = access.tls_source._due
        await client.get(PATH)
        (tmp_path / "tls.key").write_bytes(b"half")
        clock.now += REREAD_S
        await client.get(PATH)
    shown = [dict(part[0] for part in one.certificate["subject"]) for one in secure.requests]
    assert [name["commonName"] for name in shown] == ["one", "two", "two"]


async def test_a_replaced_authority_is_trusted(authority, secure, write, tmp_path):
    file = tmp_path / "replaced.crt"
    file.write_bytes(pem(signed("former", is_authority=True)[0]))
    cluster = {"certificate-authority": file.name, "certificate-authority-data": None}
    path = write(secure.url, {"token": "any"}, **cluster, **{"tls-server-name": FAR})
    access = load_access(path, environ={})
    access.tls_source._clock = clock = Clock()
    async with ApiClient(access) as client:
        with pytest.raises(UnreachableError, match="certificate"):
            await client.get(PATH)
        for content in (pem(authority[0]), b"half"):
            file.write_bytes(content)
            clock.now = access.tls_source._due
            await client.get(PATH)


async def test_user_and_cluster_of_two_files(authority, secure, write, tmp_path):
    """Each names files beside itself."""
    for name in ("cluster", "user"):
        (tmp_path / name).mkdir()
    (tmp_path / "cluster" / "ca.crt").write_bytes("Ürün\n".encode() + pem(authority[0]))
    (tmp_path / "user" / "token").write_text(HIDDEN)
    fields = {"server": secure.url, "tls-server-name": FAR, "certificate-authority": "ca.crt"}
    cluster = {"clusters": [{"name": "k", "cluster": fields}]}
    user = {
        "current-context": "c",
        "users": [{"name": "u", "user": {"tokenFile": "token"}}],
        "contexts": [{"name": "c", "context": {"cluster": "k", "user": "u"}}],
    }
    (tmp_path / "cluster" / "config").write_text(json.dumps(cluster))
    (tmp_path / "user" / "config").write_text(json.dumps(user))
    (tmp_path / "empty").touch()
    files = ":".join(str(tmp_path / name) for name in ("none", "empty", "cluster/config"))
    async with client_for(None, KUBECONFIG=f"{files}::{tmp_path}/user/config") as client:
        await client.get(PATH)
    assert secure.requests[0].headers["authorization"] == f"Bearer {HIDDEN}"


@pytest.mark.parametrize(
    ("user", "cluster", "message"),
    [
        ({"as-groups": ["a"]}, {}, "user 'u': as-uid, as-groups"),
        ({}, {"proxy-url": f"ftp://u:{HIDDEN}@p"}, "proxy-url is none of http, https, socks5"),
        ({}, {"proxy-url": f"http://u:{HIDDEN}@p:x"}, "proxy-url is no URL"),
        (
            {"client-certificate-data": "", "client-key": "x", "client-certificate": "y"},
            {},
            "y: No",
        ),
    ],
)
async def test_what_cannot_be_honoured_is_refused_by_name(write, user, cluster, message):
    with pytest.raises(ConfigError, match=message) as caught:
        load_access(write("https://127.0.0.1:1", user, **cluster), environ={})
    assert HIDDEN not in str(caught.value)


async def test_key_with_a_password_is_refused_without_asking_for_it(authority, write):
    certificate, key = signed("one", authority=authority)
    user = {
        "client-certificate-data": base64.b64encode(pem(certificate)).decode(),
        "client-key-data": base64.b64encode(key_pem(key, b"secret")).decode(),
    }
    with pytest.raises(ConfigError, match="unencrypted key"):
        load_access(write("https://127.0.0.1:1", user), environ={})


def over_http2(access):
    return connect_http2(access, longest_s=60.0)


def over_http1(access):
    return new_transport(access, idle_s=60.0).handle_async_request(
        httpx2.Request("GET", access.server)
    )


@pytest.mark.parametrize("connect", [over_http2, over_http1])
async def test_connection_given_up_during_the_tls_handshake_is_closed(connect):
    has_begun, is_closed = asyncio.Event(), asyncio.Event()

    async def never_answer(reader, writer):
        while await reader.read(65_536):
            has_begun.set()
        is_closed.set()
        writer.close()

    async with await asyncio.start_server(never_answer, "127.0.0.1", 0) as server:
        port = server.sockets[0].getsockname()[1]
        access = Access(server=f"https://127.0.0.1:{port}", tls=ssl.create_default_context())
        connecting = asyncio.create_task(connect(access))
        await has_begun.wait()
        connecting.cancel()
        async with asyncio.timeout(60.0):
            await is_closed.wait()


async def test_client_that_is_closed_while_it_asks_leaves_no_connection(api):
    for turns in range(30):
        client = ApiClient(Access(server=api.url))
        asking = asyncio.create_task(client.get(PATH))
        for _ in range(turns):
            await asyncio.sleep(0)
        await client.aclose()
        await asyncio.gather(asking, return_exceptions=True)
    await api.until(lambda: not api.connections)


async def test_client_that_is_cancelled_while_it_closes_leaves_no_connection(api):
    for turns in range(1, 8):
        client = ApiClient(Access(server=api.url))
        await asyncio.gather(*(client.get(PATH) for _ in range(3)), return_exceptions=True)
        closing = asyncio.create_task(client.aclose())
        for _ in range(turns):
            await asyncio.sleep(0)
        closing.cancel()
        await asyncio.wait([closing])
        await api.until(lambda: not api.connections)
