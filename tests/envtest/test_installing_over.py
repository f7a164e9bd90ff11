"""The manual's commands over an installed MetalLB, and where Pod Security is enforced."""

import json
import os
import re
from collections.abc import Iterator

import pytest
import yaml
from tests.integration.own_manifest import MANIFEST, PROGRAMS, workload
from tests.support.api_server import Kind, wait_served
from tests.support.cluster import Cluster, pool, running_cluster
from tests.support.frr_k8s_cluster import DEFINITION
from tests.support.installers import Helm, objects_in, pod_of
from tests.support.manual import REPOSITORY, Administrator, Terminal, documented
from tests.support.metallb_published import MISSING, NEWEST, published
from tests.support.metallb_release import FRR_K8S, frr_k8s_objects, own_objects, write_metallb_chart
from tests.support.repetitions import IS_LONG
from tests.support.routing import peer_object
from tests.support.webhook_caller import CONVERSION

from ferrolb.model.crds import load_crds
from ferrolb.sandbox.envtest import find_binaries

SYSTEM = "-n=metallb-system"
PEERS = "bgppeers.metallb.io"
ARGO_CD = "--field-manager=argocd-controller"
PUBLISHED = ("v0.13.12-frr", "v0.14.9-native", "v0.15.3-frr", f"{NEWEST}-frr-k8s")


@pytest.fixture
def cluster(tmp_path) -> Iterator[Cluster]:
    """Without definitions."""
    with running_cluster(tmp_path, kind=Kind.REAL) as up:
        up.delete_definitions()
        yield up


def metallbs_manifest(name):
    """Return a published manifest; without a name, what matters of one here."""
    if name:
        return published(name) or pytest.skip(MISSING)
    [peers] = [one for one in load_crds() if one["metadata"]["name"] == PEERS]
    peers["metadata"] = {"name": PEERS}
    peers["spec"] |= CONVERSION
    return [peers, *map(workload, PROGRAMS)]


def install_metallb(cluster, objects, *flags):
    """Apply the objects, and add the authority as MetalLB's controller does."""
    cluster.kubectl("apply", *flags, "-f=-", stdin=yaml.safe_dump_all(objects))
    authority = cluster.kubectl(
        "config", "view", "--raw", "-o=jsonpath={..certificate-authority-data}"
    )
    change = {"spec": {"conversion": {"webhook": {"clientConfig": {"caBundle": authority}}}}}
    for one in objects:
        if "webhook" in one.get("spec", {}).get("conversion", {}):
            name, patch = one["metadata"]["name"], json.dumps(change)
            cluster.kubectl(
                "patch", "crd", name, "--field-manager=controller", "--type=merge", "-p", patch
            )
    cluster.kubectl("delete", "validatingwebhookconfigurations", "--all")  # no Pod answers them
    wait_served(cluster.kubeconfig, PEERS)
    cluster.apply(peer_object())


def assert_replaced(cluster, prefix=""):
    """The peer is still there, and needs no webhook; the programs are FerroLB's alone."""
    assert len(cluster.get("bgppeers.v1beta1.metallb.io", SYSTEM)["items"]) == 1
    for name, kind in PROGRAMS.items():
        [container] = cluster.get(kind, prefix + name, SYSTEM)["spec"]["template"]["spec"][
            "containers"
        ]
        assert container["image"].startswith("localhost/ferrolb:")


def sync_like_argo_cd(cluster, objects):
    """Apply with `ServerSideApply=true`, and with the sync options of each object."""
    usual = []
    for one in objects.values():
        annotations = one["metadata"].get("annotations", {})
        options = annotations.get("argocd.argoproj.io/sync-options", "").split(",")
        text = yaml.safe_dump(one)
        if "Replace=true" in options:
            exists = cluster.kubectl("get", "--ignore-not-found", "-f=-", stdin=text)
            cluster.kubectl("replace" if exists else "create", ARGO_CD, "-f=-", stdin=text)
        elif "ServerSideApply=false" in options:
            cluster.kubectl("apply", ARGO_CD, "-f=-", stdin=text)
        else:
            usual.append(one)
    flags = ("--server-side", "--force-conflicts", ARGO_CD)
    cluster.kubectl("apply", *flags, "-f=-", stdin=yaml.safe_dump_all(usual))


