"""The limits and timers of failover's parts at their boundaries, with the manual's values."""

from ipaddress import ip_address, ip_interface
from itertools import pairwise

import pytest
from tests.support.frames import mac_of

from ferrolb.decisions.election import PROTOCOL
from ferrolb.decisions.failover.dependencies import ProbeTarget
from ferrolb.decisions.failover.known_hosts import KnownHosts
from ferrolb.decisions.failover.own_interfaces import OwnInterfaces
from ferrolb.decisions.failover.plan import Placed, Plan
from ferrolb.decisions.failover.prober import Prober
from ferrolb.decisions.failover.requests import ClientRequest, Requests
from ferrolb.decisions.liveness import Speaker, Speakers, SpeakerState
from ferrolb.protocols.arp_ndp import ArpBudget
from ferrolb.protocols.records import NodeInterface

VIP, CLIENT = ip_address("fd00::5"), ip_address("10.0.0.1")
MAC = mac_of(2)


def last_of_requests(times, *, since=0.0):
    requests = Requests()
    return [requests.on_broadcast(VIP, CLIENT, since=since, now=100 + at) for at in times][-1]


@pytest.mark.parametrize(
    ("pause_s", "is_retry"), [(0.19, False), (0.21, True), (3, True), (3.01, False)]
)
def test_which_request_is_a_retry(pause_s, is_retry):
    assert last_of_requests([0, pause_s]).is_repeated is is_retry


@pytest.mark.parametrize(
    ("count", "pause_s", "is_unheard"),
    [
        (5, 1, False),
        (6, 1, True),
        (20, 1, True),
        (6, 2, True),
        (6, 2.01, False),
        (6, 0.21, True),
        (20, 0.19, False),
    ],
)
def test_a_client_is_unanswered_after_six_requests_in_ten_seconds(count, pause_s, is_unheard):
    assert last_of_requests(n * pause_s for n in range(count)).is_unheard is is_unheard


def test_requests_from_before_the_absence_do_not_count():
    assert not last_of_requests(range(6), since=100.5).is_unheard


@pytest.mark.parametrize(("clients", "is_remembered"), [(4096, True), (4097, False)])
def test_the_oldest_of_too_many_clients_is_forgotten(clients, is_remembered):
    requests = Requests()
    for number in range(clients):
        requests.on_broadcast(VIP, CLIENT + number, since=0.0, now=0.0)
    assert requests.on_broadcast(VIP, CLIENT, since=0.0, now=1.0).is_repeated is is_remembered


def test_1024_requests_wait_150_ms_for_one_ping_to_the_owner():
    requests, request = Requests(), ClientRequest("eth0", VIP, CLIENT, MAC)
    assert [requests.hold("n2", request, now=0.0) for _ in range(1025)] == [True] + 1024 * [False]
    requests.hold("n3", request, now=0.0)
    requests.on_heard("n3")
    assert requests.next_deadline() == 0.15
    assert [len(requests.take_overdue(now=now)) for now in (0.149, 0.15)] == [0, 1024]


def new_prober():
    return Prober(ArpBudget(), addresses_of=lambda _: [VIP], may_repeat=lambda _: True)


@pytest.mark.parametrize(
    ("target", "answers", "pauses"),
    [
        pytest.param(ProbeTarget("eth0", VIP), 0, [0.03] * 2, id="free address"),
        pytest.param(
            ProbeTarget("eth0", VIP), 7, [1, 2, 3, 3, 3, 3, 3, 0.03, 0.03], id="foreign host"
        ),
        pytest.param(ProbeTarget("eth0", MAC, 0.0), 0, [0.03, 0.03, 1.03, 1], id="dead owner"),
        pytest.param(ProbeTarget("eth0", MAC, 0.0), 2, [1, 1, *[0.03] * 11, 1.03], id="veto ends"),
        pytest.param(ProbeTarget("eth0", MAC, 0.0, 6), 1, [1, 0.03, 0.03, 1.03], id="stranger"),
    ],
)
def test_the_pauses_between_probes(target, answers, pauses):
    prober, times = new_prober(), []
    prober.begin(target, now=0.0)
    while (now := prober.next_deadline()) < sum(pauses) + 0.5:
        times += [now for _ in prober.probes_to_send(now=now)]
        if len(times) <= answers:
            prober.on_answer("eth0", VIP, MAC, is_gratuitous=True, now=now)
    assert [later - earlier for earlier, later in pairwise(times)] == pytest.approx(pauses)


