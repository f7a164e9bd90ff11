from dataclasses import replace

import pytest
from tests.support.announcing import A_WINS, B_WINS, A, B, ad, ends, make_node, match
from tests.support.announcing import make_view as view
from tests.support.builders import make_service
from tests.support.routing import bgp_ad, parse_routing

from ferrolb.decisions.announce import View, find_unannounced
from ferrolb.decisions.config import BgpReach
from ferrolb.model import AddressRanges, Endpoints, Extent, NodeName, PoolName

SERVICE = make_service(status=B_WINS, from_pool="lan")
LOCAL = make_service(status=B_WINS, local=True)
PREFIX = f'no node may announce ["{B_WINS}"]: '
LABEL = "node.kubernetes.io/exclude-from-external-load-balancers"
HINT = "(--ignore-exclude-lb on controller and speakers overrides it)"


def message(service, endpoints, some: View) -> str | None:
    found = find_unannounced(service, endpoints, some)
    return None if found is None else found.message


def why(some: View, service=SERVICE, endpoints=None) -> str | None:
    text = message(service, endpoints, some)
    if text is None:
        return None
    assert text.startswith(PREFIX)
    return text.removeprefix(PREFIX)


def test_nothing_to_say_where_somebody_may():
    assert why(view(ad())) is None
    assert why(view(ad()), LOCAL) is None
    assert why(view(ad()), LOCAL, ends(A)) is None
    assert why(view(ad()), SERVICE, ends(anywhere=True)) is None


@pytest.mark.parametrize(
    "service",
    [
        make_service(status=B_WINS, load_balancer=False),
        make_service(status=B_WINS, lb_class="other"),
        make_service(),
        make_service(status="203.0.113.77"),  # from another load balancer
        make_service(hostnames=["a.example"]),
    ],
)
def test_nothing_to_say_where_nothing_is_to_be_announced(service):
    assert why(view(), service) is None


def test_nothing_to_say_of_a_pool_that_routers_are_told_of():
    assert why(replace(view(), routed_pools=frozenset({PoolName("pool")}))) is None
    assert why(replace(view(), routed_pools=frozenset({PoolName("other")}))) is not None


B_OUT = (make_node(A), make_node(B, excluded=True))


@pytest.mark.parametrize(
    ("some", "text"),
    [
        (view(), 'no advertisement selects the address pool "pool"'),
        (view(ad(ipAddressPools=["x"])), 'no advertisement selects the address pool "pool"'),
        (view(ad(), nodes=()), "there is no node"),
        (view(ad(), pools=()), "no address pool holds them all"),
        (
            view(ad("far", nodeSelectors=[match(rack="9")])),
            'no node matches the node selectors of advertisement "far"',
        ),
        (
            view(
                ad("y", serviceSelectors=[match(a="b")]), ad("x", serviceSelectors=[match(c="d")])
            ),
            'advertisements "x" "y" of the address pool "pool": no service selector matches',
        ),
        (
            view(ad("x", on=B), nodes=B_OUT),
            'every node of advertisement "x" is out of the election: '
            f'not selected by any of them: "iris1"; excluded by the label {LABEL} {HINT}: "iris2"',
        ),
        (
            view(ad("x"), nodes=(make_node(A, out=True), make_node(B, excluded=True))),
            'every node of advertisement "x" is out of the election: '
            f'excluded by the label {LABEL} {HINT}: "iris2"; network unavailable: "iris1"',
        ),
        (
            view(ad("x"), members=()),
            'every node of advertisement "x" is out of the election: '
            'no speaker there: "iris1" "iris2"',
        ),
    ],
)
def test_which_rule_excludes_what(some, text):
    assert why(some) == text


def test_a_shared_address_and_service_selectors():
    shared = make_service(status=B_WINS, sharing="key", labels={"a": "b"})
    some = view(ad("x", serviceSelectors=[match(a="b")]), ad("all"))
    text = (
        'advertisement "x" with service selectors cannot announce a shared address '
        "(only beside speakers of MetalLB 0.16.1 and older)"
    )
    assert why(some, shared) == text


def test_endpoints_where_they_are_known():
    assert why(view(ad()), SERVICE, Endpoints()) == "no endpoint is usable"
    text = (
        'every node of advertisement "x" is out of the election: not selected by any of them: '
        '"iris2"; no usable endpoint there, which the policy Local asks for: "iris1"'
    )
    assert why(view(ad("x", on=A)), LOCAL, ends(B)) == text


def test_many_nodes_are_counted_and_the_text_is_short():
    nodes = [make_node(NodeName(f"n{'ö' * 200}{n:03}"), out=True) for n in range(100)]
    text = message(SERVICE, None, view(ad(), nodes=nodes))
    assert text is not None
    assert text.endswith("...")
    assert len(text.encode()) <= 1024
    nodes = [make_node(NodeName(f"n{n:03}"), out=True) for n in range(100)]
    assert (why(view(ad(), nodes=nodes)) or "").endswith('"n009" and 90 more')


def test_two_addresses_are_both_named():
    both = make_service(status=f"{A_WINS},2001:db8::1")
    text = message(both, None, view())
    assert text is not None
    assert text.startswith(f'no node may announce ["{A_WINS}" "2001:db8::1"]: ')


