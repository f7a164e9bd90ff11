"""Input that `ferrolb plan` must refuse for its size, its packing or its fields."""

import gzip
import json
from importlib.resources import files
from ipaddress import IPv6Address

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.cluster import pool, service
from tests.unit.cli.planning import LAN, PEER, YAML, Saved
from tests.unit.cli.yaml_bombs import MERGES

from ferrolb.decisions.config.addresses import count_prefixes, parse_entry
from ferrolb.diagnostics.plan.schemas import BUILT_IN, METADATA

pytestmark = pytest.mark.rule("PLAN-2")

CHAIN = "a0: &a0 []\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}]\n" for n in range(300))
INPUTS = {
    "aliased text": (f"{YAML}a: &a {'x' * 100_000}\nb: [{'*a,' * 20_000}]", 2, "limit of 32 MiB"),
    "merge keys": (YAML + MERGES, 2, "limit of 32 MiB"),
    "nested aliases": (YAML + CHAIN, 2, "limit of 200 levels"),
    "nesting": ("[" * 100_000, 2, "limit of 200 levels"),
    "gzip": (gzip.compress(YAML.encode()), 2, "compressed with gzip"),
    "prefixes": (pool("large", *["10.0.0.0/32"] * 65_537), 1, "more than 65536 prefixes"),
    "case": (service("web", loadbalancerIP="192.0.2.12"), 1, "did you mean loadBalancerIP?"),
    "port": (service("web", ports=[{"port": 80, "targetport": 80}]), 1, "mean targetPort?"),
    "indentation": (service("web") | {"annotations": {}}, 1, 'unknown field "annotations"'),
    "metadata": (LAN | {"metadata": LAN["metadata"] | {"lables": {}}}, 1, "did you mean labels?"),
    "number": (PEER | {"spec": PEER["spec"] | {"password": 1234e56}}, 1, "is read as a number"),
    "boolean": (YAML.replace("name: lan", "name: n"), 2, "quotes around its metadata.name"),
}


@pytest.mark.parametrize("name", INPUTS)
def test_the_cause_is_named(tmp_path, name):
    data, status, words = INPUTS[name]
    found, text = Saved(tmp_path).plan(stdin=json.dumps(data) if isinstance(data, dict) else data)
    assert (found, words in text) == (status, True), text


@given(st.lists(st.integers(0, 300) | st.integers(2**64, 2**128 - 1), min_size=2, max_size=2))
def test_the_prefixes_of_a_range_are_counted_exactly(ends):
    text = "-".join(str(IPv6Address(end)) for end in sorted(ends))
    assert count_prefixes(text) == len(parse_entry(text).prefixes)


def test_known_fields_are_those_of_kubernetes():
    published = json.loads(
        (files("ferrolb.sandbox") / "devserver/schemas/builtin.json").read_text()
    )
    theirs = {name.rpartition(".")[2]: schema for name, schema in published.items()}
    spec = BUILT_IN["Service"]["properties"]["spec"]
    parts = {"ServiceSpec": spec, "ServicePort": spec["properties"]["ports"]["items"]}
    for name, schema in (BUILT_IN | parts | {"ObjectMeta": METADATA}).items():
        assert schema["properties"].keys() == theirs[name]["properties"].keys(), name
