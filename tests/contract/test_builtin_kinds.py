"""The other built-in kinds: what they fill in, and what they hold still."""

import base64
import json
from typing import Any

import pytest
from tests.contract.versions import by_version
from tests.contract.writing import warnings_of
from tests.support.api_server import ApiServer

MERGE = {"Content-Type": "application/merge-patch+json"}


class Objects:
    """The core objects of one namespace."""

    def __init__(self, api: ApiServer, namespace: str) -> None:
        self.http = api.http
        self.namespace = namespace

    def path(self, plural: str, group: str = "api/v1") -> str:
        return f"/{group}/namespaces/{self.namespace}/{plural}"

    def create(self, plural: str, name: str, /, **members: Any) -> Any:
        return self.http.post(self.path(plural), json={"metadata": {"name": name}, **members})

    def merge(self, path: str, body: Any) -> Any:
        return self.http.patch(path, content=json.dumps(body), headers=MERGE)

    def causes(self, answer: Any) -> list[tuple[str, str]]:
        assert answer.status_code == 422, answer.text
        return [(one["field"], one["message"]) for one in answer.json()["details"]["causes"]]


@pytest.fixture
def objects(api: ApiServer, namespace: str) -> Objects:
    return Objects(api, namespace)


def test_secret_type_defaults_to_opaque(objects: Objects) -> None:
    assert objects.create("secrets", "a").json()["type"] == "Opaque"


def test_secret_string_data_overrides_data(objects: Objects) -> None:
    data = {"a": base64.b64encode(b"1").decode(), "b": base64.b64encode(b"2").decode()}
    secret = objects.create("secrets", "a", data=data, stringData={"b": "3"}).json()
    assert secret["data"] == {"a": "MQ==", "b": "Mw=="}
    assert "stringData" not in secret


def test_secret_data_must_be_base64(objects: Objects) -> None:
    answer = objects.create("secrets", "a", data={"a": "%"})
    assert (answer.status_code, answer.json()["reason"]) == (400, "BadRequest")


def test_secret_type_is_immutable(objects: Objects) -> None:
    objects.create("secrets", "a")
    answer = objects.merge(objects.path("secrets/a"), {"type": "example.com/b"})
    text = 'Invalid value: "example.com/b": field is immutable'
    assert objects.causes(answer) == [("type", text)]


@pytest.mark.only_on("real", "Validation")
def test_secret_keys_are_validated(objects: Objects) -> None:
    ((field, message),) = objects.causes(objects.create("secrets", "a", data={"a b": ""}))
    assert field == "data[a b]"
    assert message.startswith('Invalid value: "a b": a valid config key must consist of')


@pytest.mark.parametrize("plural", ["secrets", "configmaps"])
def test_immutable_objects_refuse_new_data(objects: Objects, plural: str) -> None:
    objects.create(plural, "a", data={"a": "MQ=="}, immutable=True)
    answer = objects.merge(objects.path(f"{plural}/a"), {"data": {"a": "Mg=="}})
    text = "Forbidden: field is immutable when `immutable` is set"
    assert objects.causes(answer) == [("data", text)]


@pytest.mark.parametrize("plural", ["secrets", "configmaps"])
def test_immutable_cannot_be_switched_off(objects: Objects, plural: str) -> None:
    objects.create(plural, "a", immutable=True)
    answer = objects.merge(objects.path(f"{plural}/a"), {"immutable": None})
    text = "Forbidden: field is immutable when `immutable` is set"
    assert objects.causes(answer) == [("immutable", text)]


@pytest.mark.parametrize("plural", ["secrets", "configmaps"])
def test_immutable_objects_can_be_labelled(objects: Objects, plural: str) -> None:
    objects.create(plural, "a", immutable=True)
    patch = {"metadata": {"labels": {"a": "b"}}}
    assert objects.merge(objects.path(f"{plural}/a"), patch).status_code == 200


def test_config_map_key_cannot_be_in_data_and_binary_data(objects: Objects) -> None:
    answer = objects.create("configmaps", "a", data={"a": "1"}, binaryData={"a": "MQ=="})
    text = 'Invalid value: "a": duplicate of key present in binaryData'
    assert objects.causes(answer) == [("data[a]", text)]


def test_endpoints_return_a_deprecation_warning(objects: Objects) -> None:
    answer = objects.create("endpoints", "a")
    text = "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice"
    assert (answer.status_code, warnings_of(answer)) == (201, [text])


