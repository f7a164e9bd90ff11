"""The recipes that need only an API server and the controller, followed as they are written."""

from tests.support.cluster import running_cluster
from tests.support.examples import Reader


def test_the_recipes_for_addresses(tmp_path):
    with running_cluster(tmp_path) as cluster:
        cluster.start_controller()
        Reader(cluster).follow("docs/recipes/addresses.md")
        cluster.kubectl("delete", "service", "mail")
        Reader(cluster).follow("docs/recipes/one-address.md")
