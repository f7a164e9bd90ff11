"""A returning node takes no address from a working owner while probes through it fail.

Whole speakers run in memory. n1 wins both addresses. `web` has source ranges that drop all probes,
so only `open` can show a fault.
"""

import asyncio
from collections import Counter
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import UTC, datetime
from functools import wraps
from ipaddress import ip_address, ip_network

import pytest
from structlog.testing import capture_logs
from tests.fakes.memory_network import HOST, Links
from tests.fakes.memory_segment import replace_sockets_with_segment
from tests.fakes.virtual_time import run_virtual
from tests.support.cluster import advertisement, pool
from tests.support.fast_cluster import crash, fast_cluster, served

from ferrolb.decisions.election import elect
from ferrolb.diagnostics.collect import ApiSource, Survey
from ferrolb.diagnostics.collect.checking import read_everything
from ferrolb.diagnostics.explain import Examination, cluster_status, explain_node, explain_service
from ferrolb.diagnostics.report import Severity
from ferrolb.model import ServiceKey
from ferrolb.platform.net.interfaces import AddressMessage
from ferrolb.protocols.syn import Reply
from ferrolb.speaker.options import CheckMode

NODES = ("n1", "n2", "n3")
POOL = "10.0.0.0/24"
WEB, OPEN, *_ = (ip for ip in ip_network(POOL).hosts() if elect(ip, NODES, scores={}) == NODES)
PROMPT_S = 3
GRACE_S = 3


class AddressedLinks(Links):
    def __init__(self, on_change):
        super().__init__(on_change)
        own = ip_address(f"10.0.9.{HOST.get()[1]}")
        assigned = AddressMessage(index=1, address=own, prefix_length=16)
        self.by_index = {1: replace(self.by_index[1], addresses=(own,), assigned=(assigned,))}


class Syns:
    """Each node gives the replies that `network.replies` lists for it, in turn."""

    def __init__(self):
        self._network = HOST.get()[0]
        self._counts = Counter()
        self._round = {}

    def send(self, number, syn):
        replies = self._network.replies.get(f"n{syn.mac[-1]}", [Reply.PASSED])
        self._counts[syn] += 1
        if syn.ip != WEB:
            self._round[number] = replies[self._counts[syn] % len(replies)]

    def end_round(self):
        replies, self._round = self._round, {}
        return replies

    def close(self):
        pass


@pytest.fixture(autouse=True)
def _in_memory(monkeypatch):
    replace_sockets_with_segment(monkeypatch)
    monkeypatch.setattr("ferrolb.speaker.interfaces.component.InterfaceMonitor", AddressedLinks)
    monkeypatch.setattr("ferrolb.speaker.forwarding.component.SynProbes", Syns)
    monkeypatch.setattr("ferrolb.speaker.forwarding.component.forwards_ipv4", lambda _: True)
    monkeypatch.setattr("ferrolb.speaker.facts.interfaces.forwards_ipv4", lambda _: True)


def in_virtual_time(test):
    @wraps(test)
    def run(**arguments):
        run_virtual(test(**arguments))

    return run


def web(homes=("n2", "n3"), **spec):
    ranges = ["10.99.0.1/32"]
    return served(
        "web", homes=homes, loadBalancerIP=str(WEB), loadBalancerSourceRanges=ranges, **spec
    )


def probed(homes=("n2", "n3"), **spec):
    return served("open", homes=homes, loadBalancerIP=str(OPEN), **spec)


def owners(cluster):
    """Return who answers ARP for `web`, and who for `open`."""
    return [node for ip in (WEB, OPEN) for node in cluster.answering(str(ip))]


@asynccontextmanager
async def without_n1(*changes, nodes=NODES, mode=CheckMode.MOVE):
    """Yield a cluster whose addresses have left n1, which now forwards nothing."""
    layer2 = advertisement()
    layer2["metadata"]["annotations"] = {"ferrolb.io/failback": "immediate"} if changes else {}
    objects = (pool("a", POOL), layer2, *web(), *probed(), *changes)
    async with fast_cluster(
        nodes, objects, forwarding_check=mode, restart_grace_s=GRACE_S
    ) as cluster:
        cluster.network.replies = {}
        for name in nodes:
            cluster.start_speaker(name)
        await asyncio.sleep(5)
        assert owners(cluster) == ["n1", "n1"]
        crash(cluster, "n1")
        await asyncio.sleep(GRACE_S + 2)
        cluster.network.replies["n1"] = [Reply.NONE]
        assert owners(cluster) == ["n2", "n2"]
        yield cluster


async def start(cluster, name, seconds=PROMPT_S):
    cluster.start_speaker(name)
    await asyncio.sleep(seconds)


async def assert_n2_keeps_all(cluster, seconds):
    for _ in range(4 * seconds):
        await asyncio.sleep(0.25)
        assert owners(cluster) == ["n2", "n2"]