def _slice(**members: Any) -> dict[str, Any]:
    return {"metadata": {"name": "a"}, "addressType": "IPv4", "endpoints": [], **members}


def _slices(objects: Objects) -> str:
    return objects.path("endpointslices", "apis/discovery.k8s.io/v1")


def test_endpoint_slice_address_type_is_immutable(objects: Objects) -> None:
    made = objects.http.post(_slices(objects), json=_slice()).json()
    changed = {**made, "addressType": "IPv6"}
    answer = objects.http.put(f"{_slices(objects)}/a", json=changed)
    text = by_version(
        'Invalid value: "IPv6": field is immutable', "Invalid value: null: field is immutable"
    )
    assert objects.causes(answer) == [("addressType", text)]


def test_endpoint_slice_needs_an_address_type(objects: Objects) -> None:
    answer = objects.http.post(_slices(objects), json=_slice(addressType=""))
    assert ("addressType", "Required value") in objects.causes(answer)


def test_endpoint_slice_refuses_an_unknown_address_type(objects: Objects) -> None:
    answer = objects.http.post(_slices(objects), json=_slice(addressType="IP"))
    text = 'Unsupported value: "IP": supported values: "FQDN", "IPv4", "IPv6"'
    assert objects.causes(answer) == [("addressType", text)]


def test_endpoint_slice_endpoint_needs_an_address(objects: Objects) -> None:
    answer = objects.http.post(_slices(objects), json=_slice(endpoints=[{"addresses": []}]))
    text = by_version("Required value: must contain at least 1 address", "Required value")
    assert objects.causes(answer) == [("endpoints[0].addresses", text)]


@pytest.mark.only_on("real", "Validation")
def test_endpoint_slice_addresses_must_match_the_address_type(objects: Objects) -> None:
    endpoints = [{"addresses": ["fd00::1"]}]
    answer = objects.http.post(_slices(objects), json=_slice(endpoints=endpoints))
    text = 'Invalid value: "fd00::1": must be an IPv4 address'
    assert objects.causes(answer) == [("endpoints[0].addresses", text)]


def test_endpoint_slice_ports_are_defaulted(objects: Objects) -> None:
    made = objects.http.post(_slices(objects), json=_slice(ports=[{"port": 80}])).json()
    assert made["ports"] == [{"name": "", "port": 80, "protocol": "TCP"}]


def test_node_can_be_created_with_a_status(api: ApiServer) -> None:
    address = {"type": "InternalIP", "address": "192.0.2.1"}
    body = {"metadata": {"name": api.new_name("node")}, "status": {"addresses": [address]}}
    made = api.http.post("/api/v1/nodes", json=body).json()
    assert made["status"]["addresses"] == [address]


def test_node_status_is_written_by_its_subresource_only(api: ApiServer, objects: Objects) -> None:
    name = api.new_name("node")
    api.http.post("/api/v1/nodes", json={"metadata": {"name": name}})
    condition = {"type": "Ready", "status": "True"}
    path = f"/api/v1/nodes/{name}"
    found = objects.merge(f"{path}/status", {"status": {"conditions": [condition]}}).json()
    assert condition.items() <= found["status"]["conditions"][0].items()
    kept = objects.merge(path, {"spec": {"unschedulable": True}, "status": {"conditions": []}})
    assert kept.json()["spec"]["unschedulable"] is True
    assert len(kept.json()["status"]["conditions"]) == 1


def test_node_pod_cidrs_are_kept(api: ApiServer) -> None:
    spec = {"podCIDR": "10.1.0.0/24", "podCIDRs": ["10.1.0.0/24", "fd01::/64"]}
    body = {"metadata": {"name": api.new_name("node")}, "spec": spec}
    assert spec.items() <= api.http.post("/api/v1/nodes", json=body).json()["spec"].items()


def test_service_account_has_no_token_secrets(objects: Objects) -> None:
    made = objects.create("serviceaccounts", "a").json()
    assert "secrets" not in made


def _workload(**spec: Any) -> dict[str, Any]:
    labels = {"app": "a"}
    pod = {"containers": [{"name": "main", "image": "example/app"}]}
    template = {"metadata": {"labels": labels}, "spec": pod}
    selector = {"matchLabels": labels}
    return {"metadata": {"name": "a"}, "spec": {"selector": selector, "template": template, **spec}}


