import copy
import json
from datetime import UTC, datetime, timedelta

import pytest
from tests.tools.sandbox.devserver.apimachinery.schemas import POOL, SERVICE

from ferrolb.model import JsonArray, JsonObject
from ferrolb.sandbox.devserver.apimachinery import (
    ApplyConflictError,
    MalformedPatchError,
    ManagedFieldsError,
    PatchError,
    SchemaView,
    Writer,
    apply,
    track_update,
)
from ferrolb.sandbox.devserver.apimachinery.managed_fields import MAX_UPDATE_MANAGERS

NOW = datetime(2026, 3, 10, 12, 0, 0, tzinfo=UTC)
LATER = NOW + timedelta(minutes=5)
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


def service(**spec) -> JsonObject:
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": "web", "namespace": "shop"},
        "spec": spec,
    }


def applied_by(name, live, request, *, force=False, now=NOW, schema=SERVICE, **more) -> JsonObject:
    writer = Writer(manager=name, api_version=str(request["apiVersion"]), now=now, **more)
    return apply(live, request, writer, schema=schema, force=force)


def updated_by(name, old, new, *, now=NOW, schema=SERVICE, **more) -> JsonObject:
    writer = Writer(manager=name, api_version=str(new["apiVersion"]), now=now, **more)
    return track_update(old, new, writer, schema=schema)


def changed(obj: JsonObject, section: str = "spec", **fields) -> JsonObject:
    """Return `obj` with fields of a section set, or removed where the value is None."""
    made = copy.deepcopy(obj)
    part = made.setdefault(section, {})
    assert isinstance(part, dict)
    for name, value in fields.items():
        if value is None:
            part.pop(name)
        else:
            part[name] = value
    return made


def entries(obj: JsonObject) -> JsonArray:
    metadata = obj["metadata"]
    assert isinstance(metadata, dict)
    managed = metadata.get("managedFields", [])
    assert isinstance(managed, list)
    return managed


def owners(obj: JsonObject) -> dict[str, object]:
    """Return the fields by manager."""
    return {str(e["manager"]): e["fieldsV1"] for e in entries(obj) if isinstance(e, dict)}


def spec(obj: JsonObject) -> JsonObject:
    found = obj["spec"]
    assert isinstance(found, dict)
    return found


# --- creation and no-ops -----------------------------------------------------------------------


def test_inputs_are_left_alone():
    request = service(ports=[{"port": 80}], externalIPs=["1.1.1.1"])
    live = applied_by("a", None, service(type="ClusterIP"))
    before = copy.deepcopy((live, request))
    made = applied_by("b", live, request)
    ports = spec(made)["ports"]
    assert isinstance(ports, list)
    ports.append({"port": 1})
    assert (live, request) == before


# --- conflicts ---------------------------------------------------------------------------------


def test_conflict_names_manager_version_and_field():
    live = updated_by("kubectl-client-side-apply", None, service(type="ClusterIP"))
    with pytest.raises(ApplyConflictError) as caught:
        applied_by("other", live, service(type="LoadBalancer"))
    assert str(caught.value) == (
        "Apply failed with 1 conflict: "
        'conflict with "kubectl-client-side-apply" using v1: .spec.type'
    )
    assert [conflict.cause for conflict in caught.value.conflicts] == [
        {
            "reason": "FieldManagerConflict",
            "message": 'conflict with "kubectl-client-side-apply" using v1',
            "field": ".spec.type",
        }
    ]


def test_several_conflicts_are_listed_by_manager():
    live = applied_by("a", None, service(type="ClusterIP", clusterIP="10.0.0.1"))
    live = updated_by("b", live, changed(live, externalIPs=["1.1.1.1"]), subresource="status")
    with pytest.raises(ApplyConflictError) as caught:
        applied_by("c", live, service(type="X", clusterIP="Y", externalIPs=["Z"]))
    assert str(caught.value) == (
        "Apply failed with 3 conflicts: "
        'conflicts with "a":\n- .spec.clusterIP\n- .spec.type\n'
        'conflicts with "b" with subresource "status" using v1:\n- .spec.externalIPs'
    )


# --- ordinary writes ---------------------------------------------------------------------------


@pytest.mark.parametrize(
    "bad",
    [
        "text",
        ["text"],
        [{"operation": "Guess"}],
        [{"operation": "Update"}],
        [{"operation": "Update", "apiVersion": "v1"}],
        [{"operation": "Update", "apiVersion": "v1", "fieldsType": "FieldsV9"}],
        [{"operation": "Update", "apiVersion": "v1", "fieldsType": "FieldsV1", "manager": 3}],
        [{"operation": "Update", "apiVersion": "v1", "fieldsType": "FieldsV1", "fieldsV1": [1]}],
    ],
)
def test_managed_fields_that_cannot_be_read(bad):
    live = updated_by("edit", None, service(type="ClusterIP"))
    garbled = changed(live, "metadata", managedFields=bad)
    assert updated_by("x", live, garbled) == live
    with pytest.raises(ManagedFieldsError):
        applied_by("a", garbled, service())


