"""The API server that tests run against: the dev API server, or a real one, with nothing but the
environment to choose between them (`FERROLB_TEST_API=dev|real`).

What a test may ask is the same on both: HTTP with the administrator's token, real `kubectl`, a
namespace of its own, and accounts with exactly the roles that it names.
"""

import base64
import contextlib
import os
import ssl
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path
from typing import Any, Final

import httpx2
import yaml
from tests.fakes.devserver import Kubectl
from tests.support.starter import Program, starter

from ferrolb.sandbox import START_S

REQUEST_S: Final = 30.0
END_S: Final = 15.0


class Kind(StrEnum):
    """Which server."""

    DEV = "dev"
    REAL = "real"


def wanted_kind() -> Kind:
    """Return the server that this run is about."""
    return Kind(os.environ.get("FERROLB_TEST_API", Kind.DEV))


@dataclass
class ApiServer:
    """A running API server."""

    kind: Kind
    kubeconfig: Path
    folder: Path
    kubectl: Kubectl
    http: httpx2.Client
    """With the administrator's token; relative URLs."""
    popen: Program
    _names: Iterator[int] = field(default_factory=lambda: iter(range(10**6)))

    @property
    def url(self) -> str:
        return str(self.http.base_url)

    def new_name(self, prefix: str = "test") -> str:
        """Return a name that no other test uses."""
        return f"{prefix}-{next(self._names)}"

    def new_namespace(self) -> str:
        """Make a namespace that no other test uses."""
        name = self.new_name()
        body = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}
        assert self.http.post("/api/v1/namespaces", json=body).status_code == 201
        return name

    def client(self, token: str | None, **headers: str) -> httpx2.Client:
        """Return a client for another account; None: without any token."""
        return _client(self.kubeconfig, token, headers)


def argv(kind: Kind, *arguments: str) -> list[str]:
    """Return the arguments of `ferrolb` for a server: both are started, stopped, seen alike."""
    words = {Kind.DEV: ["devserver", "--rbac"], Kind.REAL: ["envtest"]}[kind]
    return [*words, *arguments]


@contextlib.contextmanager
def running_api_server(
    folder: Path, *arguments: str, kind: Kind | None = None
) -> Iterator[ApiServer]:
    """Start a server with its files in `folder`; end it behind."""
    chosen = kind or wanted_kind()
    kubeconfig = folder / "kubeconfig"
    home = folder / "home"
    home.mkdir()
    log = folder / "server.log"
    words = argv(chosen, "--write-kubeconfig", str(kubeconfig), *arguments)
    popen = starter().start(words, log=log, env=os.environ)
    try:
        _await(kubeconfig, popen, log)
        with _client(kubeconfig, _user(kubeconfig)["token"], {}) as http:
            yield ApiServer(
                kind=chosen,
                kubeconfig=kubeconfig,
                folder=folder,
                kubectl=Kubectl(kubeconfig, home),
                http=http,
                popen=popen,
            )
    finally:
        popen.terminate()
        try:
            popen.wait(END_S)
        except subprocess.TimeoutExpired:
            popen.kill()
            popen.wait()
            raise


def wait_served(kubeconfig: Path, *names: str) -> None:
    """Wait until the objects of these definitions, or of all, can be listed from the cache.

    A real server builds a definition's cache at its first use, after `Established`. If that use is
    the deletion, the finalizer fails; when its next try meets a conflict, nothing wakes it for
    five minutes (`crd_finalizer.go`).
    """
    with _client(kubeconfig, _user(kubeconfig)["token"], {}) as http:
        end = time.monotonic() + START_S
        while paths := _unserved_paths(http, names):
            assert time.monotonic() < end, f"not served: {paths}"
            time.sleep(0.05)


def _unserved_paths(http: httpx2.Client, names: tuple[str, ...]) -> list[str]:
    """List the definitions anew, since one that was being deleted is never served again."""
    definitions = http.get("/apis/apiextensions.k8s.io/v1/customresourcedefinitions").json()
    paths = [
        f"/apis/{one['spec']['group']}/{version['name']}/{one['spec']['names']['plural']}"
        for one in definitions["items"]
        for version in one["spec"]["versions"]
        if version["served"] and (not names or one["metadata"]["name"] in names)
    ]
    return [path for path in paths if http.get(f"{path}?resourceVersion=0").is_error]


def _await(kubeconfig: Path, popen: Program, log: Path) -> None:
    end = time.monotonic() + START_S
    while not kubeconfig.exists():
        assert popen.poll() is None, log.read_text()
        assert time.monotonic() < end, log.read_text()
        time.sleep(0.02)


def _user(kubeconfig: Path) -> dict[str, Any]:
    return dict(yaml.safe_load(kubeconfig.read_text())["users"][0]["user"])


def _client(kubeconfig: Path, token: str | None, headers: dict[str, str]) -> httpx2.Client:
    cluster = yaml.safe_load(kubeconfig.read_text())["clusters"][0]["cluster"]
    authority = base64.b64decode(cluster["certificate-authority-data"]).decode("ascii")
    own = {"Authorization": f"Bearer {token}"} if token is not None else {}
    return httpx2.Client(
        base_url=cluster["server"],
        headers={**own, **headers},
        verify=ssl.create_default_context(cadata=authority),
        timeout=REQUEST_S,
        trust_env=False,
    )
