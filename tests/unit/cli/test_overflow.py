"""`migrate check` and `preflight` name the teams' pools that overflow under MetalLB."""

import json

import pytest
from tests.support.checking import ask
from tests.support.cluster import pool
from tests.unit.cli.migrating import Saved

MARK = {"metallb.io/ip-allocated-from-pool": "team"}


def team(size, **rules):
    made = pool("team", f"10.5.0.0/{size}", serviceAllocation={"namespaces": ["default"]})
    annotations = {f"ferrolb.io/{name.replace('_', '-')}": text for name, text in rules.items()}
    return made | {"metadata": made["metadata"] | {"annotations": annotations}}


@pytest.mark.parametrize("command", [("migrate", "check"), ("preflight",)], ids=" ".join)
@pytest.mark.parametrize(
    ("own", "is_requested", "told"),
    [
        (team(28), False, "selects Services that have addresses for everybody: default/web"),
        (team(32), True, "has 1 of 1 IPv4 addresses assigned"),
        (team(28, max_per_namespace="1"), True, "has little or no quota left for default"),
        (team(28, retired="true"), True, "assigns no new addresses"),
        (team(28), True, None),
        (team(32, overflow="true"), False, None),
    ],
    ids=["overflowed", "full", "quota", "retired", "room", "allowed"],
)
def test_pools_whose_services_would_wait_are_named(tmp_path, command, own, is_requested, told):
    saved = Saved(tmp_path).add(own).serve("db", "10.5.0.0", annotations=MARK)
    saved.serve("web", "192.0.2.5", **({"loadBalancerIP": "192.0.2.5"} if is_requested else {}))
    saved.file.write_text(json.dumps({"kind": "List", "items": [*saved.objects.values()]}))
    text = ask(*command, "-ojson", f"--from={saved.file}").text
    assert ("poolOverflows" in text) == bool(told)
    assert told is None or (told in text and "ferrolb.io/overflow=true" in text)
