"""The table of releases agrees with MetalLB's published manifests."""

import pytest
from tests.support import neighbour_objects as objects
from tests.support.metallb_published import MISSING, published
from tests.support.neighbours import METALLB

from ferrolb.model.rbac import RULES


def fields(items):
    """Return the fields of each CRD's stored version."""
    found = set()
    for crd in (one for one in items if one["kind"] == "CustomResourceDefinition"):
        (version,) = (one for one in crd["spec"]["versions"] if one["storage"])
        for part, schema in version["schema"]["openAPIV3Schema"]["properties"].items():
            found |= {(crd["metadata"]["name"], part, key) for key in schema.get("properties", ())}
    return found


def rights(items):
    """Return what the roles grant of the rights in ours. Only the chart has the reviews."""
    by_name = {(one["kind"], one["metadata"]["name"]): one for one in items}
    granted = [
        (subject["name"], binding["kind"], rule)
        for binding in items
        for subject in binding.get("subjects", ())
        for rule in by_name[binding["roleRef"]["kind"], binding["roleRef"]["name"]]["rules"]
    ]
    return {
        (account, kind, wanted.resource, verb)
        for account, kind, rule in granted
        for wanted in RULES
        if wanted.program == account and wanted.resource in rule.get("resources", ())
        if not wanted.resource.endswith("reviews")
        for verb in (*wanted.verbs, "update")
        if {verb, "*"}.intersection(rule["verbs"])
    }


@pytest.mark.parametrize("row", [one for one in METALLB if one.version != "v0.15.2"], ids=str)
def test_row_has_the_fields_rights_flags_and_probes_of_its_manifest(row):
    items = published(f"{row.version}-frr")
    if not items:
        pytest.skip(MISSING)
    assert fields(objects.crds(row)) == fields(items)
    assert rights(objects.roles(row)) == rights(items)
    for workload in (one for one in items if one["kind"] in objects.WORKLOADS.values()):
        program = workload["metadata"]["name"]
        pod = workload["spec"]["template"]["spec"]
        (theirs,) = (one for one in pod["containers"] if one["name"] == program)
        ours = objects.container(row, program)
        assert ours["args"] == theirs["args"]
        assert ours["readinessProbe"]["httpGet"] == theirs["readinessProbe"]["httpGet"]
        assert (program in row.knows_pod) == ("METALLB_POD_NAME" in str(theirs["env"]))
        if program == "speaker":
            assert pod["initContainers"][-1]["command"][0].endswith(row.copier)