def test_missing_interface_is_named_if_no_eligible_node_has_it():
    lost = frozenset({"ETH0"})
    on_one = replace(view(ad(interfaces=["ETH0"])), lost_interfaces={A: lost})
    on_both = replace(on_one, lost_interfaces={A: lost, B: lost})
    assert why(on_one, SERVICE, ends(A)) is None
    assert 'interface "ETH0" of advertisement "ad"' in str(why(on_one, LOCAL, ends(A)))
    assert 'interface "ETH0"' in str(why(on_both, SERVICE, ends(A)))
    assert '"eth0, eth1"' in str(why(view(ad(interfaces=["eth0, eth1"])), SERVICE, ends(A)))


def test_missing_endpoints_are_reported_with_bgp_too():
    routed = replace(view(), routed_pools=frozenset({PoolName("pool")}))
    assert why(routed, SERVICE, ends()) == "no endpoint is usable"
    assert why(routed, SERVICE, ends(A)) is None


def labelled(some, service=SERVICE, endpoints=None, **more):
    """Return the metric's label and the event's text."""
    found = find_unannounced(service, endpoints, some, **more)
    return found and f"{found.reason}: {found.message.removeprefix(PREFIX)}"


@pytest.mark.parametrize(
    ("some", "service", "label"),
    [
        (view(ad(), pools=()), SERVICE, "noPool"),
        (view(), SERVICE, "noAdvertisement"),
        (view(ad(serviceSelectors=[match(a="b")])), SERVICE, "noAdvertisement"),
        (view(ad(), nodes=()), SERVICE, "noEligibleNode"),
        (view(ad(on="nobody")), SERVICE, "noEligibleNode"),
        (view(ad(on=B), nodes=B_OUT), SERVICE, "noEligibleNode"),
        (view(ad(on=B), members=[A]), SERVICE, "noSpeaker"),
        (view(ad(on=B), members=[A]), LOCAL, "noEligibleNode"),
        (view(ad(), members=[B]), LOCAL, "noSpeaker"),
    ],
)
def test_the_metrics_label(some, service, label):
    assert find_unannounced(service, ends(A), some).reason == label


def test_a_misspelt_interface_is_told_with_the_remedy():
    some = view(ad(on=A, interfaces=["ETH0"]), lost={A: frozenset({"ETH0"})})
    assert labelled(some, SERVICE, ends(A)) == (
        'noInterface: the interface "ETH0" of advertisement "ad" is missing, down or excluded on '
        'every eligible node ("iris1"); write each name in spec.interfaces exactly as `ip link` '
        "shows it there, or remove that field"
    )


def test_a_nodes_own_address_needs_that_node():
    nodes = (replace(make_node(A), internal_ips=(B_WINS,)), make_node(B))
    only = (
        'noEligibleNode: only node "iris1" may, whose InternalIP it is, but the L2Advertisements '
        "do not let it"
    )
    assert labelled(view(ad(), nodes=nodes), LOCAL, ends(A)) is None
    assert labelled(view(ad(on=B), nodes=nodes)) == f"{only}: not selected by any of them"
    assert labelled(view(ad(), nodes=nodes), LOCAL, ends(B)) == (
        f"{only}: no usable endpoint there, which the policy Local asks for"
    )


def bgp_reach(name, *nodes, obstacle="", **spec):
    [advertisement] = parse_routing(bgp_ad(name, **spec)).advertisements_of("pool")
    return BgpReach(advertisement, frozenset(nodes), obstacle)


def test_each_bgp_advertisement_says_why_it_reaches_no_router():
    some = view(nodes=B_OUT)
    useless = [
        bgp_reach("x", obstacle="no peer"),
        bgp_reach("y", A, serviceSelectors=[match(a="b")]),
        bgp_reach("z", B),
    ]
    assert labelled(some, reach={"pool": useless}) == (
        'noRouter: BGPAdvertisement "x" reaches no router: no peer; BGPAdvertisement "y" reaches '
        'no router: the Service needs labels that match its serviceSelectors ("a in (b)"); '
        f'BGPAdvertisement "z" reaches no router: all of its nodes have the label {LABEL}; '
        "remove the label, or start controller and speakers with --ignore-exclude-lb"
    )
    matching = make_service(status=B_WINS, labels={"a": "b"})
    assert labelled(some, matching, reach={"pool": useless}) is None
    for working in bgp_reach("partly", A, B), bgp_reach("on-unknown-nodes"):
        assert labelled(some, reach={"pool": [*useless, working]}) is None


def test_with_both_protocols_both_must_fail():
    reach = {"pool": [bgp_reach("x", obstacle="no peer")]}
    assert labelled(view(ad()), reach=reach) is None
    assert labelled(view(ad(), nodes=()), reach=reach) == (
        'noEligibleNode: there is no node. BGPAdvertisement "x" reaches no router: no peer'
    )


def test_a_last_valid_version_is_named_if_it_may_not_announce_a_new_address():
    ips = SERVICE.addresses_in_status
    extent = Extent(by_exit={}, limited=AddressRanges.of(ips, among=ips))
    [valid] = view(ad()).advertisements["pool"]
    some = replace(view(), advertisements={"pool": (replace(valid, extent=extent),)})
    assert labelled(some) == (
        'noAdvertisement: the address pool "pool" or its advertisement "ad" is invalid, and a last '
        "valid version announces nothing new: correct the invalid object"
    )
