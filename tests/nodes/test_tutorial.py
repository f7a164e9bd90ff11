"""The tutorial from an empty cluster on, followed as it is written."""

import pytest
from tests.nodes.conftest import MANIFEST, running_nodes
from tests.support.examples import Reader

WITHOUT_A_REGISTRY = {
    "dist/ferrolb.yaml": str(MANIFEST),
    "--image=nginx --port=80": "--image=localhost/backend:1 --port=8080",
    "--target-port=80": "--target-port=8080",
}


@pytest.mark.long
def test_the_tutorial(tmp_path_factory: pytest.TempPathFactory) -> None:
    with running_nodes(tmp_path_factory.mktemp("tutorial")) as cluster:
        Reader(cluster, cluster.lab, WITHOUT_A_REGISTRY).follow("docs/tutorial.md")
