"""Whatever a kubeconfig holds, it works or is refused with a message that has no secret."""

import asyncio
import random
from pathlib import Path

import pytest
import yaml
from tests.integration.scripted_server import BODY, damaged, server  # noqa: F401
from tests.support.repetitions import amount
from tests.unit.cli.yaml_bombs import MERGES

from ferrolb.platform import kube

pytestmark = [pytest.mark.anyio, pytest.mark.parametrize("server", ["http/1.1"], indirect=True)]

HIDDEN = "zebra"
VALUES = (
    None,
    True,
    7,
    [],
    [None],
    ["\n"],
    {},
    {"a": [""]},
    "",
    " ",
    ".",
    "a\0",
    "\xe4",
    "x" * 300,
)
SECRETS = (f"{HIDDEN}\n", f"{HIDDEN} ", f"{HIDDEN}\n1", f"\ufeff{HIDDEN}")
URLS = (
    "127.0.0.1:66443",
    "127.0.0.1:-1",
    "127.0.0.1:x",
    "[::1",
    "a]",
    "a..b",
    "x" * 70,
    "",
)
FIELDS = {
    "cluster": "server tls-server-name insecure-skip-tls-verify certificate-authority "
    "certificate-authority-data proxy-url extensions",
    "user": "client-certificate client-certificate-data client-key client-key-data token tokenFile "
    "username password exec auth-provider as as-uid as-groups as-user-extra",
    "context": "cluster user namespace",
}


class Kubeconfig:
    def __init__(self, path: Path, server):  # noqa: F811
        self.path, self.url = path, server.access.server
        server.response = None
        path.with_name("ca.pem").write_bytes(server.certificate)

    def written(self, part="user", **changes):
        parts = {
            "cluster": {"server": self.url, "certificate-authority": "ca.pem"},
            "user": {"token": HIDDEN, "as": "a"},
            "context": {"cluster": "a", "user": "a"},
        }
        parts[part] = parts[part] | changes
        lists = {f"{name}s": [{"name": "a", name: fields}] for name, fields in parts.items()}
        return yaml.dump({"current-context": "a"} | lists, Dumper=yaml.CSafeDumper).encode()

    async def use(self, data):
        """Return the response or the error. No request goes to any other server than ours."""
        self.path.write_bytes(data)
        try:
            access = kube.load_access(self.path, environ={})
            async with kube.ApiClient(access) as client:
                if access.server != self.url or access.proxy:
                    return None
                return await client.get(kube.SERVICES.path(client.namespace or None))
        except (kube.ConfigError, kube.ApiError) as error:
            found = error
        assert HIDDEN not in str(found)
        return found


@pytest.fixture
async def kubeconfig(tmp_path, server):  # noqa: F811
    made = Kubeconfig(tmp_path / "config", server)
    assert await made.use(made.written()) == BODY
    yield made
    await asyncio.gather(*server.connections)


@pytest.mark.parametrize("part", FIELDS)
async def test_any_value_in_any_field(kubeconfig, part):
    found = {
        type(await kubeconfig.use(kubeconfig.written(part, **{field: value})))
        for field in FIELDS[part].split()
        for value in VALUES
    }
    assert {bytes, kube.ConfigError} <= found


async def test_a_file_that_is_cut_anywhere_or_damaged(kubeconfig):
    whole, draw = kubeconfig.written(), random.Random(1)
    files = [whole[:size] for size in range(len(whole))]
    files += [damaged(whole, draw) for _ in range(amount(200, long=10_000))]
    assert {bytes, kube.ConfigError} <= {type(await kubeconfig.use(data)) for data in files}


@pytest.mark.parametrize("field", ["server", "proxy-url"])
async def test_an_impossible_address_is_refused_at_once(kubeconfig, field):
    for rest in URLS:
        found = await kubeconfig.use(
            kubeconfig.written("cluster", **{field: f"https://me:{HIDDEN}@{rest}"})
        )
        assert isinstance(found, kube.ConfigError), rest
        assert f": {field} " in str(found)


async def test_a_token_that_fits_no_header_is_named_and_not_shown(kubeconfig):
    for token in SECRETS:
        found = await kubeconfig.use(kubeconfig.written(token=token))
        assert found == BODY if token.strip() == HIDDEN else "the token has" in str(found)


async def test_nested_merge_keys_are_refused(kubeconfig):
    assert "limit of 32 MiB" in str(await kubeconfig.use(kubeconfig.written() + MERGES.encode()))
