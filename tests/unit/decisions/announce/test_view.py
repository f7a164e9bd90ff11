from dataclasses import replace
from ipaddress import ip_network

from tests.support.announcing import B_WINS, A, B, ad, ends, leader, make_node, match, prefer
from tests.support.announcing import make_view as view
from tests.support.builders import make_pool, make_pools, make_service

from ferrolb.decisions.announce import (
    Announce,
    NodeVerdicts,
    View,
    decide,
    find_unannounced,
    is_moved,
)
from ferrolb.decisions.announce.view import MAX_ELIGIBILITIES
from ferrolb.model import L2Advertisement, NodeName, PoolName, parse_address

SERVICE = make_service(status=B_WINS)


def ips(*texts):
    return tuple(parse_address(text) for text in texts)


def test_an_empty_view_knows_nothing():
    assert View() == View()
    assert View().everybody == ()
    assert View().covered_pools() == frozenset()
    assert NodeVerdicts().leader is None


def test_the_index_goes_along_while_the_pools_are_the_same():
    first = view(ad())
    assert replace(first, members=frozenset({A})).index is first.index
    moved = replace(first, pools=make_pools(make_pool("pool", "10.99.0.0/24")))
    assert moved.index is not first.index
    assert not isinstance(decide(SERVICE, ends(A), moved, node=B), Announce)


def test_addresses_are_found_at_the_ends_of_ranges_and_not_beyond():
    pools = (
        make_pool("a", "10.0.0.3-10.0.0.9", "2001:db8::/127"),
        make_pool("b", "10.0.0.10/32", "10.0.0.1/32"),
    )
    some = view(pools=pools).index
    found = {text: some.pool_of(ips(text)) for text in (
        "10.0.0.0", "10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.9", "10.0.0.10", "10.0.0.11",
        "2001:db7:ffff:ffff:ffff:ffff:ffff:ffff", "2001:db8::", "2001:db8::1", "2001:db8::2", "::",
    )}  # fmt: skip
    assert [found[text] for text in found] == [
        None, "b", None, "a", "a", "b", None, None, "a", "a", None, None
    ]  # fmt: skip
    assert some.pool_of(ips("10.0.0.3", "2001:db8::1")) == "a"
    assert some.pool_of(ips("10.0.0.10", "2001:db8::1")) is None
    assert some.pool_of(ips("10.0.0.3", "2001:db8::2")) is None


def test_what_is_remembered_is_bounded_and_stays_true():
    wanted = frozenset({A, B})
    ads = tuple(L2Advertisement(name=f"ad{n}", nodes=wanted) for n in range(MAX_ELIGIBILITIES + 5))
    # the view must hold what it remembers
    some = replace(view(), advertisements={PoolName("pool"): ads})
    for one in ads:
        assert some.eligibility((one,)).candidates == (A, B)
    assert len(some._eligibilities) <= MAX_ELIGIBILITIES
    assert some.eligibility((ads[0],)) is some.eligibility((ads[0],))


def test_pools_whose_every_service_may_be_announced():
    pools = tuple(make_pool(name, f"10.0.{n}.0/24") for n, name in enumerate("abcde"))
    some = view(
        ad("1", ipAddressPools=["a"]),
        ad("2", ipAddressPools=["b"], serviceSelectors=[match(x="y")]),
        ad("3", ipAddressPools=["c"], on=NodeName("nobody")),
        pools=pools,
    )
    some = replace(some, routed_pools=frozenset({PoolName("e")}))
    assert some.covered_pools() == {"a", "e"}


def test_a_member_without_a_node_is_a_candidate_only_where_it_is_listed():
    nodeless = NodeName("zz")
    some = view(ad(), nodes=(make_node(A),), members=(A, nodeless))
    assert some.everybody == (A, nodeless)
    listing = (L2Advertisement(name="x", nodes=frozenset({nodeless})),)
    assert some.eligibility(listing).candidates == (nodeless,)


def test_addresses_have_moved_unless_they_are_the_same_in_any_order():
    one, two = ips("10.0.0.1", "2001:db8::1")
    assert not is_moved((one, two), (two, one))
    assert is_moved((one,), (two,))
    assert is_moved((one,), (one, two))
    assert is_moved((one, one), (one,))


def test_beside_metallb_0_16_1_no_node_is_preferred():
    preference = ad(preferredNodeSelectors=prefer((100, match(node=A))))
    assert leader(view(preference), SERVICE) == A
    assert leader(view(preference, mixed=True), SERVICE) == B


def test_beside_metallb_0_16_1_a_shared_address_is_announced_whatever_selects_its_services():
    shared = make_service(status=B_WINS, labels={"app": "x"}, sharing="key")
    choosy = ad(serviceSelectors=[match(app="x")])
    other = ad(serviceSelectors=[match(app="y")])
    assert leader(view(choosy), shared) is None
    assert leader(view(choosy, mixed=True), shared) == B
    assert find_unannounced(shared, ends(A), view(choosy, mixed=True)) is None
    assert leader(view(other, mixed=True), shared) is None


def test_a_subnet_is_pooled_if_it_has_one_address_of_a_pool():
    index = view(pools=[make_pool("a", "10.0.0.3-10.0.0.4", "10.0.0.8/31")]).index
    pooled = [n for n in range(0, 12, 2) if index.overlaps(ip_network(f"10.0.0.{n}/31"))]
    assert pooled == [2, 4, 8]
    assert not index.overlaps(ip_network("::/0"))
