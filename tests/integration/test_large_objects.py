"""No Service is so large that the controller neglects the others."""

import json
import time
import urllib.request

import pytest
from tests.support.api_server import Kind, wanted_kind
from tests.support.checking import ask
from tests.support.cluster import free_port, pool, running_cluster, service
from tests.support.large_services import large_services


@pytest.mark.alone
@pytest.mark.long  # tests/unit has the decisions on these objects
@pytest.mark.skipif(wanted_kind() is Kind.DEV, reason="such objects stall the dev server itself")
def test_a_new_service_gets_its_address_within_two_seconds(tmp_path):
    port, delays = free_port(), {}
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with running_cluster(tmp_path) as cluster:
        cluster.apply(pool("lan", "10.200.0.0/14"))
        controller = cluster.start_controller(f"--health-probe-port={port}")
        for large in large_services():
            name = f"after-{large['metadata']['name']}"
            body = json.dumps(large, separators=(",", ":"))
            cluster.kubectl(
                "create", "--raw=/api/v1/namespaces/default/services", "-f-", stdin=body
            )
            cluster.bulk([service(name)])
            began = time.monotonic()
            direct.open(f"http://127.0.0.1:{port}/healthz", timeout=5).close()
            cluster.wait_address(name)
            delays[name] = round(time.monotonic() - began, 2)
        print(delays)  # noqa: T201
        assert "Services" in ask("status", "-owide", f"--kubeconfig={cluster.kubeconfig}").text
        assert max(map(len, controller.text().splitlines())) < 8192
    assert max(delays.values()) < 2