@pytest.mark.parametrize("plural", ["deployments", "replicasets"])
def test_workload_replicas_default_to_1(objects: Objects, plural: str) -> None:
    made = objects.http.post(objects.path(plural, "apis/apps/v1"), json=_workload()).json()
    assert (made["spec"]["replicas"], made["metadata"]["generation"]) == (1, 1)


@pytest.mark.parametrize("plural", ["deployments", "replicasets", "daemonsets"])
def test_workload_selector_is_immutable(objects: Objects, plural: str) -> None:
    path = objects.path(plural, "apis/apps/v1")
    made = objects.http.post(path, json=_workload()).json()
    made["spec"]["selector"] = {"matchLabels": {"app": "b"}}
    made["spec"]["template"]["metadata"]["labels"] = {"app": "b"}
    ((field, message),) = objects.causes(objects.http.put(f"{path}/a", json=made))
    assert field == "spec.selector"
    assert message.endswith("field is immutable")


def test_deployment_generation_counts_annotations_but_not_labels(
    api: ApiServer, namespace: str
) -> None:
    path = f"/apis/apps/v1/namespaces/{namespace}/deployments"
    labels = {"app": "a"}
    pod = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "c", "image": "i"}]}}
    spec = {"selector": {"matchLabels": labels}, "template": pod}
    made = api.http.post(path, json={"metadata": {"name": "d"}, "spec": spec})
    assert made.json()["metadata"]["generation"] == 1
    generations = []
    for member in ("labels", "annotations"):
        patch = json.dumps({"metadata": {member: {"x": "y"}}})
        answer = api.http.patch(f"{path}/d", content=patch, headers=MERGE)
        generations.append(answer.json()["metadata"]["generation"])
    assert generations == [1, 2]


# --- webhooks

WEBHOOKS = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
WEBHOOK: dict[str, Any] = {
    "name": "hook.example.com",
    "clientConfig": {"service": {"namespace": "default", "name": "hook"}},
    "rules": [
        {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
    ],
    "sideEffects": "None",
    "admissionReviewVersions": ["v1"],
}


def configured(api: ApiServer, webhook: Any) -> Any:
    """Try to configure a webhook, without its being called."""
    body = {"metadata": {"name": "hooks"}, "webhooks": [webhook]}
    return api.http.post(WEBHOOKS, json=body, params={"dryRun": "All"})


def test_webhook_is_defaulted(api: ApiServer) -> None:
    answer = configured(api, WEBHOOK)
    assert answer.status_code == 201, answer.text
    assert answer.json()["webhooks"] == [
        {
            **WEBHOOK,
            "clientConfig": {"service": {"namespace": "default", "name": "hook", "port": 443}},
            "rules": [{**WEBHOOK["rules"][0], "scope": "*"}],
            "failurePolicy": "Fail",
            "matchPolicy": "Equivalent",
            "namespaceSelector": {},
            "objectSelector": {},
            "timeoutSeconds": 10,
        }
    ]


def test_webhook_keeps_explicit_settings(api: ApiServer) -> None:
    said = {
        "clientConfig": {"url": "https://hook.example.com/"},
        "failurePolicy": "Ignore",
        "matchPolicy": "Exact",
        "namespaceSelector": {"matchLabels": {"a": "b"}},
        "objectSelector": {"matchLabels": {"c": "d"}},
        "rules": [{**WEBHOOK["rules"][0], "scope": "Namespaced"}],
        "timeoutSeconds": 5,
    }
    assert configured(api, {**WEBHOOK, **said}).json()["webhooks"] == [{**WEBHOOK, **said}]


@pytest.mark.parametrize(
    ("field", "message"),
    [
        ("name", "Required value"),
        ("clientConfig", "Required value: exactly one of url or service is required"),
        ("sideEffects", "Required value: must specify one of None, NoneOnDryRun"),
        ("admissionReviewVersions", "Required value: must specify one of v1, v1beta1"),
    ],
)
def test_webhook_needs_its_required_fields(
    api: ApiServer, objects: Objects, field: str, message: str
) -> None:
    webhook = {name: value for name, value in WEBHOOK.items() if name != field}
    assert objects.causes(configured(api, webhook)) == [(f"webhooks[0].{field}", message)]