def test_probes_from_no_address_stop_2500_ms_after_their_cause_or_the_hosts_request():
    hosts = KnownHosts(new_prober(), neighbours=lambda _: ())
    bare, target = NodeInterface(name="eth0", mac=MAC), ProbeTarget("eth0", CLIENT, 10.0)
    assert [hosts.may_repeat(bare, target, now=now) for now in (12.49, 12.5)] == [True, False]
    hosts.on_client("eth0", CLIENT, now=20.0)
    assert [hosts.may_repeat(bare, target, now=now) for now in (22.49, 22.5)] == [True, False]


def own_interfaces(*counts):
    """Return the interfaces of a node that has had so many working cards in turn."""
    own = OwnInterfaces(KnownHosts(new_prober(), neighbours=lambda _: ()))
    addresses = (ip_interface("10.0.0.11/24"),)
    for count in counts:
        cards = [NodeInterface(name=f"eth{n}", mac=MAC, addresses=addresses) for n in range(count)]
        own.set_interfaces(cards, {"eth0": CLIENT}, now=0.0)
    return own


def test_a_returned_interface_waits_a_minute_for_its_gateway_and_two_seconds_for_records():
    own = own_interfaces(1, 0, 1)
    assert own.pending_probes(now=59.9)
    for deadline in (60, 62):
        assert (own.next_deadline(), own.muted) == (deadline, {"eth0"})
        assert not own.pending_probes(now=deadline)
    assert not own.muted


def test_64_lost_interfaces_are_remembered():
    assert own_interfaces(65, 0).muted == {f"eth{n}" for n in range(1, 65)}


def absent_at_100(*, has_exited, grace_s=60.0, kubelet_open_at=0.0):
    speakers, running = Speakers("n1", grace_s=grace_s), Speaker(PROTOCOL)
    speakers.on_members({"n1": running, "n2": running}, owners=["n2"], now=0.0)
    speakers.on_kubelet("n2", is_open=True, now=kubelet_open_at)
    if has_exited:
        speakers.on_ended("n2", now=100.0)
    speakers.on_members({"n1": running}, owners=["n2"], now=100.0)
    return speakers


@pytest.mark.parametrize(
    ("has_exited", "grace_s", "kept_s"),
    [(True, 1, 1), (True, 60, 60), (False, 1, 4), (False, 7, 7), (False, 60, 10)],
)
def test_a_hanging_speaker_gets_four_to_ten_seconds_of_the_grace(has_exited, grace_s, kept_s):
    speakers = absent_at_100(has_exited=has_exited, grace_s=grace_s)
    assert speakers.next_deadline() == 100 + kept_s
    assert speakers.take_overdue(now=100 + kept_s) == ["n2"]


@pytest.mark.parametrize(("open_at", "counts"), [(94.9, False), (95, True)])
def test_a_kubelets_refusal_counts_if_it_was_open_five_seconds_before_the_crash(open_at, counts):
    speakers = absent_at_100(has_exited=True, kubelet_open_at=open_at)
    speakers.on_kubelet("n2", is_open=False, now=101.0)
    assert (speakers.grace_end("n2", now=101.0) <= 101) is counts


def test_a_speaker_that_has_left_may_answer_for_1500_ms():
    speakers = absent_at_100(has_exited=True)
    states = [speakers.state("n2", now=now) for now in (101.49, 101.5)]
    assert states == [SpeakerState.LEAVING, SpeakerState.ENDED]


@pytest.mark.parametrize(("changes", "planned_at"), [(1, 0.005), (100, 0.1)])
def test_addresses_are_placed_after_5_ms_of_quiet_or_100_ms_of_changes(changes, planned_at):
    plan = Plan()
    for ms in range(changes):
        address = Placed(ip=VIP + ms, service=None, spread="all", able=("n1",), owner=None)
        plan.put(address, now=ms / 1000)
    assert plan.take_changes(now=planned_at - 0.0001) == []
    assert len(plan.take_changes(now=planned_at)) == changes