async def set_maintenance(cluster, name, value):
    patch = {"metadata": {"annotations": {"ferrolb.io/maintenance": value}}}
    await cluster.api.patch(f"/api/v1/nodes/{name}", patch)


@pytest.mark.parametrize(
    "replies",
    [
        pytest.param({}, id="healthy"),
        pytest.param({name: [Reply.NONE] for name in NODES}, id="fails everywhere"),
        pytest.param({name: [Reply.PASSED, Reply.NONE] for name in NODES}, id="one Pod hangs"),
        pytest.param(
            {name: [Reply.PASSED, Reply.ELSEWHERE] for name in NODES} | {"n1": [Reply.ELSEWHERE]},
            id="direct server return",
        ),
    ],
)
@in_virtual_time
async def test_a_node_that_is_no_worse_than_others_gets_its_addresses(replies):
    async with without_n1() as cluster:
        cluster.network.replies = replies
        await start(cluster, "n1")
        assert owners(cluster) == ["n1", "n1"]


@pytest.mark.parametrize(
    ("changes", "setup"),
    [
        pytest.param((), {"nodes": NODES[:2]}, id="two nodes"),
        pytest.param((), {"mode": CheckMode.OFF}, id="off"),
        pytest.param((), {"mode": CheckMode.REPORT}, id="report"),
        pytest.param(probed(NODES, externalTrafficPolicy="Local"), {}, id="Local"),
        pytest.param(probed(["n1"]), {}, id="all Pods on the node"),
    ],
)
@in_virtual_time
async def test_nothing_waits_where_no_probe_can_judge(changes, setup):
    async with without_n1(*changes, **setup) as cluster:
        await start(cluster, "n1", 0.5)
        assert owners(cluster) == ["n1", "n1"]


@in_virtual_time
async def test_an_owner_in_maintenance_hands_over_to_a_node_that_works():
    async with without_n1() as cluster:
        await start(cluster, "n1", 10)
        await set_maintenance(cluster, "n2", "true")
        await asyncio.sleep(0.5)
        assert owners(cluster) == ["n3", "n3"]


@in_virtual_time
async def test_a_failover_does_not_wait():
    async with without_n1() as cluster:
        await start(cluster, "n1", 10)
        crash(cluster, "n2")
        await asyncio.sleep(GRACE_S + 1)
        assert owners(cluster) == ["n3", "n3"]


@in_virtual_time
async def test_an_owner_that_loses_its_pod_does_not_wait():
    async with without_n1(*web(["n1", "n2"], externalTrafficPolicy="Local")) as cluster:
        cluster.start_speaker("n1")
        await assert_n2_keeps_all(cluster, 5)
        cluster.apply(web(["n1"])[1])
        await asyncio.sleep(0.5)
        assert owners(cluster) == ["n1", "n2"]


@pytest.mark.parametrize("reply", [Reply.NONE, Reply.ELSEWHERE])
@in_virtual_time
async def test_addresses_return_once_probes_pass_and_nobody_is_warned(reply):
    async with without_n1() as cluster:
        cluster.network.replies["n1"] = [reply]
        with capture_logs() as lines:
            cluster.start_speaker("n1")
            await assert_n2_keeps_all(cluster, 15)
            cluster.network.replies.clear()
            await asyncio.sleep(PROMPT_S)
        assert owners(cluster) == ["n1", "n1"]
        assert "probes through it do not pass yet" in str(lines)
        assert "does not serve" not in str((lines, cluster.api.event_messages))


@in_virtual_time
async def test_a_node_that_returns_in_maintenance_waits_after_its_release():
    async with without_n1() as cluster:
        await set_maintenance(cluster, "n1", "true")
        await start(cluster, "n1", 5)
        await set_maintenance(cluster, "n1", None)
        await assert_n2_keeps_all(cluster, 5)


@in_virtual_time
async def test_the_wait_outlasts_the_restart_of_a_prober():
    async with without_n1() as cluster:
        await start(cluster, "n1", 5)
        crash(cluster, "n3")
        await assert_n2_keeps_all(cluster, 5)
        cluster.start_speaker("n3")
        await assert_n2_keeps_all(cluster, 5)


@in_virtual_time
async def test_the_commands_explain_the_wait_and_blame_only_the_node():
    async with without_n1() as cluster:
        await start(cluster, "n1", 25)
        cluster.api.server_time = datetime.now(UTC)
        decisions = await read_everything(Survey(ApiSource(cluster.api)))
    examination = Examination(decisions)
    answers = [
        explain_service(examination, ServiceKey("default", name)) for name in ("web", "open")
    ]
    for answer in answers:
        assert "has just started" in str(answer)
        assert answer.severity is Severity.OK
    answer = explain_node(examination, "n1")
    assert "has just started" in answer.verdict
    assert (answer.severity, answer.code) == (Severity.ERROR, "nodeNotServing")
    assert "nodeRecovering" not in str(cluster_status(decisions))
