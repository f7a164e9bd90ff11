"""The bytes that other releases read, and the limits of the manual's table of records."""

from ipaddress import ip_address, ip_interface
from itertools import pairwise

import pytest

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
from ferrolb.protocols.records.channel import Channel
from ferrolb.protocols.records.entries import (
    Complete,
    Digest,
    FactsPart,
    decode_message,
    encode_message,
)
from ferrolb.protocols.records.facts import decode_facts, encode_facts

IP = ip_address("192.0.2.10")
ADDRESS, NEXT_ADDRESS, TERM, NODE = "04 c000020a", "04 c000020b", "0000000000000005", "02 6e32"


def new_replica():
    return Replica("n1", rank=lambda record: record.node.encode(), chance=lambda: 0.0)


def acknowledged(channel, now):
    """Return who gets which entries now, and acknowledge them."""
    sent = []
    for to, data, _ in channel.datagrams_to_send(now=now):
        message = decode_message(data)
        channel.on_datagram(encode_message(to, message.sequence, ())[0], now=now)
        sent += [(to, entry) for entry in message.entries or ()]
    return sent


@pytest.mark.parametrize(
    ("entry", "kind", "fields"),
    [
        (Record(IP, 5, "n2"), 1, f"{ADDRESS} {TERM} {NODE} 00"),
        (
            Record(IP, 5, "n2", (IP,), IP + 1, is_pinned=True),
            1,
            f"{ADDRESS} {TERM} {NODE} 01 {ADDRESS} {NEXT_ADDRESS} 01",
        ),
        (FactsPart("n2", 5, 1, 2, b"\xaa"), 2, f"{NODE} {TERM} 01 02 0001 aa"),
        (Ask(IP, 5, has_api=True, group=9), 3, f"{ADDRESS} {TERM} 01 00000009"),
        (Consent(IP, 5), 4, f"{ADDRESS} {TERM}"),
        (Withdrawn(IP), 5, ADDRESS),
        (Silent("n2"), 6, NODE),
        (Silent("n2", for_s=2.5), 6, f"{NODE} 000009c4"),
        pytest.param(Digest((3,) * 64, wants_digest=True), 7, "00000003" * 64 + "01", id="digest"),
        (Complete(), 8, ""),
        (Reached("n2"), 9, NODE),
        (Ping(), 10, ""),
        (Stopped("n2"), 11, NODE),
        (Stopped("n2", fails_probes=True), 11, f"{NODE} 01"),
    ],
)
def test_the_format_of_an_entry(entry, kind, fields):
    body = bytes.fromhex(fields)
    data = b"FL\0\0\0\7\2n1" + bytes([kind]) + len(body).to_bytes(2) + body
    assert encode_message("n1", 7, [entry]) == (data, 1)
    assert decode_message(data) == ("n1", 7, (entry,))


@pytest.mark.parametrize(
    ("state", "flags"),
    [
        ({}, 0),
        ({"is_returning": True}, 1),
        ({"sees_plain_speaker": True}, 2),
        ({"is_shutting_down": True}, 8),
    ],
)
def test_the_format_of_facts(state, flags):
    mac = bytes.fromhex("020000000001")
    card = NodeInterface(name="e", mac=mac, addresses=(ip_interface(IP),), group=3)
    facts = Facts(interfaces=(card,), metadata=b"\xaa", macs=frozenset({mac}), **state)
    interfaces = f"0001 0165 {mac.hex()} 0003 0001 {ADDRESS} 20"
    data = bytes.fromhex(f"{flags:02x} {interfaces} 00000001 aa 0001 {mac.hex()}")
    assert (encode_facts(facts), decode_facts(data)) == (data, facts)


def test_a_message_is_filled_up_to_1300_bytes():
    sizes = {len(encode_message(name, 1, [Ping()] * 500)[0]) for name in ("a", "ab", "abc")}
    assert sizes == {1298, 1299, 1300}


def test_a_message_is_repeated_after_20_to_200_ms_for_a_minute():
    channel, times = Channel("n1", first_sequence=0), []
    channel.detours.set_members(["n2"])
    channel.send("n2", [Ping()], now=100.0)
    while (now := channel.next_deadline()) is not None:
        if packets := channel.datagrams_to_send(now=now):
            times.append((now - 100, len(packets) > 1))
    pauses_ms = [round(1000 * (b - a)) for (a, _), (b, _) in pairwise(times)]
    assert pauses_ms[:6] == [20, 40, 80, 160, 200, 200]
    assert 59.8 < times[-1][0] <= 60
    assert [at for at, has_detour in times if has_detour][:3] == pytest.approx([0.3, 1.3, 2.3])


