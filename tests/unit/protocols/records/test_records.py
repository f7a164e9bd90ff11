"""Codec, delivery and copies of records and facts."""

from contextlib import suppress
from ipaddress import ip_address, ip_interface
from itertools import permutations
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ferrolb.protocols.codec import WireError
from ferrolb.protocols.records import (
    Ask,
    Consent,
    Facts,
    NodeInterface,
    Ping,
    Reached,
    Record,
    Replica,
    Silent,
    Stopped,
    Withdrawn,
)
from ferrolb.protocols.records import replica as limits
from ferrolb.protocols.records.channel import Channel
from ferrolb.protocols.records.entries import MAX_DATAGRAM_BYTES, decode_message, encode_message
from ferrolb.protocols.records.facts import decode_facts, encode_facts

IP = ip_address("192.0.2.10")
IPS, TERMS = st.ip_addresses(), st.integers(0, 2**64 - 1)
NAMES = st.text("abcxyz019-.", min_size=1, max_size=253)
ENTRIES = st.one_of(
    st.builds(
        Record,
        IPS,
        TERMS,
        NAMES,
        st.lists(IPS, max_size=2).map(tuple),
        st.none() | IPS,
        st.booleans(),
    ).filter(lambda record: record.elected_as != record.ip),
    st.builds(Ask, IPS, TERMS, st.booleans(), st.integers(0, 2**32 - 1)),
    st.builds(Consent, IPS, TERMS),
    st.builds(Withdrawn, IPS),
    st.builds(Silent, NAMES),
    st.builds(Reached, NAMES),
    st.builds(Stopped, NAMES, st.booleans()),
    st.builds(Ping),
)


def interfaces(count):
    def port(number):
        addresses = (
            ip_interface(f"10.{number // 256}.{number % 256}.1/24"),
            ip_interface("fd::1/64"),
        )
        return NodeInterface(
            name=f"bond0.{number}", mac=b"\x02" + number.to_bytes(5), addresses=addresses
        )

    return tuple(map(port, range(count)))


class Speakers:
    """Replicas that exchange datagrams, of which some are lost and some arrive twice."""

    def __init__(self, *names, loss=0.0):
        self.random, self.loss, self.now, self.sent = Random(1), loss, 0.0, []
        self.by_name = {}
        for name in names:
            self.start(name)

    def __getitem__(self, name):
        return self.by_name[name]

    def start(self, name):
        self.by_name[name] = Replica(
            name, rank=lambda r: r.node.encode(), chance=self.random.random
        )
        for own, replica in self.by_name.items():
            others = sorted(set(self.by_name) - {own})
            for other in others:
                replica.use(other)
            replica.on_members(others, started=set(self.by_name) - {name}, now=self.now)
        return self[name]

    def run(self, seconds):
        for _ in range(round(seconds / 0.01)):
            self.now += 0.01
            for replica in self.by_name.values():
                replica.on_deadline(now=self.now)
                for to, data, _ in replica.channel.datagrams_to_send(now=self.now):
                    self.sent.append(data)
                    copies = (self.random.random() >= self.loss) + (
                        self.random.random() < self.loss
                    )
                    for _ in range(copies if to in self.by_name else 0):
                        self[to].on_datagram(data, now=self.now)


@given(NAMES, st.integers(0, 2**32 - 1), st.lists(ENTRIES, min_size=1, max_size=80))
def test_a_datagram_has_the_entries_that_fit(sender, sequence, entries):
    data, count = encode_message(sender, sequence, entries)
    assert count > 0
    assert len(data) <= MAX_DATAGRAM_BYTES
    assert decode_message(data) == (sender, sequence, tuple(entries[:count]))


@given(st.lists(ENTRIES, min_size=1, max_size=3), st.integers(0, 10**6), st.binary(max_size=4))
def test_damaged_bytes_are_read_or_refused(entries, at, damage):
    datagram, facts = (
        encode_message("n2", 1, entries)[0],
        encode_facts(Facts(interfaces=interfaces(2))),
    )
    datagram, facts = (b[: at % len(b)] + damage + b[at % len(b) + 1 :] for b in (datagram, facts))
    with suppress(WireError):
        assert isinstance(decode_facts(facts), Facts)
    replica = Speakers("n1")["n1"]
    sender, _ = replica.on_datagram(datagram, now=0.0)
    assert (sender is None) == (replica.refused == 1)


def test_what_a_later_release_adds_is_passed_over():
    data, _ = encode_message("n2", 7, [])
    longer = b"\x05\x00\x07\x04" + IP.packed + b"ab"
    assert decode_message(data + b"\xf0\x00\x01x" + longer).entries == (Withdrawn(IP),)
    assert decode_facts(encode_facts(Facts(is_returning=True)) + b"x") == Facts(is_returning=True)


def test_the_order_of_records_does_not_matter():
    records = [Record(IP, 1, "n1"), Record(IP, 2, "n3"), Record(IP, 2, "n2"), Record(IP, 0, "n0")]
    for order in permutations(records):
        replica = Speakers("n1")["n1"]
        for record in order:
            replica.merge(record, now=0.0)
        assert replica.records == {IP: Record(IP, 2, "n2")}


def test_a_thousand_records_travel_as_a_batch():
    speakers = Speakers("n1", "n2")
    speakers.run(0.1)
    speakers.sent.clear()
    for number in range(1000):
        speakers["n1"].write(Record(IP + number, 1, "n1"), now=speakers.now)
    speakers.run(0.5)
    assert len(speakers["n2"].records) == 1000
    assert len(speakers.sent) < 50


