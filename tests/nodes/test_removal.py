"""FerroLB is removed as its page says, and installed again."""

import pytest
from tests.nodes.conftest import MANIFEST, PATIENCE, wait_installed
from tests.nodes.traffic import WEB_POOL
from tests.support.uninstalling import uninstall

pytestmark = pytest.mark.alone


def test_removal_leaves_nothing_but_addresses_in_services(cluster, web):
    uninstall(cluster, MANIFEST.read_text(), timeout=PATIENCE)
    assert cluster.kubectl("get", "-f", str(MANIFEST), "--ignore-not-found") == ""
    kinds = "namespaces,customresourcedefinitions,clusterroles,clusterrolebindings,priorityclasses"
    hooks = "validatingwebhookconfigurations,mutatingwebhookconfigurations,apiservices"
    left = cluster.kubectl("get", f"{kinds},{hooks}", "-o=name")
    assert not [name for name in left.splitlines() if "metallb" in name or "ferrolb" in name]
    cluster.wait_silent(web)
    assert cluster.address("web") == web

    cluster.kubectl("apply", "-f", str(MANIFEST))
    wait_installed(cluster)
    cluster.apply(*WEB_POOL)
    assert cluster.wait_owner(web)
    assert cluster.curl(web)["client"]
