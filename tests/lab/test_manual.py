"""The manual's configuration for BIRD. `tests/nodes/test_manual.py` follows the other pages."""

import os
import shutil

import pytest
from tests.support.examples import Reader
from tests.support.lab_cluster import LabCluster, lab_options
from tests.support.manual import ROUTERS, start_router

from ferrolb.sandbox.lab import Lab


@pytest.mark.skipif(
    os.getuid() != 0 or not shutil.which("bird", path="/usr/sbin"), reason="needs root and bird"
)
def test_bird(tmp_path_factory: pytest.TempPathFactory) -> None:
    folder = tmp_path_factory.mktemp("lab")
    with Lab.up(lab_options(name="manual", root=folder)) as lab:
        cluster = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        cluster.wait_members()
        start_router("BIRD", lab)
        Reader(cluster, lab).follow_section(ROUTERS, "Peer with a router")
