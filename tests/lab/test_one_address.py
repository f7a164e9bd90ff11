"""The recipe for a web and a mail server on one address, with traffic."""

import json

import pytest
from tests.support.examples import Reader
from tests.support.lab_cluster import LabCluster, lab_options

from ferrolb.sandbox.lab import Lab

ADDRESS = "192.168.100.200"
CLIENT = "10.99.0.1"


def assert_served_by(cluster, node):
    cluster.wait_status("mail", node)
    cluster.wait_status("www", node)
    assert cluster.wait_owner(ADDRESS) == node
    mail = cluster.curl(ADDRESS, port=25)
    assert (mail["pod"], mail["client"]) == ("mail", CLIENT)
    assert cluster.curl(ADDRESS)["pod"] == "www"


@pytest.mark.long
def test_the_mail_server_sees_its_client_also_after_its_pod_has_moved(tmp_path_factory):
    folder = tmp_path_factory.mktemp("lab")
    with Lab.up(lab_options(root=folder, nodes=2)) as lab:
        cluster = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        cluster.wait_members()
        Reader(cluster, lab).follow("docs/recipes/one-address.md")
        first = cluster.get("pod", "mail")["spec"]["nodeName"]
        assert_served_by(cluster, first)

        (second,) = {"n1", "n2"} - {first}
        cluster.kubectl("delete", "pod", "mail")
        assert cluster.curl(ADDRESS)["pod"] == "www"
        placed = json.dumps({"spec": {"nodeName": second}})
        cluster.kubectl("run", "mail", "--image=mail", "--port=1025", f"--overrides={placed}")
        assert_served_by(cluster, second)
