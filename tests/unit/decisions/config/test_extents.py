"""What a last valid version still announces; `property/test_memory.py` has what it must not."""

from ipaddress import ip_address

import pytest
from tests.support.announcing import match
from tests.support.last_valid import Cluster, made

BAD = {"nodeSelectors": [{"matchExpressions": [{"key": "rack", "operator": "typo"}]}]}
PEER = made("BGPPeer", "inside", myASN=1, peerASN=1, peerAddress="10.9.0.1")
FIRST = "10.0.0.1"
SECOND = "10.0.1.1"

both_kinds = pytest.mark.parametrize("kind", ["L2Advertisement", "BGPAdvertisement"])


def pool(name, *addresses):
    return made("IPAddressPool", name, addresses=[f"{ip}/32" for ip in addresses])


def announced(cluster):
    return [ip for ip in (FIRST, SECOND) if cluster.seen(ip) != cluster.seen()]


@both_kinds
@pytest.mark.parametrize(("names", "expected"), [([], [FIRST, SECOND]), (["a"], [FIRST])])
def test_it_takes_on_a_new_pool_if_the_written_version_does(kind, names, expected):
    cluster = Cluster(PEER, pool("a", FIRST), made(kind, "ad"))
    cluster.apply(made(kind, "ad", ipAddressPools=names, **BAD))
    cluster.apply(pool("b", SECOND))
    assert announced(cluster) == expected
    assert not cluster.unsaved()


@both_kinds
def test_a_pool_that_grows_keeps_its_old_range(kind):
    cluster = Cluster(PEER, pool("a", FIRST), made(kind, "ad"))
    cluster.apply(made(kind, "ad", ipAddressPools=["b"], **BAD), pool("a", FIRST, SECOND))
    assert announced(cluster) == [FIRST]
    assert SECOND in cluster.speakers[0].errors[-1].text


@both_kinds
def test_a_speaker_that_missed_a_valid_range_announces_it_like_the_others(kind):
    cluster = Cluster(PEER, pool("a", FIRST), made(kind, "ad"))
    cluster.apply(pool("a", SECOND), missed_by=["n2"])
    cluster.apply(pool("a", "typo"))
    assert {node for node, *_ in cluster.seen(SECOND) - cluster.seen()} == {"n1", "n2"}


@pytest.mark.parametrize(
    "edit",
    [
        made("L2Advertisement", "ad"),
        made("BGPPeer", "public", myASN=1, peerASN=1, peerAddress="10.9.0.2"),
    ],
)
def test_an_invalid_pool_keeps_its_exits_when_the_others_get_more(edit):
    layer2 = made("L2Advertisement", "ad", interfaces=["lan"])
    routed = made("BGPAdvertisement", "ad")
    cluster = Cluster(PEER, pool("a", FIRST), pool("b", SECOND), layer2, routed)
    before = {ip: cluster.seen(ip) - cluster.seen() for ip in (FIRST, SECOND)}
    cluster.apply(pool("a", "typo"), edit)
    assert cluster.seen(FIRST) - cluster.seen() == before[FIRST]
    assert cluster.seen(SECOND) - cluster.seen() - before[SECOND]


@both_kinds
def test_a_pool_that_is_too_wide_does_not_speak_for_another(kind):
    cluster = Cluster(PEER, pool("a", FIRST), made(kind, "ad"))
    cluster.apply(made(kind, "ad", ipAddressPools=["a"], **BAD), pool("b", SECOND))
    cluster.apply(pool("a", FIRST, SECOND))
    assert announced(cluster) == [FIRST]


@pytest.mark.parametrize("spec", [{"aggregationLength": 22}, {"ipAddressPools": ["a"], **BAD}])
def test_a_range_without_routes_gets_none_when_services_keep_it_from_a_deleted_pool(spec):
    cluster = Cluster(PEER, pool("a", "typo"), made("BGPAdvertisement", "ad"))
    cluster.apply(made("BGPAdvertisement", "ad", **spec), pool("b", SECOND))
    cluster.apply(("IPAddressPool", "b"))
    cluster.restart()
    (advertisement,) = cluster.speakers[0].bgp.advertisements_of("b")
    assert advertisement.length_for(ip_address(SECOND)) is None


def rack_peer(address="10.9.0.2", racks="2", **spec):
    selectors = [match(rack=rack) for rack in racks]
    spec |= {"peerAddress": address, "nodeSelectors": selectors}
    return made("BGPPeer", "rack", myASN=1, peerASN=1, **spec)


def with_unreadable_advertisement(**spec):
    cluster = Cluster(PEER, rack_peer(), pool("a", FIRST), made("BGPAdvertisement", "ad", **spec))
    cluster.apply(made("BGPAdvertisement", "ad", ipAddressPoolSelectors=BAD["nodeSelectors"]))
    return cluster


def holding_back(cluster):
    return {one.node for one in cluster.speakers if "holds back" in one.errors[-1].text}


def test_a_conflict_of_peers_on_another_node_raises_no_alarm_here():
    cluster = with_unreadable_advertisement(peers=["rack"])
    cluster.apply(rack_peer("10.9.0.1"))
    assert not cluster.unsaved()
    assert not holding_back(cluster)


def test_a_conflict_of_peers_on_another_node_costs_no_route_once_it_is_corrected():
    cluster = with_unreadable_advertisement()
    expected = with_unreadable_advertisement()
    cluster.apply(rack_peer("10.9.0.1"))
    for each in (cluster, expected):
        each.apply(rack_peer(racks="12"))
    assert cluster.seen(FIRST) == expected.seen(FIRST)
    assert len(cluster.seen(FIRST) - cluster.seen()) == 4


def test_a_new_router_gets_nothing_and_only_its_nodes_say_so():
    cluster = with_unreadable_advertisement()
    cluster.apply(rack_peer("10.9.0.3"))
    assert holding_back(cluster) == {"n2"}
    cluster.apply(rack_peer("10.9.0.3", racks="12"))
    assert {fact[2][0] for fact in cluster.seen(FIRST) - cluster.seen()} == {"10.9.0.1"}
    assert not cluster.unsaved()


def test_a_route_that_a_restart_would_end_is_reported_as_not_saved():
    cluster = with_unreadable_advertisement()
    cluster.apply(rack_peer("10.9.0.3", passwordSecret={"name": "misspelt"}))
    assert "ad" in cluster.unsaved()
