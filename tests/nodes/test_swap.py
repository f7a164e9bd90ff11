"""MetalLB's manifest and ours take each other's place while a client goes on asking."""

import pytest
import yaml
from tests.nodes.conftest import MANIFEST, PROGRAMS, wait_installed
from tests.nodes.metallb_manifests import objects_of
from tests.nodes.traffic import asked_meanwhile
from tests.support.cluster import pool
from tests.support.metallb_published import FOLDER, MISSING

pytestmark = pytest.mark.alone

METALLB = "metallb-v0.15.3-native.yaml"


def service_writes(cluster):
    """Return how many requests to write a Service there were, also those that changed nothing."""
    return sum(n for name, n in cluster.writes().items() if name.partition("/")[0] == "services")


def with_cpu_request(objects):
    """As docs/migrating.md says: a starting Pod stalls a speaker without one."""
    (speakers,) = (one for one in objects if one["kind"] == "DaemonSet")
    (speaker,) = speakers["spec"]["template"]["spec"]["containers"]
    speaker["resources"] = {"requests": {"cpu": "100m"}}
    return objects


@pytest.mark.skipif(not (FOLDER / METALLB).exists(), reason=MISSING)
def test_swap_with_metallbs_manifest_loses_no_request_and_writes_no_service(cluster, web):
    def other_services():
        selector = "--field-selector=metadata.name!=metallb-webhook-service"
        return cluster.get("services", "-A", selector)["items"]

    before = other_services()
    theirs = with_cpu_request(objects_of(METALLB, PROGRAMS))
    ours = MANIFEST.read_text(encoding="utf-8")
    for index, manifest in enumerate((yaml.safe_dump_all(theirs), ours)):
        written = service_writes(cluster)
        with asked_meanwhile(cluster, web):
            cluster.apply(manifest)
            wait_installed(cluster)
        # MetalLB's webhooks go on being answered, whichever manifest installed them
        cluster.apply(pool(f"after-{index}", f"203.0.113.{128 + index}/32"))
        assert service_writes(cluster) - written == 1  # kubectl's, of the webhooks' Service
    assert other_services() == before
