"""From the previous release to this one and back, under traffic; `make test-upgrades` runs it."""

import pytest
import yaml
from tests.nodes.conftest import MANIFEST, PATIENCE, TAG, running_nodes, wait_installed
from tests.nodes.releases import PREVIOUS_TAG, previous_manifest, write_previous_image
from tests.nodes.services import add_service, addresses
from tests.nodes.traffic import asked_meanwhile, serve_web, unbroken
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import FAILOVER_S

pytestmark = pytest.mark.alone


@pytest.fixture(scope="module")
def image(tmp_path_factory):
    return write_previous_image(tmp_path_factory.mktemp("release"))


def running_tags(cluster):
    pods = cluster.get("pods", "-n=metallb-system")["items"]
    return {pod["spec"]["containers"][0]["image"].rpartition(":")[2] for pod in pods}


def test_upgrade_and_rollback_lose_no_request_and_change_no_address(image, tmp_path):
    with running_nodes(tmp_path, image) as cluster:
        cluster.apply(previous_manifest(tmp_path))
        wait_installed(cluster)
        web = serve_web(cluster)
        cluster.apply(pool("others", "203.0.113.0/28"))
        for name in ("gap-1", "gap-2", "b", "a"):
            add_service(cluster, name)
        cluster.kubectl("delete", "service", "gap-1", "gap-2")  # assigning anew would fill these

        steps = {
            "upgrade": (MANIFEST.read_text(), TAG),
            "rollback": (previous_manifest(tmp_path), PREVIOUS_TAG),
        }
        for step, (manifest, tag) in steps.items():
            before = addresses(cluster)
            with asked_meanwhile(cluster, web), unbroken(cluster, web):
                cluster.apply(manifest)
                wait_installed(cluster)
                wait_until(f"only {tag} runs", lambda tag=tag: running_tags(cluster) == {tag})
                add_service(cluster, step)
            after = addresses(cluster)
            assert after.pop(step) not in before.values()
            assert after == before


def upgrade_only(cluster, node):
    """Apply today's manifest, but replace no speaker other than this node's."""
    objects = [*yaml.safe_load_all(MANIFEST.read_text())]
    (speakers,) = (one for one in objects if one["kind"] == "DaemonSet")
    speakers["spec"]["updateStrategy"] = {"type": "OnDelete"}
    cluster.apply(*objects)
    chosen = ("pods", "-n=metallb-system", "-l=component=speaker")
    chosen += (f"--field-selector=spec.nodeName={node}",)
    cluster.kubectl("delete", *chosen, PATIENCE)
    wait_until("the new speaker is there", lambda: cluster.get(*chosen)["items"])
    cluster.kubectl("wait", *chosen, "--for=condition=Ready", PATIENCE)


@pytest.mark.parametrize("dead", ["n1", "n2"], ids=["of-a-new-speaker", "of-an-old-speaker"])
def test_a_death_during_the_upgrade_leaves_one_node_for_both_families(image, dead, tmp_path):
    with running_nodes(tmp_path, image) as cluster:
        cluster.apply(previous_manifest(tmp_path))
        wait_installed(cluster)
        serve_web(cluster)
        cluster.apply(pool("both", "203.0.113.0/28", "fd00:100::/124"), advertisement("both"))
        for number in range(9):
            dual = {"selector": {"app": "web"}, "ipFamilyPolicy": "RequireDualStack"}
            cluster.apply(service(f"s{number}", **dual))
        wait_until("all have addresses", lambda: len(addresses(cluster)) == 10)
        groups = addresses(cluster)

        def owners(living):
            found = {}
            for name, ips in groups.items():
                found[name] = cluster.wait_owner(ips[0], among=living)
                cluster.assert_answering(ips[-1], found[name])
            return found

        nodes = {"n1", "n2", "n3"}
        upgrade_only(cluster, "n1")
        assert running_tags(cluster) == {PREVIOUS_TAG, TAG}
        before = owners(nodes)
        assert {*before.values()} == nodes
        cluster.lab.fault("power-off", dead)
        for ip in (groups[name][0] for name in groups if before[name] == dead):
            wait_until(  # during the failover time, stand-ins give the dead node's MAC address
                "another node answers",
                lambda ip=ip: cluster.nodes_answering(ip) - {dead},
                deadline_s=FAILOVER_S,
            )
        after = owners(nodes - {dead})
        moved = {name for name in groups if before[name] != after[name]}
        assert moved == {name for name in groups if before[name] == dead}
        assert {after[name] for name in moved} == nodes - {dead}