@pytest.mark.rule("MIG-4")
@pytest.mark.parametrize("flags", [["--server-side"], []] if IS_LONG else [["--server-side"]])
@pytest.mark.parametrize("name", ["", *(PUBLISHED if IS_LONG else ())])
def test_server_side_apply_replaces_metallb(cluster, tmp_path, name, flags):
    install_metallb(cluster, metallbs_manifest(name), *flags)
    commands = documented("migrating.md", "Apply on the server side")
    terminal = Terminal(cluster, tmp_path / "checkout")
    terminal.paste(*commands, commands[-1])
    assert_replaced(cluster)


@pytest.mark.rule("MIG-4")
@pytest.mark.parametrize("source", ["manifest", "chart"])
def test_argo_cd_replaces_metallb_without_preparation(cluster, source):
    install_metallb(cluster, metallbs_manifest(""), "--server-side", ARGO_CD)
    is_chart = source == "chart"
    sync_like_argo_cd(cluster, Helm().render() if is_chart else objects_in(MANIFEST.read_text()))
    assert_replaced(cluster, "metallb-" if is_chart else "")


@pytest.fixture(params=[3, 4] if IS_LONG else [4])
def terminal(cluster, tmp_path, request) -> Terminal:
    """MetalLB's release is installed with frr-k8s, and has a pool."""
    chart = write_metallb_chart(tmp_path / "metallb", own_objects(), frr_k8s_objects())
    found = Terminal(cluster, tmp_path / "checkout", helm=request.param)
    found.paste(f"helm install metallb {chart} {SYSTEM}")
    wait_served(cluster.kubeconfig)
    cluster.apply(pool("lan", "192.0.2.0/24"))
    return found


def speakers_configuration(*routers):
    """Return what MetalLB's speaker writes for frr-k8s, even without a BGPPeer."""
    selector = {"matchLabels": {"kubernetes.io/hostname": "n1"}}
    return {
        "apiVersion": "frrk8s.metallb.io/v1beta1",
        "kind": "FRRConfiguration",
        "metadata": {"name": "metallb-n1", "namespace": "metallb-system"},
        "spec": {"bgp": {"routers": list(routers)}, "nodeSelector": selector, "raw": {}},
    }


def frr_k8s_uids(cluster):
    kinds = "daemonset,serviceaccount,secret,clusterrole,clusterrolebinding"
    found = cluster.get(kinds, FRR_K8S, SYSTEM)["items"]
    found += cluster.get("frrconfigurations", SYSTEM)["items"]
    return [one["metadata"]["uid"] for one in found]


@pytest.mark.rule("MIG-5")
def test_chart_refuses_to_delete_or_bypass_frr_k8s_that_has_routes(cluster, terminal, tmp_path):
    cluster.apply(speakers_configuration({"asn": 64513}))
    before = frr_k8s_uids(cluster)
    plain = documented("migrating.md", "Upgrade MetalLB's Helm release")
    *careful, _wait = documented("migrating.md", "Keep frr-k8s")
    for upgrade in (plain[-1], f"{plain[-1]} --set fullnameOverride=other"):
        assert "routers would lose their routes" in terminal.paste(plain[0], upgrade, ok=False)

    cluster.kubectl("annotate", "daemonset", FRR_K8S, SYSTEM, "helm.sh/resource-policy=keep")
    refusal = terminal.paste(careful[-1], ok=False)
    terminal.paste(re.search("kubectl annotate .*", refusal)[0])
    assert "--set frrk8s.enabled=true" in terminal.paste(*plain, ok=False)
    assert terminal.paste(f"helm history metallb {SYSTEM} -o json").count('"revision"') == 1

    terminal.paste(careful[-1])
    assert frr_k8s_uids(cluster) == before
    back = {3: f"upgrade metallb {tmp_path}/metallb --reset-values", 4: "rollback metallb"}
    terminal.paste(f"helm {back[terminal.helm]} {SYSTEM}")
    assert frr_k8s_uids(cluster) == before


