"""A remedy for an object from Helm, Flux or Argo CD leads to the object's source."""

import json
from copy import deepcopy

import pytest
from tests.support.checking import ask
from tests.support.cluster import pool
from tests.support.saved import ask_saved
from tests.unit.diagnostics.explain.saved_objects import FULL, OURS, waiting

from ferrolb.diagnostics.ui.remedies import steps_of

pytestmark = pytest.mark.rule("ASK-1")

HELM = {"annotations": {"meta.helm.sh/release-name": "net"}}
OWN_CHART = HELM | {"labels": {"app.kubernetes.io/name": "ferrolb"}}
FLUX = {"labels": {"kustomize.toolkit.fluxcd.io/name": "net"}}
ARGO = {"annotations": {"argocd.argoproj.io/tracking-id": "net:/Service:default/new"}}
SOURCES = [
    (HELM, "the Helm release net"),
    (FLUX, "the Flux Kustomization net"),
    (ARGO, "the Argo CD Application net"),
]


def marked(objects, kind, marks):
    objects = deepcopy(objects)
    for each in objects:
        for field, values in marks.items() if each["kind"] == kind else ():
            each["metadata"][field] = (each["metadata"].get(field) or {}) | values
    return objects


def with_pool(replacement):
    return [each for each in OURS if each["kind"] != "IPAddressPool"] + [replacement]


@pytest.fixture
def advice(tmp_path):
    def ask_for(objects, *words):
        path = tmp_path / "cluster.json"
        words = (*(words or ("explain", "default/new")), "-ojson", f"--from={path}")
        answer = json.loads(ask_saved(path, objects, lambda: ask(*words).text))
        return answer["do"]

    return ask_for


@pytest.mark.parametrize("words", ["explain default/new", "explain pool lan", "status"])
@pytest.mark.parametrize(("marks", "source"), SOURCES)
def test_a_full_pool_is_extended_in_its_source(advice, marks, source, words):
    objects = FULL if words == "status" else [*FULL, waiting("new")]
    assert "kubectl edit" in "\n".join(advice(objects, *words.split()))
    text = "\n".join(advice(marked(objects, "IPAddressPool", marks), *words.split()))
    assert f"IPAddressPool lan comes from {source}" in text
    assert "kubectl edit" not in text


def test_a_patch_becomes_a_change_of_the_charts_values(advice):
    objects = [*with_pool(pool("lan", "10.0.0.8-10.0.0.x")), waiting("new")]
    objects[-2]["spec"]["addresses"] = ["10.0.0.8/31", "10.0.0.20-29"]
    [command] = advice(objects)
    lines = advice(marked(objects, "IPAddressPool", OWN_CHART))
    assert lines == [
        "# IPAddressPool lan comes from the Helm release net. In its values, at the entry lan of "
        "pools, set addresses to [10.0.0.8/31, 10.0.0.20-10.0.0.29]",
        "# if you use kubectl instead, the next helm upgrade may fail, or undo the change:",
        f"# {command}",
    ]
    assert steps_of(lines)[-1].commands == [command]


@pytest.mark.parametrize(("marks", "source"), SOURCES)
def test_a_new_annotation_is_pasted_unless_flux_removes_it(advice, marks, source):
    objects = [*with_pool(pool("lan", "10.0.0.8/31", autoAssign=False)), waiting("new")]
    command = advice(objects)[0]
    lines = advice(marked(objects, "Service", marks))
    assert f"default/new comes from {source}" in lines[0]
    assert lines[0].endswith("set the annotation metallb.io/address-pool to lan")
    assert (f"# {command}" if marks is FLUX else command) in lines


def test_a_request_that_a_release_has_written_is_removed_there(advice):
    objects = [*marked(OURS, "IPAddressPool", HELM), waiting("new", loadBalancerIP="10.9.9.9")]
    lines = advice(marked(objects, "Service", HELM))
    assert all(line.startswith("# ") for line in lines)
    assert "In its values or its chart, remove spec.loadBalancerIP" in "\n".join(lines)
    assert "change IPAddressPool lan in the source of the Helm release net" in "\n".join(lines)
