"""Messages on connections, in any slices, and the limits of their fields."""

import pytest
from tests.support.gossip_network import keyring_of
from tests.support.lone_member import KEY, STRANGER, LoneMember, entry

from ferrolb.protocols.gossip import GossipSettings, UserMessage
from ferrolb.protocols.gossip.framing import OpenedDatagram, frame
from ferrolb.protocols.gossip.messages import (
    Ack,
    Ping,
    PushPull,
    RemoteError,
    User,
    encode_stream_message,
)
from ferrolb.protocols.gossip.msgpack import TRUE, pack_map, pack_raw, pack_unsigned
from ferrolb.protocols.gossip.parser import StreamParser

STATE = PushPull(is_join=True, entries=(entry(2), entry(3, meta=b"m")), user_state=b"state")


@pytest.mark.parametrize("compress", [False, True])
@pytest.mark.parametrize("keyring", [None, keyring_of(KEY)], ids=["plain", "encrypted"])
def test_a_message_is_complete_with_its_last_byte(compress, keyring):
    for message in STATE, User(data=b"data"), RemoteError(text="no"), Ack(sequence=1, payload=b"p"):
        data = frame(encode_stream_message(message), compress=compress, keyring=keyring)
        parser = StreamParser(keyring, accepts_plain=False)
        *early, last = (parser.feed(bytes([byte])) for byte in data)
        assert (set(early), last, parser.opened_by) == ({None}, message, keyring)


@pytest.mark.parametrize(("verifies", "drops"), [(True, {"plaintext": 1}), (False, {})])
def test_a_member_with_a_key_reads_plain_connections_only_if_told_to(verifies, drops):
    machine = LoneMember(GossipSettings(verify_incoming=verifies), keyed=True).machine
    stream = machine.on_stream_accepted(STRANGER, now=0)
    machine.on_stream_bytes(stream, encode_stream_message(STATE), now=0)
    assert (machine.drops, len(machine.members)) == (drops, 1 if verifies else 3)


def test_a_user_message_is_passed_on_with_its_source():
    assert LoneMember().say(User(data=b"data")) == [UserMessage(STRANGER, b"data")]


def ping_with(**fields):
    pairs = (pack_raw(name.encode()) + value for name, value in fields.items())
    return OpenedDatagram(b"\0" + pack_map(*pairs))


def test_missing_fields_have_gos_zero_values():
    assert ping_with(SourceAddr=pack_raw(STRANGER.ip.packed)).messages == [
        Ping(sequence=0, node="")
    ]


@pytest.mark.parametrize(
    ("name", "value", "drops"),
    [
        ("SeqNo", pack_unsigned(2**32 - 1), []),
        ("SeqNo", b"\xcf" + (2**32).to_bytes(8), ["too_large"]),
        ("SeqNo", b"\xff", ["malformed"]),  # -1
        ("SeqNo", TRUE, ["malformed"]),
        ("Node", TRUE, ["malformed"]),
        ("Node", pack_raw(b"\xff"), ["malformed"]),
        ("SourceAddr", pack_raw(b"\1" * 16), []),
        ("SourceAddr", pack_raw(b"\1" * 17), ["too_large"]),
        ("SourceAddr", pack_raw(b"\1" * 5), ["bad_address"]),
        ("SourceAddr", pack_raw(bytes(4)), ["bad_address"]),
        ("SourceAddr", pack_raw(bytes([224, 0, 0, 1])), ["bad_address"]),
    ],
)
def test_a_field_of_the_wrong_type_or_size_is_counted(name, value, drops):
    assert ping_with(SourcePort=pack_unsigned(1), **{name: value}).drops == drops
