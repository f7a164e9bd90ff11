"""Which speakers count as having been unreachable, and so get the gossip metadata again."""

import pytest

from ferrolb.protocols.records.channel import Channel
from ferrolb.protocols.records.entries import Ping


@pytest.mark.parametrize(("delay_s", "returned"), [(0.001, []), (0.19, []), (0.2, ["n2"])])
def test_only_a_late_acknowledgement_shows_a_return(delay_s, returned):
    sender = Channel("n1", first_sequence=0)
    receiver = Channel("n2", first_sequence=0)
    sender.send("n2", [Ping()], now=0)
    (packet,) = sender.datagrams_to_send(now=0)
    receiver.on_datagram(packet.data, now=delay_s)
    (acknowledgement,) = receiver.datagrams_to_send(now=delay_s)
    sender.on_datagram(acknowledgement.data, now=delay_s)
    assert sender.take_returned() == returned
    assert sender.take_returned() == []