@pytest.mark.rule("MIG-5")
def test_frr_k8s_can_be_kept_and_left_later(cluster, terminal):
    cluster.apply(speakers_configuration({"asn": 64513}))
    before = frr_k8s_uids(cluster)
    terminal.paste(*documented("migrating.md", "Keep frr-k8s")[:-1])
    select_speakers, *_, remove = documented("migrating.md", "Leave frr-k8s")
    terminal.paste(select_speakers)
    assert frr_k8s_uids(cluster) == before
    terminal.paste(remove)
    assert "frr" not in cluster.kubectl("get", "crd,daemonsets,clusterroles", SYSTEM, "-o=name")
    assert cluster.get("ipaddresspools", SYSTEM)["items"]


@pytest.mark.rule("MIG-5")
def test_without_a_router_the_upgrade_removes_frr_k8s_but_never_the_pools(cluster, terminal):
    cluster.apply(speakers_configuration())
    save, upgrade = documented("migrating.md", "Upgrade MetalLB's Helm release")
    assert "all pools" in terminal.paste(save, f"{upgrade} --set crds.enabled=false", ok=False)
    assert "needs" in terminal.paste(f"{upgrade} --set frrk8s.enabled=true", ok=False)
    terminal.paste(upgrade, f"{upgrade} --set crds.enabled=false")
    left = cluster.kubectl("get", "crd,daemonsets", SYSTEM, "-o=name")
    assert FRR_K8S not in left
    assert DEFINITION not in left
    assert cluster.get("ipaddresspools", SYSTEM)["items"]


@pytest.fixture
def enforcing(tmp_path, monkeypatch) -> Iterator[Cluster]:
    """Its API server enforces the level `restricted` in each namespace without a label."""
    configuration = {
        "apiVersion": "pod-security.admission.config.k8s.io/v1",
        "kind": "PodSecurityConfiguration",
        "defaults": {"enforce": "restricted"},
    }
    admission = {
        "apiVersion": "apiserver.config.k8s.io/v1",
        "kind": "AdmissionConfiguration",
        "plugins": [{"name": "PodSecurity", "configuration": configuration}],
    }
    file, server = tmp_path / "admission.yaml", tmp_path / "kube-apiserver"
    file.write_text(yaml.safe_dump(admission))
    binaries = find_binaries(os.environ)
    flag = f"--admission-control-config-file={file}"
    server.write_text(f'#!/bin/sh\nexec {binaries.kube_apiserver} {flag} "$@"\n')
    server.chmod(0o755)
    monkeypatch.setenv("KUBEBUILDER_ASSETS", str(tmp_path))
    with running_cluster(tmp_path, kind=Kind.REAL) as up:
        up.delete_definitions()
        yield up


@pytest.mark.rule("DEP-7")
def test_helm_steps_admit_the_pods_where_pod_security_is_enforced_by_default(enforcing, tmp_path):
    def create(program, *, ok=True):
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": program}}
        text = json.dumps(pod | {"spec": pod_of(Helm().render(), program)})
        return enforcing.kubectl("create", SYSTEM, "--dry-run=server", "-f=-", stdin=text, ok=ok)

    enforcing.kubectl(
        "replace",
        "-f=-",
        stdin=json.dumps(
            {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "metallb-system"}}
        ),
    )
    assert "violates PodSecurity" in create("speaker", ok=False)
    terminal = Terminal(enforcing, tmp_path / "checkout")
    no_pods = {"controller": {"enabled": False}, "speaker": {"enabled": False}}  # none would run
    (terminal.folder / "values.yaml").write_text(yaml.safe_dump(no_pods))
    terminal.paste(*documented("install.md", "Helm"))
    for program in PROGRAMS:
        create(program)


@pytest.mark.parametrize(
    ("way", "field", "setting"),
    [
        ("Helm", "args", "--failover-time=5s"),
        ("the manifest", "env", {"name": "FERROLB_FAILOVER_TIME", "value": "5s"}),
    ],
)
def test_a_setting_survives_the_upgrade(cluster, tmp_path, way, field, setting):
    admin = Administrator(cluster, tmp_path)
    admin.install(way, is_waiting=False)
    admin.change_setting(way)
    admin.upgrade(way)
    [speakers] = cluster.get("daemonsets", SYSTEM)["items"]
    [speaker] = speakers["spec"]["template"]["spec"]["containers"]
    assert speaker["image"] == f"{REPOSITORY}:next"
    assert setting in speaker[field]
