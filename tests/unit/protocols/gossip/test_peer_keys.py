"""One cluster with members that derive different keys from the same secret."""

import hashlib
from itertools import permutations
from random import Random

import pytest
from tests.support.gossip_network import GossipNetwork, address_of, keyring_of

from ferrolb.model import NodeName
from ferrolb.protocols.gossip import LAN, ForeignKeys, JoinFailed, Keyring, Membership, derive_key
from ferrolb.protocols.gossip.messages import Ping, encode_message
from ferrolb.protocols.gossip.peer_keys import PeerKeys
from ferrolb.speaker.members import settings
from ferrolb.speaker.options import GossipOptions

OURS, EARLIER, OLD, NEW = "this release", "FerroLB 0.9.0", "MetalLB 0.16.1", "MetalLB 0.16.2"


def keys_beside(*releases):
    return ForeignKeys.USUAL if OLD in releases else ForeignKeys.ALTERNATIVE


class Releases(GossipNetwork):
    def __init__(self, folder):
        super().__init__()
        self.secret = b"the secret of a cluster"
        self.folder = folder
        self.releases = {}

    def keyring(self, release) -> Keyring:
        if release == NEW:
            return keyring_of(hashlib.sha256(self.secret).digest())
        if release != OURS:
            return keyring_of(derive_key(self.secret))
        (self.folder / "secretkey").write_bytes(self.secret)
        ip = address_of(1).ip
        gossip = GossipOptions(bind_address=ip, labels="a", secret_folder=self.folder)
        return settings.keyring_of(gossip, settings.secret_of(gossip))

    def make_member(self, number):
        release = self.releases[number]
        is_ferrolb = release in (OURS, EARLIER)
        member = Membership(
            LAN,
            name=NodeName(f"n{number}"),
            address=address_of(number),
            keyring=self.keyring(release),
            random=Random(number),
            meta=b"ferrolb/1" if is_ferrolb else b"",
        )
        if is_ferrolb:
            member.keep_lifelines(bool)
            member.check_ports(lambda: {f"n{one}": address_of(one) for one in self.releases})
        return member

    def start(self, number, release, *join, seconds=3):
        self.releases[number] = release
        host = self.add(number, join=join)
        self.run(seconds)
        return host

    def unreadable(self, *releases):
        return sum(
            self.hosts[f"n{number}"].membership.drops.get("undecryptable", 0)
            for number, release in self.releases.items()
            if release in releases
        )

    def assert_one_quiet_cluster(self):
        before = self.unreadable(OURS, EARLIER, OLD, NEW)
        since = self.now
        self.run(40)
        assert self.unreadable(OURS, EARLIER, OLD, NEW) == before
        for number, release in self.releases.items():
            host = self.hosts[f"n{number}"]
            assert host.live == set(self.hosts)
            assert not [name for at, name in host.left() if at > since]
            assert not [event for _, event in host.events if isinstance(event, JoinFailed)]
            assert not host.membership.blocked_transports
            if release == OURS:
                assert host.membership.foreign_keys is keys_beside(*self.releases.values())
                assert "undecryptable" not in host.membership.drops


@pytest.fixture
def network(tmp_path):
    return Releases(tmp_path)


@pytest.mark.parametrize("size", [1, 22, 32, 172])
@pytest.mark.parametrize("other", [EARLIER, OLD, NEW])
@pytest.mark.parametrize("order", [1, -1])
def test_either_side_joins_with_any_secret(network, other, order, size):
    network.secret = Random(size).randbytes(size)
    first, second = (OURS, other)[::order]
    network.start(1, first)
    network.start(2, second, 1)
    network.assert_one_quiet_cluster()
    assert network.unreadable(EARLIER, OLD) == 0
    assert network.unreadable(NEW) <= 1


@pytest.mark.parametrize("is_crash", [False, True])
@pytest.mark.parametrize(("first", "last"), list(permutations([EARLIER, OLD, NEW], 2)))
def test_each_node_changes_its_release_twice(network, first, last, is_crash):
    for number in (1, 2, 3):
        network.start(number, first, 1)
    for release in (OURS, last):
        for number in (1, 2, 3):
            if not is_crash:
                network.leave(number)
                network.run(1)
            network.kill(number)
            network.run(0.1)
            network.start(number, release, number % 3 + 1)
            network.assert_one_quiet_cluster()
            assert network.unreadable(EARLIER, OLD) == 0


@pytest.mark.parametrize(("first", "then"), [(OLD, NEW), (NEW, OLD), (NEW, EARLIER)])
def test_a_peer_returns_with_the_other_key_before_it_is_missed(network, first, then):
    network.start(1, OURS)
    network.start(2, first, 1)
    network.kill(2)
    network.start(2, then, 1)
    network.assert_one_quiet_cluster()


@pytest.mark.parametrize("release", [OLD, NEW])
def test_the_release_of_a_member_known_by_hearsay_is_found_out_at_once(network, release):
    network.start(1, release)
    network.start(2, OURS, 1)
    late = network.start(3, OURS, 2, seconds=0.03)
    assert late.live == {"n1", "n2", "n3"}
    assert late.membership.foreign_keys is keys_beside(release)


def test_pings_are_relayed_from_one_key_to_the_other(network):
    for number, release in enumerate((OURS, OURS, NEW), 1):
        network.start(number, release, 1)
    network.partition([2], [3])
    network.assert_one_quiet_cluster()
    assert {member.incarnation for member in network.hosts["n1"].membership.members} == {1}


@pytest.mark.parametrize("release", [OURS, OLD, NEW])
def test_another_secret_stays_out(network, release):
    ours = network.start(1, OURS)
    network.secret = b"another"
    stranger = network.start(2, release, 1)
    network.join(1, [2])
    network.run(5)
    assert (ours.live, stranger.live) == ({"n1"}, {"n2"})
    assert ours.membership.drops["undecryptable"]


def test_pings_of_many_non_members_are_answered_in_their_key_and_displace_no_member(network):
    ours = network.start(1, OURS).membership
    network.start(2, NEW, 1)
    ring = network.keyring(NEW)
    ping = Ping(sequence=1, node="n1", source=None, source_node="")
    for number in range(10, 400):
        ours.on_datagram(ring.seal(encode_message(ping), b""), address_of(number), now=network.now)
        (ack,) = ours.datagrams_to_send()
        assert ring.open(ack.payload, b"")
    network.assert_one_quiet_cluster()


@pytest.mark.parametrize(
    ("is_foreign", "is_only_key", "follows"),
    [(True, False, True), (False, False, False), (False, True, True)],
)
def test_our_own_members_get_the_other_key_only_if_they_must(
    network, is_foreign, is_only_key, follows
):
    usual, peer = network.keyring(OURS), address_of(2)
    keys = PeerKeys(usual)
    keys.on_alive(peer, is_foreign=is_foreign)
    keys.on_used(peer, usual.alternative, is_only_key=is_only_key)
    keys.on_alive(peer, is_foreign=is_foreign)
    assert keys.keyring_for(peer) is (usual.alternative if follows else usual)
    assert keys.next_to_ask() is None
    keys.on_used(peer, usual)
    assert keys.keyring_for(peer) is usual


def test_the_keys_of_128_non_members_are_remembered_for_a_while(network):
    usual, guests = network.keyring(OURS), [address_of(number) for number in range(129)]
    keys = PeerKeys(usual)
    for guest in guests:
        keys.lend(guest, usual.alternative, until=10)
    for now, remembered in (9.9, guests[1:]), (10, []):
        keys.expire(now=now)
        assert [guest for guest in guests if keys.keyring_for(guest) is not usual] == remembered
