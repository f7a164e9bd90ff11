"""The API server and the webhooks would accept each YAML example of the manual."""

import json
from functools import cache

import pytest
import yaml
from tests.support.examples import blocks, is_shown
from tests.support.installers import CHART, ROOT

from ferrolb.decisions.admission import RULES, AdmissionRequest, decide
from ferrolb.model.crds import load_crds
from ferrolb.sandbox.devserver.apimachinery import (
    SchemaView,
    apply_defaults,
    compile_rules,
    custom_resource_schema,
    decode_error,
    prune,
    validate_resource,
)
from ferrolb.sandbox.devserver.schemas import builtin_components, component_name, schema_for

NAMESPACE = "metallb-system"
PAGES = sorted(path.relative_to(ROOT) for path in [ROOT / "README.md", *ROOT.glob("docs/**/*.md")])
EXAMPLES = {
    f"{page}: {block.heading}: {number}": list(yaml.safe_load_all(block.text))
    for page in PAGES
    for number, block in enumerate(blocks(page))
    if block.language == "yaml"
}
KUSTOMIZATION = {"resources", "components", "images", "patches"}


@cache
def custom_schemas():
    return {
        (f"{crd['spec']['group']}/{one['name']}", crd["spec"]["names"]["kind"]): SchemaView.of(
            custom_resource_schema(one["schema"]["openAPIV3Schema"]), builtin_components()
        )
        for crd in load_crds()
        for one in crd["spec"]["versions"]
    }


def object_problems(found, earlier):
    group, _, version = found["apiVersion"].rpartition("/")
    if group != "metallb.io":
        if component_name(group, version, found["kind"]) is None:
            assert "." in group, f"no such kind: {found['kind']}"
            return []  # another project's resource
        schema = schema_for(group, version, found["kind"])
        return [*prune(found, schema)[1], *filter(None, [decode_error(found, schema)])]
    schema = custom_schemas()[found["apiVersion"], found["kind"]]
    stored = apply_defaults(found, schema)
    metadata = found["metadata"]
    review = AdmissionRequest(
        uid="",
        operation="CREATE",
        namespace=metadata.get("namespace", ""),
        name=metadata["name"],
        new=stored,
        old=None,
    )
    (rule,) = (one for one in RULES.values() if one.kind == found["kind"])
    existing = {kind: [one for one in earlier if one["kind"] == kind] for kind in rule.others}
    # a kind that the block lacks may be in an earlier block
    existing = {kind: objects for kind, objects in existing.items() if objects}
    decision = decide(rule, review, existing, namespace=NAMESPACE)
    return [
        *prune(found, schema)[1],
        *filter(None, [decode_error(found, schema)]),
        *validate_resource(stored, schema, compile_rules(schema)),
        *decision.refusals,
        *decision.warnings,
    ]


def unknown_values(values, schema, path=""):
    if "properties" in schema and isinstance(values, dict):
        for name, value in values.items():
            if name in schema["properties"]:
                yield from unknown_values(value, schema["properties"][name], f"{path}{name}.")
            else:
                yield path + name


def problems(documents):
    """Return what is wrong with the objects, the kustomization or the chart's values of a block."""
    found = []
    for at, one in enumerate(documents):
        if "kind" in one:
            found += object_problems(one, documents[:at])
        elif not one.keys() <= KUSTOMIZATION:
            found += unknown_values(one, json.loads((CHART / "values.schema.json").read_text()))
    return found


@pytest.mark.parametrize("name", EXAMPLES)
def test_the_example_is_accepted(name):
    assert problems(EXAMPLES[name]) == []


def test_the_examples_are_found():
    assert len(EXAMPLES) == sum((ROOT / page).read_text().count("```yaml") for page in PAGES) > 20


POOL = f"""
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {{name: NAME, namespace: {NAMESPACE}}}
spec: {{addresses: [192.0.2.0/24]}}
"""


@pytest.mark.parametrize(
    "text",
    [
        POOL.replace("addresses", "autoassign: true, addresses"),
        POOL.replace("addresses", "autoAssign: never, addresses"),
        POOL.replace("/24", ""),
        POOL.replace(NAMESPACE, "default"),
        POOL.replace("NAME", "a") + "---" + POOL.replace("NAME", "b"),
        "{apiVersion: v1, kind: Service, spec: {port: 80}}",
        "{apiVersion: v1, kind: Service, metadata: {labels: {edge: true}}}",
        "speaker: {keepConections: true}",
    ],
)
def test_a_wrong_example_is_noticed(text):
    assert problems(list(yaml.safe_load_all(text)))


@pytest.mark.parametrize(
    ("output", "shown", "matches"),
    [
        ("web   80:31000/TCP\r\n", "web 80:…/TCP\n", True),
        ("a\nb\nc", "a\n…\n", True),
        ("a", "a\n…\n", True),
        ("a\nb", "a\n", False),
        ("a\nb", "a…\n", False),
        ("192.0.2.10", "192.0.2.1\n", False),
        ("", "n1\n", False),
    ],
)
def test_output_is_compared_with_the_page(output, shown, matches):
    assert is_shown(output, shown) is matches
