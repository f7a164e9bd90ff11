"""How long the routes of a node without a speaker count."""

from dataclasses import replace
from ipaddress import ip_address

import pytest

from ferrolb.decisions.announce import Absences, Exit, Retention, session_id
from ferrolb.model import AddressRanges, BgpPeer

PEER = BgpPeer(name="r", my_asn=1, peer_asn=2, address=ip_address("10.0.0.1"))
SESSION = session_id("r", 4)
UP = frozenset({SESSION})
GRACEFUL = {"is_graceful_restart": True}
BFD = {"bfd_profile": "quick"}


def absent(how):
    absences = Absences()
    absences.on_members({"n2": UP}, now=0)
    absences.on_members({}, now=100)
    absences.on_exit("n2", how)
    return absences


def retention(*, is_frr_k8s=False, **fields):
    return Retention((replace(PEER, **fields),), hold_time_s=90, grace_s=50, is_frr_k8s=is_frr_k8s)


@pytest.mark.parametrize(
    ("how", "settings", "seconds"),
    [
        (Exit.RESTART, {}, 0),
        (Exit.RESTART, GRACEFUL | BFD, 50),
        (Exit.CRASH, GRACEFUL, 50),
        (Exit.CRASH, GRACEFUL | BFD, 0),
        (Exit.CRASH, BFD | {"is_frr_k8s": True}, 50),
        (Exit.SHUTDOWN, GRACEFUL, 0),
        (Exit.UNKNOWN, {}, 60),
        (Exit.UNKNOWN, {"hold_time_s": 9}, 6),
        (Exit.UNKNOWN, BFD, 5),
    ],
)
def test_routes_count_as_long_as_the_router_keeps_them(how, settings, seconds):
    expected = {"n2": {SESSION: 100 + seconds}} if seconds else {}
    assert absent(how).review(retention(**settings), now=100) == expected


def test_a_restart_ends_with_the_next_speakers_first_session():
    absences = absent(Exit.RESTART)
    absences.on_members({"n2": frozenset()}, now=101)
    assert absences.names() == {"n2"}
    absences.on_members({"n2": UP}, now=102)
    assert not absences.names()


@pytest.mark.parametrize(
    ("hosts", "texts"),
    [([], []), ([5], ["5-5"]), ([1, 2, 4, 9], ["1-4", "9-9"]), ([1, 7, 9], ["1-1", "7-9"])],
)
def test_the_gossiped_ranges_close_only_the_narrowest_gaps(hosts, texts):
    ranges = AddressRanges.covering((ip_address(f"10.0.0.{n}") for n in hosts), ranges=2)
    assert [text.replace("10.0.0.", "") for text in ranges.texts()] == texts
