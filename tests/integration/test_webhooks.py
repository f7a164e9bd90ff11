"""The controller's webhooks as an API server meets them: certificate, trust, answers, faults."""

import base64
import json
import socket
import ssl
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from tests.support.cluster import (
    Cluster,
    Process,
    free_port,
    pool,
    running_cluster,
    service,
    start,
    wait_until,
)
from tests.support.webhook_caller import HOST, NAMESPACE, ask, configuration, review

from ferrolb.controller.webhook.identity import renewed, secret_data

POOLS = "/validate-metallb-io-v1beta1-ipaddresspool"
WHERE = ("validatingwebhookconfiguration", "metallb-webhook-configuration")
SECRET = ("secret", "metallb-webhook-cert", "-n", NAMESPACE)
LONGEST_S = 5.0
"""For no longer may a valid object be refused, whatever has gone wrong."""


@dataclass
class Served:
    """A controller with webhooks, and what the API server knows of them."""

    cluster: Cluster
    port: int
    process: Process

    def bundle(self) -> str:
        (webhook,) = self.cluster.get(*WHERE)["webhooks"]
        return str(webhook["clientConfig"].get("caBundle", ""))

    def is_accepted(self) -> bool:
        """Return whether the API server would get an answer, and a good one."""
        new = review(pool("new", "198.51.100.0/24"))
        try:
            status, body = ask(self.port, POOLS, new, bundle=self.bundle())
        except OSError, ssl.SSLError, ValueError:
            return False
        return status == 200 and bool(body["response"]["allowed"])

    def wait_accepted(self) -> None:
        wait_until("a valid pool is accepted", self.is_accepted, deadline_s=LONGEST_S)


@pytest.fixture
def cluster(tmp_path) -> Iterator[Cluster]:
    with running_cluster(tmp_path) as up:
        up.apply(configuration(POOLS))
        yield up


def serve(cluster: Cluster, *arguments: str) -> Served:
    port = free_port()
    process = cluster.start_controller(f"--webhook-port={port}", *arguments)
    served = Served(cluster, port, process)
    served.wait_accepted()
    return served


def secret(content: dict[str, str]) -> dict[str, Any]:
    metadata = {"name": SECRET[1], "namespace": NAMESPACE}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": content}


def test_a_pool_is_refused_and_accepted(cluster):
    cluster.apply(pool("old", "192.0.2.0/24"))
    served = serve(cluster)
    status, body = ask(
        served.port, POOLS, review(pool("new", "192.0.2.7/32")), bundle=served.bundle()
    )
    assert (status, body["response"]["allowed"]) == (200, False)
    assert "overlaps with already defined CIDR" in body["response"]["status"]["message"]


def test_only_the_authority_is_written_and_under_a_name_of_its_own(cluster):
    before = cluster.get(*WHERE)["webhooks"]
    served = serve(cluster)
    found = cluster.get(*WHERE, "--show-managed-fields")
    config = found["webhooks"][0]["clientConfig"]
    assert config.pop("caBundle") == served.bundle()
    assert found["webhooks"] == before
    [ours] = [
        one
        for one in found["metadata"]["managedFields"]
        if one["manager"] == "ferrolb-webhook-certificate"
    ]
    assert json.dumps(ours["fieldsV1"]).count("{}") == 1
    assert "f:caBundle" in json.dumps(ours["fieldsV1"])


def test_after_each_fault_a_valid_object_is_accepted_again(cluster):
    served = serve(cluster)
    first = served.bundle()
    cluster.kubectl("delete", *SECRET)
    served.wait_accepted()
    wait_until("the Secret is there again", lambda: "Error" not in cluster.kubectl("get", *SECRET))
    assert served.bundle() == first

    cluster.apply(secret(dict.fromkeys(("ca.crt", "ca.key", "tls.crt", "tls.key"), "eA==")))
    served.wait_accepted()

    wrong = base64.b64encode(b"nobody").decode()
    path = "/webhooks/0/clientConfig/caBundle"
    change = json.dumps([{"op": "replace", "path": path, "value": wrong}])
    cluster.kubectl("patch", *WHERE, "--type=json", "-p", change)
    served.wait_accepted()


@pytest.mark.parametrize("years", [-3, 3])
def test_a_certificate_of_another_time_is_replaced(cluster, years):
    """It has expired, or was made while the clock was wrong."""
    then = datetime.now(UTC) + timedelta(days=365 * years)
    made = renewed(None, [HOST], now=then)
    cluster.apply(secret(secret_data(made)))
    served = serve(cluster)
    assert cluster.get(*SECRET)["data"]["tls.crt"] != secret_data(made)["tls.crt"]
    assert served.process.text().count("webhook certificate stored") == 1


def test_a_new_start_shows_the_certificate_that_is_there(cluster):
    served = serve(cluster)
    first = served.bundle()
    served.process.stop()
    again = serve(cluster)
    assert again.bundle() == first
    assert "webhook certificate stored" not in again.process.text()


def test_somebody_else_may_renew_the_certificate(cluster, tmp_path):
    identity = renewed(None, [HOST], now=datetime.now(UTC))
    folder = tmp_path / "certs"
    folder.mkdir()
    (folder / "tls.crt").write_bytes(identity.certificate)
    (folder / "tls.key").write_bytes(identity.key)
    port = free_port()
    flags = ("--disable-cert-rotation", f"--cert-dir={folder}", f"--webhook-port={port}")
    process = cluster.start_controller(*flags)
    wait_until("webhooks", lambda: "webhooks served" in process.text())
    trusted = base64.b64encode(identity.authorities).decode()
    _, body = ask(port, POOLS, review(pool("p", "192.0.2.0/24")), bundle=trusted)
    assert body["response"]["allowed"]
    assert "caBundle" not in json.dumps(cluster.get(*WHERE))


