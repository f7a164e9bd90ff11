"""What kinds add to create and update, apart from Services."""

from datetime import UTC, datetime
from typing import Any

import pytest

from ferrolb.model import JsonObject
from ferrolb.sandbox.devserver.definitions.strategy import DefinitionStrategy
from ferrolb.sandbox.devserver.kinds.configmaps_and_secrets import SecretStrategy
from ferrolb.sandbox.devserver.kinds.registry import Registry
from ferrolb.sandbox.devserver.kinds.strategies import (
    WorkloadStrategy,
)

NOW = datetime(2026, 1, 1, tzinfo=UTC)


def named(**members):
    return {"metadata": {"name": "a", "namespace": "default"}, **members}


def loose(value: Any) -> Any:
    """Return JSON as something to look into."""
    return value


def fields(prepared):
    return [error.field for error in prepared.errors]


def test_workload_replicas_default_to_1_and_selector_is_immutable():
    strategy = WorkloadStrategy(has_replicas=True)
    spec = {"selector": {"matchLabels": {"a": "b"}}}
    assert loose(strategy.default(named(spec=spec)))["spec"]["replicas"] == 1
    assert loose(strategy.default(named(spec={"replicas": 0})))["spec"]["replicas"] == 0
    assert fields(strategy.on_create(named(spec={}))) == ["spec.selector"]
    template = {"metadata": {"labels": {"a": "b"}}}
    assert fields(strategy.on_create(named(spec=spec))) == ["spec.template.metadata.labels"]
    other = named(spec={"selector": {"matchLabels": {}}, "template": template})
    assert fields(strategy.on_update(other, named(spec=spec))) == ["spec.selector"]


def test_secret_data_type_and_immutability():
    strategy = SecretStrategy()
    sent = strategy.default(named(stringData={"a": "b"}, data={"c": "ZA=="}))
    made = strategy.on_create(sent)
    assert made.obj == named(type="Opaque", data={"a": "Yg==", "c": "ZA=="})
    assert fields(strategy.on_create(named(data={"a": "?"}))) == ["data[a]"]
    assert fields(strategy.on_create(named(data={"a": 1}))) == ["data[a]"]
    tls = named(type="kubernetes.io/tls")
    assert fields(strategy.on_create(tls)) == ["data[tls.crt]", "data[tls.key]"]
    assert fields(strategy.on_update(named(type="x"), made.obj)) == ["type"]
    fixed = {**made.obj, "immutable": True}
    assert fields(strategy.on_update({**fixed, "data": {}}, fixed)) == ["data"]
    assert fields(strategy.on_update(made.obj, fixed)) == ["immutable"]
    huge = named(data={"a": "AAAA" * 400_000})
    assert fields(strategy.on_create(huge)) == ["data"]


@pytest.mark.parametrize(
    ("kind", "data", "wrong"),
    [
        ("kubernetes.io/basic-auth", {}, ["data[username]", "data[password]"]),
        ("kubernetes.io/basic-auth", {"username": "YQ=="}, []),
        (
            "kubernetes.io/service-account-token",
            {},
            ["metadata.annotations[kubernetes.io/service-account.name]"],
        ),
        ("kubernetes.io/dockercfg", {".dockercfg": "e30="}, []),
        ("kubernetes.io/dockercfg", {".dockercfg": "e30"}, ["data[.dockercfg]"]),
        (
            "kubernetes.io/dockerconfigjson",
            {".dockerconfigjson": "bm8="},
            ["data[.dockerconfigjson]"],
        ),
        (
            "Opaque",
            {"..a": "", "a/b": "", ".": "", "a" * 254: ""},
            ["data[..a]", "data[a/b]", "data[.]", f"data[{'a' * 254}]"],
        ),
    ],
)
def test_secret_type_demands_its_keys(kind, data, wrong):
    assert fields(SecretStrategy().on_create(named(type=kind, data=data))) == wrong


SELECTED: list[list[JsonObject]] = [
    [{}],
    [{"jsonPath": "spec"}],
    [{"jsonPath": ".metadata.name"}],
    [{"jsonPath": ".spec[0]"}],
    [{"jsonPath": ".spec"}],
    [{"jsonPath": ".spec.a"}, {"jsonPath": ".spec.a"}],
]
"""Fields that may not be selected: the last one of each list."""

UNTYPED = {"openAPIV3Schema": {"type": "object", "properties": {"a": {}}}}


def of_version(**members):
    spec = {"type": "object", "properties": {"a": {"type": "string"}}}
    schema = {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}
    return {"name": "v1", "served": True, "storage": True, "schema": schema, **members}


def definition(**spec):
    version = of_version(schema={"openAPIV3Schema": {"type": "object"}})
    members = {
        "group": "example.com",
        "names": {"kind": "Thing", "plural": "things"},
        "scope": "Cluster",
        "versions": [version],
        **spec,
    }
    return {"metadata": {"name": "things.example.com"}, "spec": members}


