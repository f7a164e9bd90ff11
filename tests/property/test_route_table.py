"""The table of all routes, Service by Service, against the same computed at once."""

from ipaddress import IPv4Address, IPv4Network

from hypothesis import given
from hypothesis import strategies as st

from ferrolb.decisions.announce import RouteTable, routes_by_peer
from ferrolb.model import BgpPeer, Community, Route, ServiceKey

ROUTERS = ("one", "two")
PEERS = [
    BgpPeer(name=name, my_asn=1, peer_asn=2, address=IPv4Address("10.0.0.1")) for name in ROUTERS
]

routes = st.builds(
    Route,
    prefix=st.integers(0, 3).map(lambda number: IPv4Network((number, 32))),
    communities=st.frozensets(st.integers(1, 3).map(Community)),
    local_pref=st.integers(0, 2),
)
told = st.dictionaries(
    st.sampled_from(ROUTERS),
    st.lists(routes, min_size=1, max_size=3, unique_by=lambda route: route.prefix).map(tuple),
)


@given(st.lists(st.tuples(st.integers(0, 3), told), max_size=12))
def test_changes_add_up_to_what_is_told(
    changes: list[tuple[int, dict[str, tuple[Route, ...]]]],
) -> None:
    table = RouteTable()
    now: dict[int, dict[str, tuple[Route, ...]]] = {}
    known: dict[str, dict[IPv4Network, Route]] = {name: {} for name in ROUTERS}
    for number, each in changes:
        now[number] = each
        for router, prefix, route in table.set(ServiceKey("default", str(number)), each):
            if route is None:
                del known[router][prefix]
            else:
                known[router][prefix] = route
    whole = routes_by_peer(now.values(), PEERS)
    for name in ROUTERS:
        assert set(known[name].values()) == set(whole[name]) == set(table.routes_of(name))
    for number in now:
        table.set(ServiceKey("default", str(number)), {})
    assert not any(vars(table).values()), "nothing remains of a router without routes"
