import json
from typing import TYPE_CHECKING, Any

import pytest

from ferrolb.model.crds import load_crds
from ferrolb.sandbox.devserver.definitions.custom_resources import served_resources
from ferrolb.sandbox.devserver.discovery.openapi_v3 import OpenApi
from ferrolb.sandbox.devserver.kinds.builtin import register_builtins
from ferrolb.sandbox.devserver.kinds.registry import Registry
from ferrolb.sandbox.devserver.kinds.strategies import Strategy
from ferrolb.sandbox.devserver.services.ranges import ServiceRanges

if TYPE_CHECKING:
    from ferrolb.model import JsonObject


@pytest.fixture(scope="module")
def registry():
    made = Registry()
    register_builtins(made, ranges=ServiceRanges(), definitions=Strategy())
    for definition in load_crds():
        for resource in served_resources(definition):
            made.put(resource)
    return made


def document_at(registry: Registry, path: str) -> Any:
    content = OpenApi(registry).document(path)
    assert content is not None
    return json.loads(content)


def test_paths_follow_scope_and_verbs(registry):
    paths = document_at(registry, "api/v1")["paths"]
    assert set(paths["/api/v1/namespaces/{namespace}/services"]) == {
        "get", "post", "delete", "parameters"
    }  # fmt: skip
    assert set(paths["/api/v1/services"]) == {"get", "parameters"}
    assert set(paths["/api/v1/nodes"]) == {"get", "post", "delete", "parameters"}
    assert "/api/v1/namespaces/{namespace}/nodes" not in paths
    listing = paths["/api/v1/services"]["get"]
    assert listing["operationId"] == "listCoreV1Service"
    item = paths["/api/v1/namespaces/{namespace}/services/{name}"]
    assert [parameter["name"] for parameter in item["parameters"]] == ["name", "namespace"]
    assert item["delete"]["requestBody"]["content"]
    status = paths["/api/v1/namespaces/{namespace}/services/{name}/status"]
    assert set(status) == {"get", "put", "patch", "parameters"}
    assert status["put"]["operationId"] == "putCoreV1NamespacedServiceStatus"


def test_definition_without_a_schema_is_open():
    definition: JsonObject = {
        "spec": {
            "group": "example.com",
            "scope": "Cluster",
            "names": {"kind": "Thing", "plural": "things"},
            "versions": [{"name": "v1", "served": True, "storage": True}],
        }
    }
    made = Registry()
    for resource in served_resources(definition):
        made.put(resource)
    schemas = document_at(made, "apis/example.com/v1")["components"]["schemas"]
    assert schemas["com.example.v1.Thing"]["x-kubernetes-preserve-unknown-fields"] is True
