import copy

import pytest
from tests.tools.sandbox.devserver.apimachinery.schemas import POD_SPEC, SERVICE

from ferrolb.model import Json, JsonObject
from ferrolb.sandbox.devserver.apimachinery import MalformedPatchError, PatchError, strategic_patch


def ports(*numbers: int) -> list[Json]:
    return [{"port": number} for number in numbers]


def patched_ports(current: list[Json], **patch: Json) -> Json:
    made = strategic_patch({"spec": {"ports": current}}, {"spec": {**patch}}, SERVICE)
    assert isinstance(made["spec"], dict)
    return made["spec"].get("ports")


@pytest.mark.parametrize(
    ("current", "order", "patch", "merged"),
    [
        ([80, 443], [443, 80], None, [443, 80]),
        ([80, 443], [22, 443], [22], [22, 80, 443]),
        ([80, 443, 22], [22, 80], None, [443, 22, 80]),
        ([80, 443], [443, 22], [22], [80, 443, 22]),
        ([80], [], [22], [80, 22]),
        ([80, 443], [80], [], [80, 443]),
        (None, [22, 80], [22, 80], [22, 80]),
        (None, [22], None, None),
    ],
)
def test_element_order(current, order, patch, merged):
    spec: JsonObject = {"$setElementOrder/ports": ports(*order)}
    if patch is not None:
        spec["ports"] = ports(*patch)
    target: JsonObject = {"spec": {}} if current is None else {"spec": {"ports": ports(*current)}}
    expected: JsonObject = {"spec": {}} if merged is None else {"spec": {"ports": ports(*merged)}}
    assert strategic_patch(target, {"spec": spec}, SERVICE) == expected


def test_null_with_an_order_removes_the_list():
    assert patched_ports(ports(80), **{"$setElementOrder/ports": [], "ports": None}) is None


def finalizers(current: Json, patch: JsonObject) -> Json:
    made = strategic_patch({"metadata": {"finalizers": current}}, {"metadata": patch}, SERVICE)
    assert isinstance(made["metadata"], dict)
    return made["metadata"].get("finalizers")


def test_deleting_from_a_list_that_is_not_there():
    assert strategic_patch({}, {"$deleteFromPrimitiveList/x": ["a"]}, SERVICE) == {}
    assert finalizers([{"odd": 1}, "a"], {"$deleteFromPrimitiveList/finalizers": ["a"]}) == [
        {"odd": 1}
    ]


def test_map_directives():
    target: JsonObject = {"spec": {"type": "A", "selector": {"a": "1"}}}
    replaced = strategic_patch(
        target, {"spec": {"$patch": "replace", "type": "B", "clusterIP": None}}, SERVICE
    )
    assert replaced == {"spec": {"type": "B"}}
    assert strategic_patch(target, {"spec": {"$patch": "delete"}}, SERVICE) == {"spec": {}}
    assert strategic_patch({"spec": "x"}, {"spec": {"$patch": "delete"}}, SERVICE) == {}
    assert strategic_patch({}, {"spec": {"a": {"$patch": "delete"}, "b": 1}}, SERVICE) == {
        "spec": {"b": 1}
    }


def test_inputs_are_left_alone():
    target: JsonObject = {"spec": {"ports": ports(80), "selector": {"a": "1"}}}
    patch: JsonObject = {"spec": {"ports": ports(443, 80), "selector": {"b": "2"}}}
    before = copy.deepcopy((target, patch))
    made = strategic_patch(target, patch, SERVICE)
    assert isinstance(made["spec"], dict)
    merged = made["spec"]["ports"]
    assert isinstance(merged, list)
    for entry in merged:
        assert isinstance(entry, dict)
        entry["name"] = "changed"
    assert (target, patch) == before


@pytest.mark.parametrize(
    "patch",
    [
        [],
        {"$retainKeys": "type"},
        {"$retainKeys": ["type"], "other": 1},
        {"$deleteFromPrimitiveList/finalizers": "a"},
        {"spec": {"$setElementOrder/ports": {}}},
    ],
)
def test_malformed_patch(patch):
    with pytest.raises(MalformedPatchError):
        strategic_patch({"spec": {"ports": ports(80)}}, patch, SERVICE)


@pytest.mark.parametrize(
    ("spec", "error"),
    [
        ({"$patch": "merge"}, "unknown patch type: merge in map: map[$patch:merge]"),
        ({"ports": [{"name": "x"}]}, "does not contain declared merge key: port"),
        ({"ports": [{"$patch": "delete"}]}, "does not contain declared merge key: port"),
        ({"ports": [{"$patch": "merge", "port": 1}]}, "merging lists cannot yet"),
        ({"ports": [{"$patch": "guess", "port": 1}]}, "unknown patch type: guess"),
        ({"ports": [1]}, "list element types are not identical"),
        ({"ports": [{"port": []}]}, "lists of lists are not supported"),
        ({"ports": [{"port": {}}]}, "matched by a value that is a map"),
        ({"$setElementOrder/ports": [{"port": 443}], "ports": [{"port": 80}]}, "the order in"),
        ({"$setElementOrder/ports": [], "ports": {}}, "expected a list for 'ports'"),
        ({"$setElementOrder/type": []}, "expected a list for 'type'"),
    ],
)
def test_patch_that_does_not_apply(spec, error):
    with pytest.raises(PatchError) as caught:
        strategic_patch({"spec": {"type": "A", "ports": ports(80)}}, {"spec": spec}, SERVICE)
    assert error in str(caught.value)


def test_merging_list_without_a_merge_key():
    with pytest.raises(PatchError, match="without merge key"):
        strategic_patch({"broken": [{}]}, {"broken": [{}]}, POD_SPEC)
    assert strategic_patch({"broken": []}, {"broken": []}, POD_SPEC) == {"broken": []}
