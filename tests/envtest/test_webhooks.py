"""MetalLB's webhooks as a real API server asks them: what kubectl's user sees.

With MetalLB's definitions, roles and webhook configuration, of an old and a new version. Only where
the API server reaches us is changed: no Pod runs here, so no Service leads to one.
"""

import json
import shlex
from collections.abc import Iterator
from typing import Any

import pytest
import yaml
from tests.envtest.webhooks import can_be_made, reached_at
from tests.support.api_server import Kind
from tests.support.cluster import Cluster, free_port, pool, running_cluster, wait_until
from tests.support.examples import blocks, is_shown
from tests.support.metallb_published import MISSING, NEWEST, published
from tests.support.webhook_caller import NAMESPACE

PROGRAMS = ("Deployment", "DaemonSet")


@pytest.fixture(scope="module", params=["v0.13.12-native", f"{NEWEST}-native"])
def cluster(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Cluster]:
    manifest = published(request.param)
    if not manifest:
        pytest.skip(MISSING)
    with running_cluster(tmp_path_factory.mktemp("webhooks"), kind=Kind.REAL) as up:
        port = free_port()
        objects = [reached_at(port, one) for one in manifest if one["kind"] not in PROGRAMS]
        text = yaml.safe_dump_all(objects)
        up.kubectl("apply", "--server-side", "--force-conflicts", "-f", "-", stdin=text)
        up.start_controller(f"--webhook-port={port}", f"--kubeconfig={account(up)}")
        wait_until("a pool can be made", lambda: can_be_made(up, pool("first", "192.0.2.0/24")))
        yield up


def account(cluster: Cluster) -> str:
    """Write a kubeconfig of the service account that MetalLB's controller has."""
    content = yaml.safe_load(cluster.kubeconfig.read_text())
    token = cluster.kubectl("create", "token", "controller", "-n", NAMESPACE).strip()
    content["users"][0]["user"] = {"token": token}
    path = cluster.folder / "controller.kubeconfig"
    path.write_text(yaml.safe_dump(content))
    return str(path)


def refused(cluster: Cluster, obj: dict[str, Any]) -> str:
    return cluster.kubectl("apply", "-f", "-", stdin=json.dumps(obj), ok=False)


def test_good_pools_are_made_and_bad_ones_refused_with_their_field(cluster):
    cluster.apply(pool("second", "198.51.100.0/24"))
    said = refused(cluster, pool("third", "203.0.113.0/24", "192.0.2.7"))
    assert "denied the request: parsing address pool third: invalid CIDR" in said
    assert "(spec.addresses[1])" in said
    assert "overlaps with already defined CIDR" in refused(cluster, pool("x", "198.51.100.7/32"))


def test_the_manuals_example_is_refused_as_shown(cluster):
    example = next(one.text for one in blocks("docs/install.md") if one.heading == "Webhooks")
    command, shown = example.removeprefix("$ kubectl ").split("\n", 1)
    cluster.apply(pool("lan", "192.168.100.5-192.168.100.29"))
    said = cluster.kubectl(*shlex.split(command), ok=False)
    assert is_shown(said, shown), said


def test_a_pool_elsewhere_is_refused_and_the_right_place_named(cluster):
    elsewhere = pool("p", "203.0.113.0/24")
    elsewhere["metadata"]["namespace"] = "default"
    assert f"must be created in {NAMESPACE} namespace" in refused(cluster, elsewhere)


def peer(name: str, version: str, **spec: Any) -> dict[str, Any]:
    return {
        "apiVersion": f"metallb.io/{version}",
        "kind": "BGPPeer",
        "metadata": {"name": name, "namespace": NAMESPACE},
        "spec": {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.1", **spec},
    }


def test_peers_of_both_versions_are_made_listed_and_refused(cluster):
    new = peer("new", "v1beta2", vrf="red")
    cluster.apply(peer("old", "v1beta1", holdTime="90s"), new)
    for version in ("v1beta1", "v1beta2"):
        items = cluster.get(f"bgppeers.{version}.metallb.io", "-n", NAMESPACE)["items"]
        assert [one["apiVersion"] for one in items] == [f"metallb.io/{version}"] * 2
        new, old = (one["spec"] for one in items)
        assert (new.get("vrf"), old["holdTime"]) == ("red" if version == "v1beta2" else None, "90s")
        said = refused(cluster, peer("bad", version, peerAddress="1.1.1"))
        assert 'invalid BGPPeer address "1.1.1"' in said


def test_a_bfd_profile_in_use_is_kept(cluster):
    profile = {
        "apiVersion": "metallb.io/v1beta1",
        "kind": "BFDProfile",
        "metadata": {"name": "fast", "namespace": NAMESPACE},
        "spec": {},
    }
    user = peer("user", "v1beta2", peerAddress="192.0.2.9", bfdProfile="fast")
    cluster.apply(profile, user)
    delete = ("delete", "bfdprofile", "fast", "-n", NAMESPACE)
    assert "used by BGPPeer user" in cluster.kubectl(*delete, ok=False)
    cluster.kubectl("delete", "bgppeer", "user", "-n", NAMESPACE)
    cluster.kubectl(*delete)


def test_a_legacy_pool_of_the_old_version_is_made_and_listed(cluster):
    definition = cluster.get("customresourcedefinition", "addresspools.metallb.io")
    if definition["spec"]["conversion"]["strategy"] != "Webhook":
        return  # later versions of MetalLB do not have the kind; this is ours
    old = {
        "apiVersion": "metallb.io/v1alpha1",
        "kind": "AddressPool",
        "metadata": {"name": "legacy", "namespace": NAMESPACE},
        "spec": {"protocol": "layer2", "addresses": ["203.0.113.0/28"]},
    }
    cluster.apply(old)
    for version in ("v1alpha1", "v1beta1"):
        [found] = cluster.get(f"addresspools.{version}.metallb.io", "-n", NAMESPACE)["items"]
        assert found["spec"]["addresses"] == ["203.0.113.0/28"]
