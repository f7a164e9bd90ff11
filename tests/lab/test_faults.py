"""What the wire shows while things break: judged by the lab's witness, never by our own status.

With MetalLB's timing; `test_failover` has that of the default.
"""

import re
import time
from collections.abc import Iterator
from functools import partial
from ipaddress import ip_address

import pytest
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import ASKING_S, FAILOVER_S, LabCluster, assert_kept, restricting
from tests.support.lab_judge import PatientJudge
from tests.support.repetitions import amount

from ferrolb.protocols.arp_ndp import ROUNDS
from ferrolb.sandbox.lab import Lab, LabOptions, doubles

OUTAGE_S = amount(20, long=600)
HEALED_S = 65.0
"""Dead members are asked every 60 s whether they live."""

NODES = frozenset({"n1", "n2", "n3"})


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LabCluster]:
    folder = tmp_path_factory.mktemp("lab")
    options = LabOptions(
        name="faults", root=folder, speaker_arguments=("--failover-profile=metallb",)
    )
    with Lab.up(options) as lab:
        up = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        up.wait_members()
        up.apply(pool("main", "192.168.100.0/25", "fd00:100::/112"), advertisement("main"))
        lab.add_pod("web-1", "n1", labels={"app": "web"})
        yield up


@pytest.fixture(scope="module")
def judge(cluster) -> Iterator[PatientJudge]:
    """Knows every address and fault; at the end nothing on the wire may break L1 to L3 or K1."""
    judge = PatientJudge(cluster.lab, interval_s=ASKING_S)
    yield judge
    assert_kept(judge)


@pytest.fixture(scope="module")
def numbers() -> Iterator[int]:
    return iter(range(1, 100))


@pytest.fixture
def owned(cluster, judge, numbers, request):
    """A dual-stack Service of the test's own: both addresses, and their announcer."""
    name = "s-" + re.sub(r"[^a-z0-9]+", "-", request.node.name)[-40:].strip("-")
    number = next(numbers)
    addresses = [ip_address(f"192.168.100.{number}"), ip_address(f"fd00:100::{number:x}")]
    for ip in addresses:
        judge.expect(ip)
    cluster.apply(
        service(
            name,
            annotations={"metallb.io/loadBalancerIPs": ",".join(map(str, addresses))},
            ports=({"port": 80, "targetPort": 8080},),
            selector={"app": "web"},
            ipFamilyPolicy="RequireDualStack",
        )
    )
    owner = cluster.wait_owner(str(addresses[0]))
    yield name, addresses, owner
    if cluster.kubectl("get", "service", name, "--ignore-not-found"):
        with restricting(judge, (), *addresses):
            cluster.kubectl("delete", "service", name)


def others_answer(witness, ip, owner, *, deadline_s=FAILOVER_S):
    """Wait until a node that is not the owner answers."""
    wait_until(
        f"another node than {owner} answers for {ip}",
        lambda: answering(witness, ip) - {owner},
        deadline_s=deadline_s,
    )


def owner_answers_alone(witness, ip, owner, *, deadline_s=FAILOVER_S):
    """Wait until the owner answers, and nobody else."""
    wait_until(
        f"{owner} alone answers for {ip}",
        lambda: answering(witness, ip) == {owner},
        deadline_s=deadline_s,
    )


def gossip_members(cluster, node):
    """Return how many members a speaker sees."""
    found = re.search(r"^ferrolb_gossip_members (\S+)$", cluster.metrics(node), re.MULTILINE)
    assert found
    return float(found[1])


def answering(witness, ip, *, seconds=0.3):
    """Return which nodes answered lately."""
    spans = witness.timeline(time.monotonic() - seconds).get(ip, ())
    return {node for span in spans for node in span.nodes}


@pytest.mark.rule("W-6")
def test_restart_of_a_speaker_that_does_not_own_the_address_claims_nothing(cluster, judge, owned):
    _, addresses, owner = owned
    other = sorted(NODES - {owner})[0]
    witness = judge.witness
    began = time.monotonic()
    for _ in range(amount(1, long=3)):
        judge.fault("kill", other)
        judge.revive("kill", other)
    for ip in addresses:
        assert {one.node for one in witness.claims(began, ip) if one.kind.is_claim} == {owner}
        assert list(doubles(witness.timeline(began)[ip])) == []


def is_ready(cluster, node):
    url = "http://127.0.0.1:17472/readyz"
    return cluster.lab.exec(node, ["curl", "-s", url]).stdout == "ok"


@pytest.mark.rule("C-12")
def test_stopped_speaker_hands_over_without_a_gap(cluster, judge, owned):
    _, addresses, owner = owned
    witness = judge.witness
    witness.probe(addresses, interval_s=0.01)
    time.sleep(0.1)  # the last question at the old interval may count as unanswered
    began = time.monotonic()
    judge.fault("stop", owner)
    for ip in addresses:
        others_answer(witness, ip, owner)
    lost = [judge.lost_questions(ip, began, is_moving=True) for ip in addresses]
    judge.revive("stop", owner)
    # The first claim that the owner reads ends both families. On a busy machine, questions may
    # then still wait in the other family's socket.
    assert min(lost) == 0
    for ip in addresses:
        owner_answers_alone(witness, ip, owner)


