from datetime import UTC, datetime

import pytest

from ferrolb.model import JsonObject
from ferrolb.sandbox.devserver.apimachinery import (
    custom_format,
    table,
    table_format,
)

NOW = datetime(2026, 3, 10, 12, 0, 0, tzinfo=UTC)

POOL: JsonObject = {
    "apiVersion": "metallb.io/v1beta1",
    "kind": "IPAddressPool",
    "metadata": {
        "name": "l3-pool",
        "namespace": "metallb-system",
        "resourceVersion": "7",
        "creationTimestamp": "2026-03-10T11:00:00Z",
    },
    "spec": {"autoAssign": True, "addresses": ["172.31.249.0/24", "fd00::/64"], "weight": 1.5},
    "status": {"assignedIPv4": 3, "since": "2026-03-10T11:58:00Z", "nothing": None},
}


def columns(*pairs: tuple[str, str]) -> list[JsonObject]:
    return [
        {"name": path.rsplit(".", 1)[-1], "type": kind, "jsonPath": path} for path, kind in pairs
    ]


def custom_cells(path: str, kind: str) -> object:
    return custom_format(columns((path, kind))).cells(POOL, NOW)[1]


@pytest.mark.parametrize(
    ("phase", "is_done"), [("Succeeded", True), ("Failed", True), ("Running", False)]
)
def test_pods_that_are_done_carry_a_condition(phase, is_done):
    pod: JsonObject = {"kind": "Pod", "status": {"phase": phase}}
    made = table([pod], table_format("", "Pod"), now=NOW, metadata={})
    assert isinstance(made["rows"], list)
    (row,) = made["rows"]
    assert isinstance(row, dict)
    assert ("conditions" in row) is is_done


@pytest.mark.parametrize(
    ("path", "kind", "cell"),
    [
        (".spec.addresses", "string", '["172.31.249.0/24","fd00::/64"]'),
        (".spec.addresses[0]", "string", "172.31.249.0/24"),
        (".spec.addresses[*]", "string", "172.31.249.0/24"),
        (".spec.autoAssign", "string", "true"),
        (".spec.absent", "string", None),
        (".status.nothing", "string", "<nil>"),
        (".spec.autoAssign", "boolean", True),
        (".spec.addresses", "boolean", None),
        (".status.assignedIPv4", "integer", 3),
        (".spec.weight", "integer", 1),
        (".spec.autoAssign", "integer", None),
        (".spec.weight", "number", 1.5),
        (".spec.addresses[0]", "number", None),
        (".status.since", "date", "2m"),
        (".spec.addresses[0]", "date", "<invalid>"),
        (".status.assignedIPv4", "date", None),
        (".spec.autoAssign", "colour", None),
        ("not a path", "string", None),
    ],
)
def test_custom_cell_has_the_type_of_its_column(path, kind, cell):
    assert custom_cells(path, kind) == cell