def test_writers_of_other_versions_have_an_ancient_entry_of_their_own():
    live = updated_by("w00", None, {**service(type="0"), "apiVersion": "example.com/v1"})
    for number in range(1, MAX_UPDATE_MANAGERS + 1):
        new = changed(live, "metadata", labels={f"l{n}": "" for n in range(number)})
        new["apiVersion"] = f"example.com/v{1 + number % 2}"
        live = updated_by(f"w{number:02}", live, new, now=NOW + timedelta(seconds=number))
    versions = [entry["apiVersion"] for entry in entries(live) if isinstance(entry, dict)]
    assert len(versions) == MAX_UPDATE_MANAGERS
    assert owners(live).keys() >= {"ancient-changes", "w01"}


# --- refused requests --------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("request_", "error"),
    [
        (
            service(bogus=1),
            "failed to create typed patch object (shop/web; /v1, Kind=Service): "
            ".spec.bogus: field not declared in schema",
        ),
        (
            service(ports=[{"port": 80}, {"port": 80, "protocol": "TCP"}]),
            '.spec.ports: duplicate entries for key [port=80,protocol="TCP"]',
        ),
        (service(ports=["x"]), ".spec.ports: element 0: the entry lacks its identifying keys"),
        (
            changed(service(), "status", conditions=[{"status": "True"}]),
            ".status.conditions: element 0: the entry lacks",
        ),
        (service(selector="x"), ".spec.selector: expected map, got &{x}"),
        (service(ports="x"), ".spec.ports: expected list, got &{x}"),
        (service(ports=5), ".spec.ports: expected list, got &{5}"),
        (service(type=1), ".spec.type: expected string, got &value.valueUnstructured{Value:1}"),
        (
            service(ports=[{"port": "x"}]),
            ".spec.ports[0].port: expected numeric (int or float), got *value.valueUnstructured",
        ),
        (
            changed(service(), "metadata", finalizers=["a", {}]),
            ".metadata.finalizers: element 1: the entry lacks",
        ),
    ],
)
def test_request_that_has_no_owner_is_refused(request_, error):
    with pytest.raises(PatchError) as caught:
        applied_by("a", None, request_)
    assert error in str(caught.value)


def test_types_of_a_request_are_those_of_the_schema():
    flag: JsonObject = {"type": "boolean"}
    either: JsonObject = {"x-kubernetes-int-or-string": True}
    schema = SchemaView.of({"type": "object", "properties": {"flag": flag, "either": either}})
    writer = Writer(manager="a", api_version="v1", now=NOW)
    base: JsonObject = {"apiVersion": "v1", "kind": "K", "metadata": {"name": "n"}}
    made = apply(None, {**base, "either": 5, "flag": None}, writer, schema=schema, force=False)
    assert made["either"] == 5
    with pytest.raises(PatchError, match="expected boolean, got "):
        apply(None, {**base, "flag": 5}, writer, schema=schema, force=False)


def test_kubectl_does_not_take_over_by_what_it_cannot_have_applied():
    request = service(type="ClusterIP", bogus="x")
    live = client_side(service(type="ClusterIP"))
    live = changed(live, "metadata", annotations={LAST_APPLIED: json.dumps(request)})
    with pytest.raises(ApplyConflictError):
        applied_by("kubectl", live, service(type="LoadBalancer"))


def test_request_in_another_version_is_refused():
    writer = Writer(manager="a", api_version="v2", now=NOW)
    with pytest.raises(MalformedPatchError, match="Specified patch version: v1, expected: v2"):
        apply(None, service(), writer, schema=SERVICE, force=False)


def test_custom_resource_may_have_what_its_schema_leaves_open():
    pool: JsonObject = {
        "apiVersion": "metallb.io/v1beta1",
        "kind": "IPAddressPool",
        "metadata": {"name": "p", "labels": {"a": "1"}},
        "spec": {"free": {"x": [{"y": 1}]}, "open": {"z": {"q": 1}}},
    }
    made = applied_by("a", None, pool, schema=POOL)
    assert owners(made) == {
        "a": {
            "f:metadata": {"f:labels": {"f:a": {}}},
            "f:spec": {
                "f:free": {"f:x": {}},
                "f:open": {"f:z": {".": {}, "f:q": {}}},
            },
        }
    }
    assert applied_by("a", made, pool, schema=POOL, now=LATER) == made
    bare: JsonObject = {**pool, "spec": {"addresses": ["10.0.0.0/24"]}}
    assert spec(applied_by("a", made, bare, schema=POOL)) == bare["spec"]


# --- from client-side to server-side apply -----------------------------------------------------


def client_side(request: JsonObject) -> JsonObject:
    annotated = changed(request, "metadata", annotations={LAST_APPLIED: json.dumps(request)})
    return updated_by("kubectl-client-side-apply", None, annotated)


@pytest.mark.parametrize("annotation", ["", "{", "[]", '{"apiVersion": "v9"}'])
def test_unreadable_annotation_allows_nothing(annotation):
    live = updated_by("other", None, service(type="ClusterIP"))
    live = changed(live, "metadata", annotations={LAST_APPLIED: annotation})
    with pytest.raises(ApplyConflictError):
        applied_by("kubectl", live, service(type="LoadBalancer"))
