"""These tests run inside a guest with Debian's kernel: `make test-datapath`."""

import os
from collections.abc import Iterator
from contextlib import closing

import pytest
from tests.datapath.cluster import Cluster


@pytest.fixture(scope="session")
def site() -> Iterator[Cluster]:
    if not os.environ.get("FERROLB_GUEST"):
        pytest.skip("runs only in the guest of `make test-datapath`")
    with closing(Cluster()) as made:
        yield made


@pytest.fixture
def cluster(site: Cluster) -> Iterator[Cluster]:
    """No node has rules, and clients send to n1."""
    site.reset()
    yield site
    site.close_connections()
