"""BGP on any input: sliced, damaged, or just long."""

from contextlib import suppress
from ipaddress import IPv4Network, IPv6Network

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.bgp_peers import NODE_HOPS, PLAIN, V4, V6, Cable, node, router
from tests.support.bgp_table import read_table

from ferrolb.model import Community, IPNetwork
from ferrolb.protocols.bgp import AddressFamily, BgpError, Drop, PathAttributes, SessionTerms, State
from ferrolb.protocols.bgp.adj_rib_out import AdjRibOut, Outbound
from ferrolb.protocols.bgp.framing import Framer
from ferrolb.protocols.bgp.prefixes import encode_prefix
from ferrolb.protocols.bgp.update import decode_update

FAMILIES = frozenset((V4, V6))
MESSAGES = [row.sent for rows in read_table().values() for row in rows]
"""Seeds that reach deeper than random bytes."""

networks4 = st.builds(
    lambda bits, length: IPv4Network((bits >> (32 - length) << (32 - length), length)),
    st.integers(0, 2**32 - 1),
    st.integers(0, 32),
)
networks6 = st.builds(
    lambda bits, length: IPv6Network((bits >> (128 - length) << (128 - length), length)),
    st.integers(0, 2**128 - 1),
    st.integers(0, 128),
)
numbers = st.integers(0, 2**32 - 1)
communities = st.builds(Community, numbers) | st.builds(
    Community, numbers, numbers, numbers, is_large=st.just(value=True)
)
attributes = st.builds(
    PathAttributes,
    multi_exit_disc=st.none() | numbers,
    local_pref=st.none() | numbers,
    communities=st.frozensets(communities, max_size=5),
)


def decode_prefix(prefix, family):
    """Convert a prefix from its encoding in a BGP UPDATE to an IP network."""
    address = prefix[1:].ljust(family.bits // 8, b"\0")
    if family is AddressFamily.IPV4:
        return IPv4Network((address, prefix[0]))
    return IPv6Network((address, prefix[0]))


@st.composite
def damaged(draw: st.DrawFn) -> bytes:
    """A message of the table with some bytes replaced."""
    data = bytearray(draw(st.sampled_from(MESSAGES)))
    for at in draw(st.lists(st.integers(16, max(16, len(data) - 1)), max_size=4)):
        if at < len(data):
            data[at] = draw(st.integers(0, 255))
    return bytes(data)


def established() -> Cable:
    return Cable(node(families=FAMILIES), router()).connect()


@pytest.mark.rule("B-55")
@given(st.lists(damaged() | st.binary(max_size=80), max_size=4), st.integers(1, 30))
def test_slices_make_no_difference(messages: list[bytes], size: int) -> None:
    """And whatever comes, the machine either stays up or says why not, and can start again."""
    data = b"".join(messages)
    whole, sliced = established(), established()
    events = whole.node.on_bytes(whole.node_end, data, now=1.0)
    pieces = []
    for at in range(0, len(data), size):
        pieces += sliced.node.on_bytes(sliced.node_end, data[at : at + size], now=1.0)
    assert str(pieces) == str(events)
    assert whole.node.counters == sliced.node.counters
    if any(isinstance(event, Drop) for event in events):
        assert whole.node.state is State.IDLE
        assert whole.node.next_deadline() == 1.5
    else:
        assert whole.node.state is State.ESTABLISHED


@pytest.mark.rule("B-55")
@given(st.binary(min_size=4, max_size=200), st.booleans(), st.booleans())
def test_any_update_is_read_or_refused(body: bytes, is_internal: bool, has_four: bool) -> None:
    terms = SessionTerms(is_internal=is_internal, has_four_octet_as=has_four)
    with suppress(BgpError):
        update = decode_update(body, terms)
        assert bool(update.announced) == (update.attributes is not None)


@given(networks4 | networks6)
def test_prefixes_keep_their_value(network: IPNetwork) -> None:
    family = V4 if network.version == 4 else V6
    assert decode_prefix(encode_prefix(network), family) == network


@given(
    st.sampled_from(AddressFamily).flatmap(
        lambda family: st.tuples(
            st.just(family),
            st.dictionaries(networks4 if family is V4 else networks6, attributes, max_size=12),
        )
    ),
    st.booleans(),
    st.sampled_from((4096, 65535)),
)
def test_what_is_written_is_read_the_same(
    routes: tuple[AddressFamily, dict[IPNetwork, PathAttributes]], is_internal: bool, most: int
) -> None:
    family, wanted = routes
    terms = SessionTerms(is_internal=is_internal)
    outbound = Outbound(terms=terms, asn=64513, next_hops=NODE_HOPS, max_bytes=most)
    rib = AdjRibOut(family)
    for network, each in wanted.items():
        rib.announce(encode_prefix(network), each)
    framer = Framer()
    framer.max_bytes = most
    found = {}
    for message in rib.take_updates(outbound):
        for _, body in framer.feed(message):
            update = decode_update(body, terms)
            assert update.flaws == ()
            for prefix in update.announced[family]:
                found[decode_prefix(prefix, family)] = update.attributes
    assert found == {
        network: outbound.complete(each, NODE_HOPS[family]) for network, each in wanted.items()
    }


@given(
    st.lists(
        st.tuples(st.integers(0, 5), st.sampled_from((None, PLAIN, PathAttributes(local_pref=1)))),
        max_size=30,
    ),
    st.sets(st.integers(0, 30)),
)
def test_the_peer_ends_up_with_what_is_wanted(
    changes: list[tuple[int, PathAttributes | None]], pauses: set[int]
) -> None:
    """Whenever updates are sent, and however often routes change in between."""
    terms = SessionTerms(is_internal=True)
    outbound = Outbound(terms=terms, asn=1, next_hops=NODE_HOPS)
    rib, wanted, table = AdjRibOut(V4), {}, {}
    for at, (number, each) in enumerate([*changes, (0, PLAIN)]):
        prefix = encode_prefix(IPv4Network((number << 8, 32)))
        if each is None:
            rib.withdraw(prefix)
            wanted.pop(prefix, None)
        else:
            rib.announce(prefix, each)
            wanted[prefix] = each.local_pref or 100
        if at in pauses or at == len(changes):
            for message in rib.take_updates(outbound):
                update = decode_update(message[19:], terms)
                for gone in update.withdrawn.get(V4, ()):
                    del table[gone]
                for new in update.announced.get(V4, ()):
                    table[new] = update.attributes.local_pref
    assert table == wanted
