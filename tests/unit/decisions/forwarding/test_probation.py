"""The time limits of a probation, and probers that never answer."""

from ipaddress import ip_address, ip_interface

import pytest

from ferrolb.decisions.election import Findings, node_id
from ferrolb.decisions.forwarding import ForwardingCheck, Peer, Target
from ferrolb.protocols.arp_ndp import ArpBudget
from ferrolb.protocols.records import NodeInterface
from ferrolb.protocols.syn import Reply

IP = ip_address("10.0.0.100")
N1 = frozenset({node_id("n1")})
APPROVES = {"findings": Findings(approvals=N1), "judges_probation": True}
OBJECTS = {"findings": Findings(objections=N1), "judges_probation": True}
SILENT = {"findings": Findings(), "judges_probation": True}
OLDER = {"findings": Findings()}


def interfaces(number):
    address = ip_interface(f"10.0.0.{number}/24")
    return [NodeInterface(name="eth0", mac=bytes([2, 0, 0, 0, 0, number]), addresses=(address,))]


def seconds_waited(*others, starts_for_s=0):
    check = ForwardingCheck(
        "n1",
        announced=set,
        hosts_of=lambda _: (),
        budget=ArpBudget(),
        is_restarting=lambda _: False,
    )
    check.set_targets({IP: Target(IP, "p", "eth0", 80, frozenset({"elsewhere"}))})
    peers = {f"n{n}": Peer(interfaces(n), **fields) for n, fields in enumerate(others, 2)}
    check.set_cluster(interfaces(1), peers, may_move=True, is_starting=True)
    queries = []
    for now in range(0, 600, 5):
        queries = check.step([Reply.PASSED] * len(queries), now=now)
        check.set_cluster(interfaces(1), peers, may_move=True, is_starting=now < starts_for_s)
        if not check.probation.failback_obstacle:
            return now
    return None


@pytest.mark.parametrize(
    ("others", "seconds"),
    [
        ((APPROVES, APPROVES), 0),
        ((OLDER, OLDER), 0),
        ((OLDER, APPROVES), 0),
        ((SILENT, APPROVES, APPROVES), 0),  # n2 does not probe n1
        ((APPROVES, SILENT), 60),
        ((APPROVES, OBJECTS), 300),
        ((OLDER, OBJECTS), 300),
        ((SILENT, OBJECTS, SILENT), 300),
    ],
)
def test_how_long_a_failback_waits(others, seconds):
    assert seconds_waited(*others) == seconds


def test_the_time_counts_from_the_end_of_the_startup_checks():
    assert seconds_waited(SILENT, SILENT, starts_for_s=100) == 160