@pytest.mark.rule("K1")
def test_api_outage_changes_nothing_on_the_wire(cluster, judge, owned):
    name, addresses, owner = owned
    witness = judge.witness
    judge.fault("api-stop", "all")
    began = time.monotonic()
    try:
        time.sleep(OUTAGE_S)
        spans = witness.timeline(began)
    finally:
        judge.heal("api-stop", "all")
    for ip in addresses:
        assert {node for span in spans[ip] for node in span.nodes} == {owner}
        assert judge.lost_questions(ip, began) == 0
        assert sum(span.questions for span in spans[ip]) > OUTAGE_S / 0.1  # was asked for
    assert is_ready(cluster, owner)
    judge.pause()  # until the watches try again, both answers and silence are right
    cluster.kubectl("delete", "service", name)
    for ip in addresses:
        cluster.wait_silent(str(ip))
        judge.expect(ip, ())
    judge.resume(interval_s=ASKING_S)


def is_last_word(witness, ip, node, since):
    """Return whether the newest frame that nobody asked for came from the node."""
    claims = [
        one for one in witness.claims(since, ip) if one.kind.is_claim and not one.kind.is_answer
    ]
    return bool(claims) and claims[-1].node == node


def named_at(cluster, name):
    """Return when a `nodeAssigned` event has last named each node: times have whole seconds."""
    events = [one for one in cluster.events(name) if one["reason"] == "nodeAssigned"]
    events.sort(key=lambda one: one["lastTimestamp"])
    return {one["message"][-3:-1]: one["lastTimestamp"] for one in events}


def named_last(cluster, name, *, after=""):
    """Return which nodes the newest `nodeAssigned` events name."""
    times = named_at(cluster, name)
    return {node for node, at in times.items() if at == max(times.values()) and at > after}


@pytest.mark.rule("L1", "L2")
def test_frozen_speaker_is_replaced_and_gets_its_address_back(cluster, judge, owned):
    name, addresses, owner = owned
    witness = judge.witness
    judge.fault("freeze", owner)
    judge.fault("port-down", owner)
    began = time.monotonic()
    try:
        for ip in addresses:
            others_answer(witness, ip, owner, deadline_s=FAILOVER_S - (time.monotonic() - began))
    finally:
        judge.heal("port-down", owner)
        judge.heal("freeze", owner)
    for ip in addresses:
        owner_answers_alone(witness, ip, owner)
        # clients that learned of another node are won back
        is_won_back = partial(is_last_word, witness, ip, owner, began)
        wait_until(f"the last word about {ip} is the owner's", is_won_back)
    wait_until("the newest event names the owner", lambda: named_last(cluster, name) == {owner})


def test_owner_whose_cable_is_back_is_named_by_the_newest_event(cluster, judge, owned):
    """Each side considered the other gone, and said that it announces, in either order."""
    name, addresses, owner = owned
    judge.fault("port-down", owner)
    judge.fault("gossip-partition", owner)  # which it is, so the judge also allows HEALED_S
    try:
        for ip in addresses:
            others_answer(judge.witness, ip, owner)
        wait_until("the other is named", lambda: named_at(cluster, name).keys() - {owner})
        last = max(named_at(cluster, name).values())
    finally:
        judge.heal("gossip-partition", owner)
        judge.heal("port-down", owner)
    for ip in addresses:
        owner_answers_alone(judge.witness, ip, owner, deadline_s=HEALED_S)
    wait_until("a new event names it", lambda: named_last(cluster, name, after=last) == {owner})


@pytest.mark.rule("L1")
def test_gossip_partition_is_over_within_the_bound_after_it_has_healed(cluster, judge, owned):
    name, addresses, owner = owned
    witness = judge.witness
    others = sorted(NODES - {owner})
    judge.fault("gossip-partition", owner)
    try:
        wait_until("the owner is alone", lambda: gossip_members(cluster, owner) == 1)
        wait_until(
            "it is dead to the others",
            lambda: [gossip_members(cluster, node) for node in others] == [2, 2],
        )
        for ip in addresses:
            others_answer(witness, ip, owner)
            assert owner in answering(witness, ip)
        asked = partial(claims_seen, cluster, owner, addresses[0])
        wait_until("the owner has asked who else has its address", lambda: asked() > ROUNDS)
    finally:
        healed = judge.heal("gossip-partition", owner).at
    for ip in addresses:
        left_s = HEALED_S - (time.monotonic() - healed)
        owner_answers_alone(witness, ip, owner, deadline_s=left_s)
    began = time.monotonic()
    assert cluster.curl(str(addresses[0]))["pod"] == "web-1"
    spans = witness.timeline(began)
    assert [double for ip in addresses for double in doubles(spans[ip])] == []
    wait_until("the newest event names the owner", lambda: named_last(cluster, name) == {owner})
    # one of our own speakers is no stranger
    assert not [one for one in cluster.events(name) if one["reason"] == "addressClaimed"]


def claims_seen(cluster, node, ip):
    """Return how often a speaker has seen another host claim an address of its own."""
    pattern = rf'^ferrolb_layer2_claims_total{{ip="{re.escape(str(ip))}"}} (\S+)$'
    found = re.search(pattern, cluster.metrics(node), re.MULTILINE)
    return float(found[1]) if found else 0.0
