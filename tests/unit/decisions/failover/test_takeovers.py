"""A takeover needs a witness that this node is connected, and no veto of the owner."""

from ipaddress import ip_address, ip_interface

import pytest
from tests.support.frames import mac_of

from ferrolb.decisions.election import PROTOCOL
from ferrolb.decisions.failover.cluster import Cluster
from ferrolb.decisions.failover.dependencies import ProbeTarget
from ferrolb.decisions.failover.evaluation import Evaluation
from ferrolb.decisions.failover.known_hosts import KnownHosts
from ferrolb.decisions.failover.prober import Prober
from ferrolb.decisions.failover.takeovers import CheckResult, Takeovers
from ferrolb.decisions.liveness import EchoTarget, Liveness, Speaker
from ferrolb.protocols.arp_ndp import ArpBudget
from ferrolb.protocols.records import Facts, NodeInterface

VIP, OWNERS_MAC, WITNESS = ip_address("fd00::5"), mac_of(2), EchoTarget("n3")


def card(number):
    addresses = (ip_interface(f"10.0.0.{number}/24"),)
    return NodeInterface(name="eth0", mac=mac_of(number), addresses=addresses)


class Successor:
    """n1, which wants the addresses of n2."""

    def __init__(self, nodes, **changed):
        facts = {f"n{number}": Facts(interfaces=(card(number),)) for number in range(1, nodes + 1)}
        liveness = Liveness("n1", facts, failover_s=0.3, grace_s=60, now=0)
        speakers = liveness.speakers
        running = dict.fromkeys(facts, Speaker(PROTOCOL))
        for members in running, running | changed:
            speakers.on_members(members, owners=["n2"], now=0)
        cluster = Cluster("n1", speakers, facts, node_at=lambda _: None)
        self.prober = Prober(ArpBudget(), addresses_of=lambda _: [VIP], may_repeat=lambda _: True)
        self.takeovers = Takeovers(
            "n1",
            liveness,
            cluster=cluster,
            hosts=KnownHosts(self.prober, neighbours=cluster.neighbours),
            prober=self.prober,
        )

    def check(self, now, *vetoes, is_segment_alone=False):
        self.ev = Evaluation(None, None, None, None, None, None, now=now)  # no Service matters
        return self.takeovers.check(
            "n2", self.ev, interfaces=[card(1)], is_segment_alone=is_segment_alone, vetoes=vetoes
        )

    def asked(self, kind):
        return [each for each in self.ev.dependencies if isinstance(each, kind)]


@pytest.mark.parametrize(
    ("nodes", "changed", "pinged", "ends_at"),
    [
        pytest.param(2, {}, [], 0.05, id="no third node"),
        pytest.param(5, {}, ["n3", "n4"], None, id="working nodes"),
        pytest.param(3, {"n3": Speaker(PROTOCOL, is_suspected=True)}, [], None, id="lost"),
        pytest.param(3, {"n3": Speaker(PROTOCOL, is_starting=True)}, ["n3"], 0.05, id="restarts"),
    ],
)
def test_it_does_without_a_witness_only_if_none_should_answer(nodes, changed, pinged, ends_at):
    n1 = Successor(nodes, **changed)
    assert n1.check(0) is CheckResult.NO_WITNESS
    assert (n1.asked(EchoTarget), n1.ev.recheck_at) == ([*map(EchoTarget, pinged)], ends_at)
    assert n1.check(1) is (CheckResult.FREE_WITHOUT_WITNESS if ends_at else CheckResult.NO_WITNESS)
    assert [n1.takeovers.on_echo_reply(WITNESS, now=1) for _ in range(2)] == [["n2"], []]
    assert n1.check(1) is CheckResult.FREE


def test_a_fault_on_one_segment_needs_a_witness_there_if_there_is_a_host():
    n1, there = Successor(3), EchoTarget("n3", ip_address("10.0.0.3"))
    n1.check(0, is_segment_alone=True)
    assert n1.asked(EchoTarget) == [there]
    assert [n1.takeovers.on_echo_reply(each, now=0) for each in (WITNESS, there)] == [[], ["n2"]]
    alone = Successor(2)
    alone.check(0, is_segment_alone=True)
    assert alone.takeovers.on_echo_reply(EchoTarget("n2"), now=0) == ["n2"]


def test_clients_on_its_interfaces_are_noticed_five_times_a_second_until_there_is_a_witness():
    n1 = Successor(3)
    n1.check(0)
    assert n1.takeovers.on_client("eth9", now=0) == []
    assert [n1.takeovers.on_client("eth0", now=at) for at in (0, 0.19, 0.2)] == [["n2"], [], ["n2"]]
    n1.takeovers.on_echo_reply(WITNESS, now=1)
    assert n1.takeovers.on_client("eth0", now=1) == []


@pytest.mark.parametrize(
    ("stranger_version", "witness_s", "finding"),
    [(0, 0.09, CheckResult.CHECKING), (6, 0.09, CheckResult.FREE), (6, 0.1, CheckResult.CHECKING)],
)
def test_the_end_of_a_veto_needs_a_new_witness(stranger_version, witness_s, finding):
    """The owner is then asked again, unless it is a stranger and the witness was quick."""
    n1, veto = Successor(3), ProbeTarget("eth0", OWNERS_MAC, 0, stranger_version)
    n1.check(0, veto)
    n1.takeovers.on_echo_reply(WITNESS, now=1)
    assert n1.check(1, veto) is CheckResult.CHECKING
    n1.prober.begin(*n1.asked(ProbeTarget), now=1)
    n1.prober.probes_to_send(now=1)
    n1.prober.on_answer("eth0", VIP, OWNERS_MAC, is_gratuitous=True, now=1)
    assert n1.check(1, veto) is CheckResult.VETOED
    while (now := n1.prober.next_deadline()) < 3:
        n1.prober.probes_to_send(now=now)
    assert n1.check(3, veto) is CheckResult.NO_WITNESS
    n1.takeovers.on_echo_reply(WITNESS, now=3 + witness_s)
    assert n1.check(3 + witness_s, veto) is finding
