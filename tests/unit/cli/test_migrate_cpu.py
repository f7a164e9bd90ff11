"""`ferrolb migrate check` names too little CPU, with the remedy for the installer."""

import pytest
from tests.unit.cli.migrating import Saved

FLUX = {"labels": {"helm.toolkit.fluxcd.io/name": "lb"}}
LOW_LIMIT = {"limits": {"cpu": "25m"}}


def check(folder, resources, *, program="speaker", **metadata):
    saved = Saved(folder)
    saved.container(program)["resources"] = resources
    for each in ("controller", "speaker"):
        saved.workload(each)["metadata"] |= metadata
    return saved.check()


@pytest.mark.parametrize(
    ("program", "resources", "code", "flags"),
    [
        ("speaker", {}, "cpuRequest", "--requests=cpu=100m"),
        ("speaker", {"requests": {"cpu": "99m"}}, "cpuRequest", "--requests=cpu=100m"),
        ("speaker", {"requests": {"cpu": 0.05}}, "cpuRequest", "--requests=cpu=100m"),
        ("speaker", LOW_LIMIT, "cpuLimit", "--requests=cpu=100m --limits=cpu=100m"),
        ("controller", LOW_LIMIT, "cpuLimit", "--limits=cpu=100m"),
    ],
)
def test_the_first_command_raises_what_is_too_low(tmp_path, program, resources, code, flags):
    answer = check(tmp_path, resources, program=program)
    assert (answer["status"], answer["code"]) == (0, code)
    assert answer["do"][0].endswith(f"/{program} -c={program} {flags}")


@pytest.mark.parametrize(
    ("resources", "more"),
    [
        ({"requests": {"cpu": "0.1"}}, {}),
        ({"requests": {"cpu": 1}}, {}),
        ({"limits": {"cpu": "100m"}}, {}),
        ({}, {"program": "controller"}),
        ({}, FLUX),
    ],
    ids=["decimal", "number", "the limit is the request", "controller", "our chart's default"],
)
def test_enough_is_not_named(tmp_path, resources, more):
    assert "cpu" not in str(check(tmp_path, resources, **more)).lower()


@pytest.mark.parametrize(
    ("metadata", "step"),
    [
        (
            {"ownerReferences": [{"kind": "MetalLB", "name": "metallb"}]},
            '{"speakerConfig":{"resources":{"requests":{"cpu":"100m"},"limits":{"cpu":"100m"}}}}',
        ),
        (
            {"annotations": {"meta.helm.sh/release-name": "lb"}},
            "values of the Helm release lb, set speaker.resources.requests.cpu and",
        ),
        (FLUX, "values of the Flux HelmRelease lb, set speaker.resources.requests.cpu and"),
        (
            {"labels": {"kustomize.toolkit.fluxcd.io/name": "lb"}},
            "source of the Flux Kustomization lb, set resources.requests.cpu and",
        ),
    ],
)
def test_the_remedy_is_one_that_the_installer_keeps(tmp_path, metadata, step):
    assert step in "\n".join(check(tmp_path, LOW_LIMIT, **metadata)["do"])
