"""From each earlier release to this one and back, under traffic; `make test-upgrades` runs it."""

from contextlib import nullcontext

import pytest
from tests.nodes.conftest import MANIFEST, TAG, running_nodes, wait_installed
from tests.nodes.releases import RELEASES, manifest_of, write_images
from tests.nodes.traffic import asked_meanwhile, serve_web, unbroken
from tests.support.cluster import pool, service, wait_until

pytestmark = pytest.mark.alone

WITH_RECORDS = ("0.6.0",)
"""Beside these releases no address moves, so no connection may break."""


@pytest.fixture(scope="module")
def images(tmp_path_factory):
    return write_images(tmp_path_factory.mktemp("releases"))


def addresses(cluster):
    return {
        one["metadata"]["name"]: [entry["ip"] for entry in ingress]
        for one in cluster.get("services")["items"]
        if (ingress := one["status"]["loadBalancer"].get("ingress"))
    }


def running_tags(cluster):
    pods = cluster.get("pods", "-n=metallb-system")["items"]
    return {pod["spec"]["containers"][0]["image"].rpartition(":")[2] for pod in pods}


def add_service(cluster, name):
    cluster.apply(service(name))
    wait_until(f"{name} has an address", lambda: cluster.address(name))


@pytest.mark.parametrize("release", RELEASES)
def test_upgrade_and_rollback_lose_no_request_and_change_no_address(images, release, tmp_path):
    with running_nodes(tmp_path, images) as cluster:
        cluster.apply(manifest_of(release))
        wait_installed(cluster)
        web = serve_web(cluster)
        cluster.apply(pool("others", "203.0.113.0/28"))
        for name in ("gap-1", "gap-2", "b", "a"):
            add_service(cluster, name)
        cluster.kubectl("delete", "service", "gap-1", "gap-2")  # assigning anew would fill these

        steps = {
            "upgrade": (MANIFEST.read_text(), TAG),
            "rollback": (manifest_of(release), release),
        }
        for step, (manifest, tag) in steps.items():
            before = addresses(cluster)
            kept = unbroken(cluster, web) if release in WITH_RECORDS else nullcontext()
            with asked_meanwhile(cluster, web), kept:
                cluster.apply(manifest)
                wait_installed(cluster)
                wait_until(f"only {tag} runs", lambda tag=tag: running_tags(cluster) == {tag})
                add_service(cluster, step)
            after = addresses(cluster)
            assert after.pop(step) not in before.values()
            assert after == before
