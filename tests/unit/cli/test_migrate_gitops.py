"""`ferrolb migrate check` where Flux or Argo CD installs the load balancer."""

import pytest
import yaml
from tests.support.checking import codes_of
from tests.support.examples import blocks
from tests.unit.cli.migrating import WORKLOADS, Saved

pytestmark = pytest.mark.rule("MIG-6")

FLUX = {
    "labels": {"helm.toolkit.fluxcd.io/name": "lb"},
    "annotations": {"meta.helm.sh/release-name": "lb"},
}
ARGO_CD = {
    "labels": {"app.kubernetes.io/managed-by": "Helm"},
    "annotations": {"argocd.argoproj.io/tracking-id": "lb:apps/DaemonSet:metallb-system/speaker"},
}
KUSTOMIZE = {"labels": {"kustomize.toolkit.fluxcd.io/name": "infra"}}
both_tools = pytest.mark.parametrize(
    ("tool", "protection"),
    [
        (FLUX, {"helm.sh/resource-policy": "keep"}),
        (ARGO_CD, {"argocd.argoproj.io/sync-options": "Delete=false, Prune=false"}),
    ],
    ids=["Flux", "Argo CD"],
)


def mark(obj, **marks):
    for field, values in marks.items():
        obj["metadata"][field] = obj["metadata"].get(field, {}) | values


def installed_by(tool, folder):
    saved = Saved(folder)
    for program in WORKLOADS:
        mark(saved.workload(program), **tool)
    return saved


def switch(saved, chart="metallb"):
    saved.roll_out(1, "metallb/{}:v0.16.1")
    saved.roll_out(2, "ferrolb:1")
    mark(saved.workload(), annotations={"ferrolb.io/chart": chart})
    return saved


def steps(answer):
    assert answer["status"] == 0
    assert all(line.startswith("#") for line in answer["do"])
    return "\n".join(answer["do"])


def test_the_printed_lines_are_those_of_the_manual(tmp_path):
    examples = [block.text for block in blocks("docs/migrating.md") if block.language == "yaml"]
    repository, release, application = yaml.safe_load_all("---\n".join(examples))
    image = "--image=registry.example/net/ferrolb:1.2.3"
    answer = installed_by(FLUX, tmp_path).check(image)
    assert "deletes all pools" in str(answer["causes"])
    assert f"url: {repository['spec']['url']}\n" in steps(answer)
    for name in ("chart", "version"):
        assert f".{name}: {release['spec']['chart']['spec'][name]}\n" in steps(answer)
    answer = installed_by(ARGO_CD, tmp_path).check(image)
    for name, value in application["spec"]["source"].items():
        assert f"spec.source.{name}: {value}\n" in steps(answer)


def test_the_chart_of_an_unreleased_build_has_a_plus_in_its_version(tmp_path):
    answer = installed_by(FLUX, tmp_path).check("--image=localhost/ferrolb:1.2.3-0123456789ab")
    assert "version: 1.2.3+0123456789ab" in steps(answer)


def test_a_kustomization_gets_and_loses_an_images_entry(tmp_path):
    saved = installed_by(KUSTOMIZE, tmp_path).images("mirror:5000/metallb/{}:v0.16.1@sha256:00")
    mark(saved.objects["IPAddressPool/lan"], **KUSTOMIZE)
    lines = steps(saved.check("--image=localhost/ferrolb:1.2.3")).splitlines()
    indented = [line[1:] for line in lines if line.startswith("#  ")]
    assert yaml.safe_load("\n".join(indented))["images"][1] == {
        "name": "mirror:5000/metallb/speaker",
        "newName": "localhost/ferrolb-speaker",
        "newTag": "1.2.3",
    }
    assert "remove the lines" in steps(saved.images("ferrolb-{}:1").check("--back"))


@pytest.mark.parametrize("tool", [FLUX, ARGO_CD])
def test_the_way_back_names_metallbs_chart_and_former_version(tmp_path, tool):
    saved = switch(installed_by(tool, tmp_path))
    saved.workload("controller")["spec"]["replicas"] = 2
    answer = saved.check("--back")
    assert answer["code"] == "works"
    for words in ("replicas: 1", "https://metallb.github.io/metallb", ": 0.16.1"):
        assert words in steps(answer)


def test_the_way_back_warns_that_flux_reinstalls_a_renamed_chart(tmp_path):
    saved = switch(installed_by(FLUX, tmp_path), chart="ferrolb")
    assert saved.check("--back")["code"] == "chartRenamed"


@both_tools
@pytest.mark.parametrize("flags", [[], ["--back"]])
def test_pools_of_the_replaced_chart_stop_it_until_they_are_kept(tmp_path, tool, protection, flags):
    saved = installed_by(tool, tmp_path)
    if flags:
        switch(saved)
    mark(saved.objects["IPAddressPool/lan"], **tool)
    answer = saved.check(*flags)
    assert (answer["status"], answer["code"]) == (1, "configurationDeleted")
    assert "one commit" not in str(answer["do"])
    mark(saved.objects["IPAddressPool/lan"], annotations=protection)
    assert "one commit" in steps(saved.check(*flags))


@both_tools
def test_frr_k8s_with_a_router_stops_the_switch_until_it_is_kept(tmp_path, tool, protection):
    saved = installed_by(tool, tmp_path).make("apps/v1", "DaemonSet", "lb-frr-k8s", tool)
    assert "frrk8s.enabled" not in steps(saved.check())
    answer = saved.bgp("frr-k8s").check()
    assert (answer["status"], answer["code"]) == (1, "frrK8sDeleted")
    mark(saved.objects["DaemonSet/lb-frr-k8s"], annotations=protection)
    assert "frrk8s.enabled: true" in steps(saved.check())


def test_frr_containers_do_not_hinder_bfd_as_the_chart_removes_them(tmp_path):
    answer = installed_by(FLUX, tmp_path).bgp("frr", bfdProfile="fast").check()
    assert codes_of(answer) == {"managedByGitOps", "frrUnused"}


@pytest.mark.parametrize(
    ("mode", "component", "code"),
    [
        ("disabled", "controller", "webhookNotReached"),
        ("enabled", "controller", "works"),
        ("disabled", "webhook-server", "works"),
    ],
)
def test_an_unpruned_webhook_needs_a_controller_that_answers(tmp_path, mode, component, code):
    saved = Saved(tmp_path)
    saved.container("controller")["args"].append(f"--webhook-mode={mode}")
    pod = saved.workload("controller")["spec"]["template"]
    saved.make("v1", "Pod", "c", pod["metadata"], spec=pod["spec"], status={"phase": "Running"})
    saved.make("v1", "Service", "hooks", spec={"selector": {"component": component}})
    meta = {"labels": {"kubernetes.io/service-name": "hooks"}}
    endpoints = [{"addresses": ["10.1.0.2"]}]
    fields = {"endpoints": endpoints, "ports": [{"port": 9443}]}
    saved.make("discovery.k8s.io/v1", "EndpointSlice", "hooks", meta, **fields)
    webhook = {
        "rules": [{"apiGroups": ["metallb.io"]}],
        "clientConfig": {"service": {"name": "hooks", "namespace": "metallb-system"}},
    }
    kind = ("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration")
    saved.make(*kind, "metallb-webhook-configuration", webhooks=[webhook])
    assert saved.check()["code"] == code