def test_addresses_are_given_where_webhooks_cannot_be_served(cluster):
    with socket.create_server(("", 0), family=socket.AF_INET6, dualstack_ipv6=True) as taken:
        port = taken.getsockname()[1]
        process = cluster.start_controller(f"--webhook-port={port}")
        cluster.apply(pool("p", "192.0.2.0/24"), service("web"))
        cluster.wait_address("web", "192.0.2.0")
        wait_until("it is said", lambda: "webhooks cannot be served" in process.text())
    wait_until("webhooks", lambda: "webhooks served" in process.text(), deadline_s=LONGEST_S)


def test_a_controller_for_webhooks_only_serves_them(cluster):
    port = free_port()
    process = start(
        "controller",
        "--webhook-mode=onlywebhook",
        f"--webhook-port={port}",
        "--port=0",
        "--health-probe-port=0",
        f"--kubeconfig={cluster.kubeconfig}",
        log=cluster.folder / "webhooks.log",
    )
    cluster.controllers.append(process)
    wait_until("webhooks", lambda: "webhooks served" in process.text())
    Served(cluster, port, process).wait_accepted()


@pytest.mark.parametrize(
    ("body", "status", "text"),
    [
        (b'"\xff"', 200, "the body is not JSON"),
        (b"{", 200, "the body is not JSON"),
        (b"[" * 100_000, 200, "the body is not JSON"),
        ({}, 200, "the body is no AdmissionReview"),
        ({"request": {"uid": 7}}, 200, "request.uid: must be a string"),
        ({"request": {"uid": "u"}}, 200, "request.operation: must be a string"),
    ],
)
def test_what_is_no_review_is_answered(shared, body, status, text):
    found, answer = ask(shared.port, POOLS, body, bundle=shared.bundle())
    assert found == status
    assert answer["response"]["allowed"] is False
    assert answer["response"]["status"]["code"] == 400
    assert text in answer["response"]["status"]["message"]


def test_paths_and_sizes_that_are_not_ours_are_refused(shared):
    trusted = shared.bundle()
    assert ask(shared.port, "/validate-something", {}, bundle=trusted)[0] == 404
    assert ask(shared.port, POOLS, b" " * (16 * 1024 * 1024 + 1), bundle=trusted)[0] == 413


@pytest.fixture(scope="module")
def shared(tmp_path_factory) -> Iterator[Served]:
    with running_cluster(tmp_path_factory.mktemp("shared")) as up:
        up.apply(configuration(POOLS))
        yield serve(up)


def calling(*targets: dict[str, Any]) -> dict[str, Any]:
    """Return the registration with one webhook for each `clientConfig`."""
    found = configuration(*(f"/validate-{index}" for index in range(len(targets))))
    for webhook, target in zip(found["webhooks"], targets, strict=True):
        webhook["clientConfig"] = target
    return found


def at_service(name: str, namespace: str = NAMESPACE) -> dict[str, Any]:
    return {"service": {"name": name, "namespace": namespace}}


def test_only_webhooks_that_lead_to_the_controller_get_its_authority(cluster):
    port = free_port()
    own = [
        at_service("metallb-webhook-service"),
        at_service("webhook-service"),
        {"url": f"https://{HOST}.cluster.local/validate"},
        {"url": f"https://127.0.0.1:{port}/validate"},
    ]
    others = [
        at_service("metallb-webhook-service", "outer"),
        at_service("other-webhook-service"),
        {"url": f"https://metallb-webhook-service.outer.svc:{port}/validate"},
        {"url": "https://webhooks.example/validate"},
    ]
    cluster.kubectl("delete", *WHERE)
    cluster.apply(calling(*own, *others))
    cluster.start_controller(f"--webhook-port={port}")

    def written() -> list[bool]:
        return ["caBundle" in one["clientConfig"] for one in cluster.get(*WHERE)["webhooks"]]

    wait_until("an authority is written", lambda: any(written()))
    assert written() == [True] * len(own) + [False] * len(others)


def test_a_second_installation_leaves_the_webhooks_to_the_first(cluster):
    first = serve(cluster)
    before = cluster.get(*WHERE)
    cluster.kubectl("create", "namespace", "outer")
    flags = ("--namespace=outer", "--lb-class=example.org/outer", f"--webhook-port={free_port()}")
    second = cluster.start_controller(*flags)
    wait_until("it has seen them", lambda: "of another installation" in second.text())
    metadata = {"name": "outer", "namespace": "outer"}
    cluster.apply(pool("outer", "192.0.2.0/24") | {"metadata": metadata})
    cluster.apply(service("web", loadBalancerClass="example.org/outer"))
    cluster.wait_address("web")
    assert cluster.get(*WHERE) == before
    assert first.is_accepted()
    assert SECRET[1] not in cluster.kubectl("get", "secrets", "-n=outer")


def test_a_pool_that_divides_the_addresses_of_a_service_is_warned_of(cluster: Cluster) -> None:
    served = serve(cluster)
    cluster.apply(pool("lan", "192.0.2.0/29"))
    cluster.apply(service("three", annotations={"ferrolb.io/address-count": "3"}))

    def warnings(addresses: str) -> str:
        change = review(pool("lan", addresses), old=pool("lan", "192.0.2.0/29"))
        response = ask(served.port, POOLS, change, bundle=served.bundle())[1]["response"]
        assert response["allowed"]
        return "".join(response.get("warnings", ()))

    wait_until("the split is warned of", lambda: "default/three" in warnings("192.0.2.0/31"))
    assert not warnings("192.0.2.0/30")