@pytest.mark.parametrize("delay_s", [0.0, 0.05], ids=["queued-before", "queued-after"])
def test_a_new_record_does_not_wait_behind_a_repair(delay_s):
    """Or a busy speaker seems idle, and the next node takes the addresses that it has taken."""
    speakers = Speakers("n1", "n2")
    speakers.run(0.1)
    for number in range(2100):
        speakers["n1"].use(IP + number)
        speakers["n1"].merge(Record(IP + number, 1, "n1"), now=speakers.now)
    speakers["n2"].catch_up(["n1"], now=speakers.now)
    speakers.run(delay_s)
    news = [Record(IP + number, 2, "n1") for number in range(2000, 2100)]
    for record in news:
        speakers["n1"].write(record, now=speakers.now)
    speakers.run(0.05)
    assert [speakers["n2"].records.get(record.ip) for record in news] == news
    speakers.run(1)
    assert speakers["n2"].records == speakers["n1"].records


def test_large_facts_and_records_arrive_despite_losses():
    speakers, facts = Speakers("n1", "n2", "n3", loss=0.3), Facts(interfaces=interfaces(200))
    speakers["n1"].publish(facts, now=0.0)
    speakers["n1"].write(record := Record(IP, 1, "n1"), now=0.0)
    speakers.run(4)
    assert [(speakers[n].facts["n1"], speakers[n].records[IP]) for n in ("n2", "n3")] == [
        (facts, record)
    ] * 2


def test_facts_beyond_the_limit_are_refused_aloud():
    replica = Speakers("n1")["n1"]
    replica.publish(Facts(interfaces=interfaces(700)), now=0.0)
    with pytest.raises(WireError, match="exceed the limit"):
        replica.publish(Facts(interfaces=interfaces(2000)), now=0.0)
    assert len(replica.facts["n1"].interfaces) == 700


def test_a_restarted_speaker_gets_the_records_and_replaces_its_facts():
    speakers = Speakers("n1", "n2")
    for count in (1, 2, 3):
        speakers["n1"].publish(Facts(interfaces=interfaces(count)), now=speakers.now)
    speakers["n2"].use(IP)
    speakers["n1"].write(record := Record(IP, 1, "n1"), now=speakers.now)
    speakers.run(0.1)
    restarted = speakers.start("n1")
    restarted.publish(Facts(), now=speakers.now)
    assert not restarted.is_complete
    speakers.run(0.1)
    assert (restarted.is_complete, restarted.records) == (True, {IP: record})
    assert speakers["n2"].facts["n1"] == Facts()


def test_an_answer_to_the_previous_process_does_not_complete_a_restarted_speaker():
    speakers = Speakers("n1", "n2")
    for replica in speakers.by_name.values():
        replica.use(IP)
    speakers["n1"].write(record := Record(IP, 1, "n1"), now=speakers.now)
    speakers.run(0.1)
    speakers["n1"].catch_up(["n2"], now=speakers.now)
    (question,) = speakers.by_name.pop("n1").channel.datagrams_to_send(now=speakers.now)
    speakers["n2"].on_datagram(question[1], now=speakers.now)
    speakers.run(1)
    restarted = speakers.start("n1")
    while not restarted.is_complete and speakers.now < 2:
        speakers.run(0.01)
    assert (restarted.is_complete, restarted.records) == (True, {IP: record})


def test_digests_bring_what_its_author_could_not_send():
    speakers = Speakers("n1", "n2", "n3")
    speakers.run(1)
    for replica in speakers.by_name.values():
        replica.use(IP)
    speakers["n1"].merge(Record(IP, 3, "n4"), now=speakers.now)
    speakers.run(15)
    assert [replica.records[IP].term for replica in speakers.by_name.values()] == [3] * 3


def test_records_of_unknown_addresses_are_bounded_counted_and_expire(monkeypatch):
    monkeypatch.setattr(limits, "MAX_UNUSED", 10)
    speakers = Speakers("n1", "n2")
    speakers["n2"].use(IP + 19)
    for number in range(20):
        speakers["n1"].use(IP + number)
        speakers["n1"].write(Record(IP + number, 1, "n1"), now=0.0)
    speakers["n2"].on_datagram(speakers["n1"].channel.datagrams_to_send(now=0.0)[0][1], now=0.0)
    assert (len(speakers["n2"].records), speakers["n2"].refused) == (11, 9)
    del speakers.by_name["n1"]
    speakers.run(70)
    assert [*speakers["n2"].records] == [IP + 19]


def test_a_peer_that_never_answers_is_given_up():
    speakers = Speakers("n1")
    speakers["n1"].channel.send("n9", [Silent("n2")], now=0.0)
    speakers.run(61)
    assert speakers["n1"].channel.next_deadline() is None
    assert len(speakers.sent) < 61 * 5.5


@pytest.mark.parametrize(("is_expected", "datagrams"), [(True, 28), (False, 8)])
def test_a_peer_that_is_heard_again_gets_what_waits_for_it_at_once(is_expected, datagrams):
    channel, sent = Channel("n1", first_sequence=0, expects=lambda _: is_expected), []
    channel.send("n2", [Withdrawn(IP)], now=0.0)
    while (now := channel.next_deadline()) < 5:
        sent += channel.datagrams_to_send(now=now)
    (unacknowledged,) = {*sent}
    assert len(sent) == datagrams
    now -= 0.1
    assert channel.datagrams_to_send(now=now) == []
    channel.on_datagram(encode_message("n2", 7, [Ping()])[0], now=now)
    assert unacknowledged in channel.datagrams_to_send(now=now)
