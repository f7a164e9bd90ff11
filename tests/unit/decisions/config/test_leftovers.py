"""When an advertisement keeps a pool that it no longer selects, and when it must not."""

import pytest
from tests.support.last_valid import Cluster, key_of, made

KINDS = ("L2Advertisement", "BGPAdvertisement")
PEER = made("BGPPeer", "router", myASN=1, peerASN=1, peerAddress="10.9.0.1")
OLD = made("IPAddressPool", "old", addresses=["10.0.0.0/24"])
NEW = made("IPAddressPool", "new", addresses=["10.0.0.0/24"])
OTHER = made("IPAddressPool", "other", addresses=["10.0.1.0/24"])
ADDRESS = "10.0.0.1"

pytestmark = pytest.mark.parametrize("kind", KINDS)


def naming(kind, *pools, name="ad"):
    return made(kind, name, ipAddressPools=list(pools))


def announced(cluster):
    return cluster.seen(ADDRESS) - cluster.seen()


@pytest.mark.parametrize("arrived", [[NEW], []], ids=["invalid", "refused"])
def test_a_renamed_pool_stays_announced_through_restart_and_pruning(kind, arrived):
    cluster = Cluster(PEER, OLD, naming(kind, "old"))
    before = announced(cluster)
    cluster.apply(*arrived, naming(kind, "new"))
    cluster.restart()
    assert announced(cluster) == before
    cluster.apply(key_of(OLD), NEW)
    assert announced(cluster) == before
    assert not cluster.speakers[0].errors


def test_the_old_advertisement_may_be_pruned_long_before_the_old_pool(kind):
    cluster = Cluster(PEER, OLD, naming(kind, "old"))
    cluster.apply(NEW, naming(kind, "new", name="renamed"))
    cluster.apply((kind, "ad"))
    assert announced(cluster)


@pytest.mark.parametrize("names", [["other"], ["ghost"]])
def test_removing_a_name_withdraws_the_pool(kind, names):
    cluster = Cluster(PEER, OLD, OTHER, naming(kind, "old", "ghost"))
    cluster.apply(naming(kind, *names))
    assert not announced(cluster)


def test_the_pool_is_withdrawn_when_the_missing_one_turns_out_to_be_another(kind):
    cluster = Cluster(PEER, OLD, naming(kind, "old"))
    cluster.apply(naming(kind, "other"))
    cluster.apply(OTHER)
    assert not announced(cluster)


def test_an_overlap_by_mistake_announces_nothing_new(kind):
    (other_kind,) = set(KINDS) - {kind}
    cluster = Cluster(PEER, OLD, naming(other_kind, "old"))
    before = announced(cluster)
    cluster.apply(NEW, naming(kind, "new"))
    assert announced(cluster) == before


def test_a_namespace_admitted_by_label_needs_no_pool_annotation(kind):
    admitted = {"namespaces": ["shop"], "namespaceSelectors": [{"matchLabels": {"a": "b"}}]}
    pool = made("IPAddressPool", "old", addresses=["10.0.0.0/24"], serviceAllocation=admitted)
    assert announced(Cluster(PEER, pool, naming(kind, "old")))