def test_a_pause_of_10_ms_follows_100_messages_whose_numbers_may_wrap():
    channel = Channel("n1", first_sequence=2**32 - 50)
    for number in range(101):
        channel.send(f"peer{number}", [Ping()], now=0.0)
    assert [len(acknowledged(channel, now)) for now in (0, 0.0099, 0.01)] == [100, 0, 1]


def test_a_late_acknowledgement_does_not_count_for_the_next_message():
    channel = Channel("n1", first_sequence=7)
    channel.send("n2", [Ping()], now=0.0)
    sent = channel.datagrams_to_send(now=0.0)
    channel.on_datagram(encode_message("n2", 7, ())[0], now=0.0)
    assert channel.datagrams_to_send(now=0.02) == sent


def test_facts_of_44800_bytes_arrive_in_parts_of_700():
    sender, receiver = new_replica(), Replica("n2", rank=bytes, chance=lambda: 0.0)
    sender.on_members(["n2"], started=(), now=0.0)
    receiver.on_members(["n1"], started=(), now=0.0)
    room = 44_800 - len(encode_facts(Facts()))
    with pytest.raises(WireError):
        sender.publish(Facts(metadata=bytes(room + 1)), now=0.0)
    sender.publish(Facts(metadata=bytes(room)), now=0.0)
    while entries := [entry for _, entry in acknowledged(sender.channel, 0.0)]:
        assert len(entries[-1].data) == 700
        receiver.on_datagram(encode_message("n1", 1, entries)[0], now=0.0)
    assert len(receiver.facts["n1"].metadata) == room


def test_a_starting_speaker_asks_three_peers_and_then_one_every_15_seconds():
    replica = new_replica()
    replica.on_members(["a", "b", "c", "d"], started={"b", "c", "d"}, now=0.0)
    assert [to for to, _ in acknowledged(replica.channel, 0.0)] == ["b", "c", "d"]
    for now, digests in (0, 1), (14.99, 0), (15, 1), (29.99, 0), (30, 1):
        replica.on_deadline(now=now)
        assert len(acknowledged(replica.channel, now)) == digests


def test_after_the_first_answer_the_other_peers_have_100_ms():
    replica = new_replica()
    replica.on_members(["a", "b"], started={"a", "b"}, now=0.0)
    for sequence in (1, 2):  # the first may have been meant for an earlier process
        replica.on_datagram(encode_message("a", sequence, [Complete()])[0], now=1.0)
    assert (replica.is_complete, replica.enough_at) == (False, 1.1)


@pytest.mark.parametrize(("is_freed", "kept_s"), [(False, 60), (True, 2)])
@pytest.mark.parametrize("early_s", [0, 0.01])
def test_how_long_the_record_of_an_unknown_or_freed_address_is_kept(is_freed, kept_s, early_s):
    replica = new_replica()
    replica.on_members([], started=(), now=0.0)
    replica.merge(Record(IP, 1, "n2"), now=100.0)
    if is_freed:
        replica.release(IP, now=100.0)
    replica.on_deadline(now=100 + kept_s - early_s)
    assert (IP in replica.records) == bool(early_s)


def test_a_speaker_that_has_all_records_is_not_set_back_by_a_new_member():
    replica = new_replica()
    replica.on_members(["b"], started=(), now=0.0)
    for sequence in (1, 2):
        replica.on_datagram(encode_message("b", sequence, [Complete()])[0], now=0.0)
    replica.on_members(["a", "b"], started=(), now=1.0)
    replica.on_datagram(encode_message("b", 3, [Complete()])[0], now=1.0)
    assert replica.is_complete


@pytest.mark.parametrize("is_finished", [True, False], ids=["at the end", "after a stall"])
def test_a_third_speaker_gets_the_records_of_a_takeover_after_the_former_owner(is_finished):
    replica = new_replica()
    replica.is_complete = True
    replica.on_members(["n2", "n3"], started=["n2", "n3"], now=0.0)
    acknowledged(replica.channel, 0.0)
    replica.merge(Record(IP, 1, "n2"), now=0.0)
    taken, other = Record(IP, 2, "n1"), Record(IP + 1, 1, "n1")

    with replica.deferring(now=0.0):
        replica.write(taken, now=0.0)
    replica.write(other, now=0.0)
    replica.on_deadline(now=0.9)
    assert {*acknowledged(replica.channel, 0.9)} == {("n2", taken), ("n2", other), ("n3", other)}
    acknowledged(replica.channel, 0.9)

    if is_finished:
        replica.tell_deferred(now=0.9)
    else:
        assert replica.next_deadline() == 1.0
        replica.on_deadline(now=1.0)
    assert ("n3", taken) in acknowledged(replica.channel, 1.0)
