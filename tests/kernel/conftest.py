"""These tests run inside a guest with Debian's kernel: `make test-kernel`."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import closing

import pytest
from tests.kernel.api import ADDRESS, KUBECONFIG, PORT
from tests.kernel.hosts import become_ferrolb, fork, ip, wait_for
from tests.kernel.network import Network


@pytest.fixture(scope="session")
def api_server() -> Iterator[None]:
    if not os.environ.get("FERROLB_GUEST"):
        pytest.skip("runs only in the guest of `make test-kernel`")
    subprocess.run(["ip", "netns", "add", "api"], check=True)
    ip("api", "link set lo up", f"address add {ADDRESS} dev lo")
    flags = (f"--listen={ADDRESS}:{PORT}", f"--write-kubeconfig={KUBECONFIG}")
    server = fork("api", "api", become_ferrolb, "devserver", *flags)
    wait_for("the API server answers", KUBECONFIG.exists, wanted=True)
    yield
    server.kill()


@pytest.fixture
def network(api_server: None, request: pytest.FixtureRequest) -> Iterator[Network]:
    with closing(Network(request.node.name)) as made:
        yield made
