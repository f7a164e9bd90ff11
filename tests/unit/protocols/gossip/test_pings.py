"""Single pings, which are sent on request."""

from dataclasses import replace

import pytest
from tests.support.gossip_network import GossipNetwork, address_of, claim

from ferrolb.protocols.gossip import MemberHeard, MemberState
from ferrolb.protocols.gossip.framing import OpenedDatagram
from ferrolb.protocols.gossip.messages import Ack, Dead, Suspect, User, encode_message

# Not imported, so that a change of the code fails a test.
PINGS_MAX = 1024

NOW = 1000.0
PEER = "n" * 200
"""A name that compression would shorten."""


def receive(member, message):
    return member.on_datagram(encode_message(message), address_of(2), now=NOW)


def sent(member):
    """Return the messages that were sent, each alone and uncompressed."""
    messages = []
    for datagram in member.datagrams_to_send():
        (message,) = OpenedDatagram(datagram.payload).messages
        assert datagram.payload == encode_message(message)
        messages.append(message)
    return messages


@pytest.fixture
def member():
    member = GossipNetwork().add(1).membership
    receive(member, replace(claim(2), node=PEER))
    return member


@pytest.mark.parametrize(
    ("state", "kinds"),
    [(MemberState.ALIVE, []), (MemberState.SUSPECT, [Suspect]), (MemberState.DEAD, [Dead])],
)
def test_an_ack_is_reported_once_and_an_accused_member_is_told(member, state, kinds):
    accusations = [kind(incarnation=1, node=PEER, sender="n1") for kind in kinds]
    for accusation in accusations:
        receive(member, accusation)
    member.ping(PEER)
    (ping,) = sent(member)
    (event,) = receive(member, Ack(sequence=ping.sequence))
    assert (type(event), event.member.name, event.member.state) == (MemberHeard, PEER, state)
    assert sent(member) == accusations
    assert receive(member, Ack(sequence=ping.sequence)) == []


@pytest.mark.parametrize("name", ["n1", "unknown"])
def test_only_other_known_members_are_pinged(member, name):
    member.ping(name)
    assert sent(member) == []


def test_the_oldest_unanswered_ping_is_forgotten(member):
    for _ in range(PINGS_MAX + 1):
        member.ping(PEER)
    first, second, *_ = sent(member)
    assert not receive(member, Ack(sequence=first.sequence))
    assert receive(member, Ack(sequence=second.sequence))


def test_an_ack_from_a_former_address_does_not_count(member):
    member.ping(PEER)
    (ping,) = sent(member)
    receive(member, Dead(incarnation=1, node=PEER, sender=PEER))
    receive(member, replace(claim(3), node=PEER))
    assert receive(member, Ack(sequence=ping.sequence)) == []


def test_user_messages_are_not_compressed(member):
    assert member.send_user(address_of(2), bytes(1300))
    assert sent(member) == [User(data=bytes(1300))]
