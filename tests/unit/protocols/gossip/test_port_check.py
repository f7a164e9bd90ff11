"""Which peers are reported as answering by only one of TCP and UDP."""

import pytest
from tests.support.gossip_network import GossipNetwork, address_of

from ferrolb.protocols.gossip import Transport

# Not imported, so that a change of the code fails a test.
PEERS_MAX = 4

NAMED_S = 22


class Network(GossipNetwork):
    def __init__(self, size=3) -> None:
        super().__init__()
        self.peers = {f"n{number}": address_of(number) for number in range(1, size + 1)}
        self.closed = {Transport.TCP: self.connections.rejecting, Transport.UDP: set()}

    def make_member(self, number):
        member = super().make_member(number)
        member.check_ports(lambda: self.peers)
        return member

    def _loses(self, name):
        return name in self.closed[Transport.UDP] or super()._loses(name)

    def blocked(self):
        running = ((name, host.membership) for name, host in self.hosts.items() if host.is_up)
        return {name: one.blocked_transports for name, one in running if one.blocked_transports}


@pytest.mark.parametrize("transport", Transport)
@pytest.mark.parametrize("is_from_the_start", [False, True])
def test_a_blocked_protocol_is_named_until_it_is_open(transport, is_from_the_start):
    network = Network()
    network.closed[transport].update(["n2"] if is_from_the_start else [])
    network.cluster(3)
    network.closed[transport].add("n2")
    network.run(NAMED_S)
    named = {"n2": transport}
    expected = {"n1": named, "n2": {"n1": transport, "n3": transport}, "n3": named}
    assert not network.run(30, until=lambda: network.blocked() != expected)
    network.closed[transport].clear()
    network.run(4)
    assert not network.blocked()


@pytest.mark.parametrize("transport", Transport)
def test_where_all_have_the_firewall_each_names_a_few(transport):
    network = Network(8)
    network.cluster(8)
    network.closed[transport].update(network.peers)
    network.run(40)
    assert [len(peers) for peers in network.blocked().values()] == 8 * [PEERS_MAX]


@pytest.mark.parametrize("fault", ["crash", "kill", "freeze", "leave", "mute"])
def test_a_speaker_that_is_away_or_returns_is_not_named(fault):
    network = Network()
    network.cluster(3)
    getattr(network, fault)(2)
    assert not network.run(40, until=network.blocked)
    network.heal()
    network.thaw(2) if fault == "freeze" else network.add(2, join=[1])
    assert not network.run(40, until=network.blocked)


def test_lost_datagrams_are_no_firewall():
    network = Network()
    network.cluster(3)
    network.loss = 0.3
    assert not network.run(600, until=network.blocked)


def test_a_removed_peer_is_forgotten():
    network = Network()
    network.cluster(3)
    network.closed[Transport.UDP].add("n2")
    network.run(NAMED_S)
    del network.peers["n2"]
    network.run(2)
    assert list(network.blocked()) == ["n2"]