def prepared_definition(obj, old=None):
    strategy = DefinitionStrategy(Registry(), lambda: NOW)
    filled = strategy.default(obj)
    return strategy.on_create(filled) if old is None else strategy.on_update(filled, old)


@pytest.mark.parametrize(
    ("spec", "field"),
    [
        ({"group": "nodots"}, "spec.group"),
        ({"group": ""}, "spec.group"),
        ({"scope": "World"}, "spec.scope"),
        ({"names": {"plural": "things"}}, "spec.names.kind"),
        ({"names": {"kind": "Thing", "plural": "others"}}, "metadata.name"),
        ({"versions": []}, "spec.versions"),
        ({"versions": [{"name": "v1"}] * 33}, "spec.versions"),
        ({"versions": [of_version(name="V_")]}, "spec.versions[0].name"),
        ({"group": "A_.example.com"}, "spec.group"),
        ({"group": "a.k8s.io"}, "metadata.annotations[api-approved.kubernetes.io]"),
        ({"scope": ""}, "spec.scope"),
        ({"preserveUnknownFields": True}, "spec.preserveUnknownFields"),
        ({"names": {"kind": "Thing", "plural": "things", "singular": "A_"}}, "spec.names.singular"),
        ({"names": {"kind": "a b", "plural": "things"}}, "spec.names.kind"),
        ({"names": {"kind": "T", "plural": "t", "shortNames": ["A_"]}}, "spec.names.shortNames[0]"),
        ({"names": {"kind": "T", "plural": "t", "listKind": "T"}}, "spec.names.listKind"),
        ({"conversion": {"strategy": "Webhook"}}, "spec.conversion.strategy"),
        ({"conversion": {"strategy": "X"}}, "spec.conversion.strategy"),
        ({"conversion": {"webhook": {}}}, "spec.conversion.webhookClientConfig"),
        ({"versions": [of_version(deprecationWarning="x")]}, "spec.versions[0].deprecationWarning"),
        *(
            (
                {"versions": [of_version(deprecated=True, deprecationWarning=text)]},
                "spec.versions[0].deprecationWarning",
            )
            for text in ("", "a\nb", "x" * 257)
        ),
        *(
            (
                {"versions": [of_version(subresources={"scale": scale})]},
                f"spec.subresources.scale.{field}",
            )
            for scale, field in (
                ({}, "specReplicasPath"),
                ({"statusReplicasPath": "x"}, "statusReplicasPath"),
                ({"specReplicasPath": ".status.x"}, "specReplicasPath"),
                ({"labelSelectorPath": "x"}, "labelSelectorPath"),
            )
        ),
        *(
            (
                {"versions": [of_version(additionalPrinterColumns=[column])]},
                f"spec.additionalPrinterColumns[0].{field}",
            )
            for column, field in (
                ({}, "name"),
                ({}, "type"),
                ({"type": "x"}, "type"),
                ({"format": "x"}, "format"),
                ({}, "JSONPath"),
                ({"jsonPath": "x"}, "JSONPath"),
            )
        ),
        *(
            (
                {"versions": [of_version(selectableFields=[*paths])]},
                f"spec.selectableFields[{len(paths) - 1}].jsonPath",
            )
            for paths in SELECTED
        ),
        (
            {"versions": [of_version(), of_version(name="v2", storage=False, schema=UNTYPED)]},
            "spec.versions[1].schema.openAPIV3Schema.properties[a].type",
        ),
        ({"versions": [{"name": "v1", "served": True, "storage": True}]},
         "spec.versions[0].schema.openAPIV3Schema"),
    ],
)  # fmt: skip
def test_invalid_definition_is_refused(spec, field):
    assert field in fields(prepared_definition(definition(**spec)))


@pytest.mark.parametrize(
    ("approval", "is_fine"), [("https://x", True), ("unapproved, a test", True), ("yes", False)]
)
def test_groups_of_kubernetes_need_approval(approval, is_fine):
    obj = loose(definition(group="a.k8s.io"))
    annotations = {"api-approved.kubernetes.io": approval}
    obj["metadata"] = {"name": "things.a.k8s.io", "annotations": annotations}
    assert (fields(prepared_definition(obj)) == []) is is_fine


def test_stored_versions_must_remain():
    old = loose(prepared_definition(definition()).obj)
    new = definition(versions=[of_version(name="v2")])
    assert fields(prepared_definition(new, old)) == ["status.storedVersions[0]"]
    left = {**old, "status": {**old["status"], "storedVersions": []}}
    made = DefinitionStrategy(Registry(), lambda: NOW).on_status(left, old)
    assert made.errors == ()
