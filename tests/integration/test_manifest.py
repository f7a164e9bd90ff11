"""`deploy/ferrolb.yaml` on a cluster without anything, and over a MetalLB that runs there."""

from collections.abc import Iterator
from typing import Any

import pytest
import yaml
from tests.integration.own_manifest import MANIFEST, NAMESPACE, PROGRAMS, workload
from tests.roles.metallb import metallb_manifests
from tests.support.cluster import Cluster, pool, running_cluster


@pytest.fixture
def cluster(tmp_path) -> Iterator[Cluster]:
    with running_cluster(tmp_path) as up:
        up.delete_definitions()
        up.kubectl("delete", "namespace", NAMESPACE, "--ignore-not-found")
        yield up


def install(cluster: Cluster) -> list[str]:
    """Do what the manual says; return what became of each object."""
    lines = cluster.kubectl("apply", "-f", str(MANIFEST)).splitlines()
    return [line.split()[-1] for line in lines]


def programs(cluster: Cluster) -> dict[str, Any]:
    """Return the specs of both programs."""
    return {
        name: cluster.get(kind, name, "-n", NAMESPACE)["spec"] for name, kind in PROGRAMS.items()
    }


@pytest.mark.rule("REQ-21")
def test_one_apply_installs_everything_on_a_fresh_cluster(cluster):
    objects = list(yaml.safe_load_all(MANIFEST.read_text()))
    assert install(cluster) == ["created"] * len(objects)
    cluster.apply(pool("lan", "192.0.2.0/24"))
    assert install(cluster) == ["unchanged"] * len(objects)


@pytest.mark.parametrize("way", [["apply"], ["apply", "--server-side"], ["create"]])
def test_it_takes_the_place_of_a_running_metallb(cluster, way):
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}}
    theirs = [namespace, *metallb_manifests(), *map(workload, PROGRAMS)]
    cluster.kubectl(*way, "-f", "-", stdin=yaml.safe_dump_all(theirs))
    install(cluster)
    found = programs(cluster)
    assert found["controller"]["strategy"] == {"type": "Recreate"}  # never two that give addresses
    for name, spec in found.items():
        [container] = spec["template"]["spec"]["containers"]
        assert container["image"].startswith("localhost/ferrolb:")
        assert container["command"] == [f"/{name}"]
    rules = cluster.get("role", "controller", "-n", NAMESPACE)["rules"]
    secrets = [verb for rule in rules if "secrets" in rule["resources"] for verb in rule["verbs"]]
    assert "get" in secrets
    assert "delete" not in secrets  # as MetalLB's role allows
