"""Members that ping each other many times a second."""

from random import Random

import pytest
from tests.support.gossip_network import GossipNetwork, address_of, claim

from ferrolb.model import NodeName
from ferrolb.protocols.gossip import MemberHeard, Membership, MemberState, SuspectsChanged
from ferrolb.protocols.gossip.messages import encode_message


class WatchingNetwork(GossipNetwork):
    """Members that watch; `lazy` ones do not."""

    lazy = frozenset[int]()
    settle_s = 2  # each second costs hundreds of pings

    def cluster(self, count):
        hosts = super().cluster(count)
        assert len(hosts[0].live) == count
        return hosts

    def make_member(self, number):
        is_lazy = number in self.lazy
        member = Membership(
            self._settings,
            name=NodeName(f"n{number}"),
            address=address_of(number),
            keyring=None,
            random=Random(self._random.random()),
            meta=b"" if is_lazy else b"quick",
        )
        if not is_lazy:
            member.watch(lambda meta: meta == b"quick")
        return member


def suspicions(network, number):
    """Return when a member's suspicions changed, and to what."""
    events = network.hosts[f"n{number}"].events
    return [(at, set(item.names)) for at, item in events if isinstance(item, SuspectsChanged)]


@pytest.mark.parametrize("count", [2, 5, 8])
def test_all_members_suspect_a_dead_one_within_a_third_of_a_second(count):
    network = WatchingNetwork()
    network.cluster(count)
    died = network.now
    network.crash(1)
    network.run(1)
    for number in range(2, count + 1):
        ((at, names),) = suspicions(network, number)
        assert names == {"n1"}
        assert 0.2 < at - died < 0.32


@pytest.mark.parametrize("count", [2, 3, 8])
def test_a_member_that_only_hears_or_only_speaks_is_suspected(count):
    for cut in (WatchingNetwork.mute, WatchingNetwork.deafen):
        network = WatchingNetwork()
        network.cluster(count)
        cut(network, 1)
        network.run(0.35)
        assert any("n1" in names for _, names in suspicions(network, 2))


@pytest.mark.parametrize("seed", range(3))
def test_four_members_that_die_together_are_all_suspected_soon(seed):
    """Two of them have lost both of their nearest neighbours."""
    network = WatchingNetwork(seed)
    network.cluster(5)
    network.run(1)
    for number in range(2, 6):
        network.crash(number)
    network.run(0.37)
    assert suspicions(network, 1)[-1][1] == {"n2", "n3", "n4", "n5"}


def test_a_judge_that_stood_still_suspects_nobody():
    network = WatchingNetwork()
    network.cluster(3)
    for _ in range(5):
        network.freeze(1)
        network.run(0.4)
        network.thaw(1)
        network.run(2)
    assert suspicions(network, 1) == []


def test_a_crash_is_noticed_as_fast_after_a_quick_restart():
    network = WatchingNetwork()
    network.cluster(3)
    for _ in range(3):
        died, known = network.now, len(suspicions(network, 1))
        network.crash(2)
        network.run(2, until=lambda known=known: len(suspicions(network, 1)) > known)
        assert network.now - died < 0.32
        network.run(0.1)
        network.add(2, join=[1, 3])
        network.run(2)


def test_a_member_that_watches_nobody_is_watched():
    network = WatchingNetwork()
    network.lazy = frozenset({1})
    network.cluster(3)
    died = network.now
    network.crash(1)
    network.run(0.35)
    assert [names for _, names in suspicions(network, 2)] == [{"n1"}]
    assert network.now - died < 0.4
    states = {item.name: item.state for item in network.hosts["n2"].membership.members}
    assert states["n1"] is MemberState.SUSPECT


def test_the_first_of_many_members_that_watches_does_not_ping_them_all():
    """An update begins with one: in a large cluster it would have no time for anything else."""
    network = WatchingNetwork()
    network.lazy = frozenset(range(2, 31))
    first, *_ = network.cluster(30)
    before = first.sent
    network.run(1)
    assert 300 < first.sent - before < 500


def test_who_was_never_heard_is_not_suspected_in_a_hurry():
    """Any sender can claim members that do not exist."""
    network = WatchingNetwork()
    member = network.cluster(3)[0].membership
    for number in range(10, 15):
        member.on_datagram(encode_message(claim(number)), address_of(99), now=network.now)
    network.run(0.8)
    assert suspicions(network, 1) == []


@pytest.mark.rule("MON-2")
@pytest.mark.parametrize(
    ("make", "count", "error_s"), [(WatchingNetwork, 8, 0.06), (GossipNetwork, 3, 3)]
)
def test_all_members_know_when_a_member_crashed(make, count, error_s):
    network = make()
    _, *others = network.cluster(count)
    died = network.now
    network.crash(1)
    network.run(10)
    for host in others:
        assert host.membership.silent_since("n1") == pytest.approx(died, abs=error_s)
        assert host.membership.silent_since("n2") is None


def test_an_attended_member_is_heard_and_revived_after_it_was_declared_dead():
    network = WatchingNetwork()
    host, _ = network.cluster(2)
    host.membership.attend(["n1", "n2", "unknown"])
    network.partition([1], [2])
    network.run(10)
    assert host.live == {"n1"}
    network.heal()
    network.run(0.5)
    assert any(isinstance(event, MemberHeard) for _, event in host.events)
    assert host.live == {"n1", "n2"}


def test_a_member_that_has_left_pings_no_more():
    network = WatchingNetwork()
    host, _ = network.cluster(2)
    network.leave(1)
    network.run(2)
    assert host.membership.next_deadline() is None
