"""`--connect` to a Service that answers only sometimes, in virtual time."""

import asyncio
import errno
import json
from itertools import cycle
from unittest.mock import Mock

import pytest
from tests.fakes.memory_api import merge
from tests.fakes.virtual_time import run_virtual
from tests.support.cluster import node
from tests.support.routing import bgp_ad, peer_object
from tests.unit.diagnostics.explain.request_steps import KEY, ON_N2, SERVICE, SOUND

from ferrolb.diagnostics.collect import SnapshotReader, read_everything
from ferrolb.diagnostics.collect.connecting import connect_to, connect_to_each
from ferrolb.diagnostics.collect.files import FileSource
from ferrolb.diagnostics.explain import Examination, cluster_status, explain_service, next_hops
from ferrolb.diagnostics.report import render_text

pytestmark = pytest.mark.rule("ASK-1")

NEIGHBOUR = {"addresses": ["10.244.2.6"], "nodeName": "n2"}
TWO_PODS = ON_N2 | {"endpoints": [*ON_N2["endpoints"], NEIGHBOUR]}
UNREADY = NEIGHBOUR | {"conditions": {"ready": False}}
SECOND_SLICE = merge(ON_N2, {"metadata": {"name": "web-2"}, "endpoints": [NEIGHBOUR]})
TIME_LIMIT_S = 3


async def accept(protocol):
    protocol.data_received(b"hello")
    return Mock(), protocol


async def drop(protocol):
    await asyncio.Event().wait()


async def refuse(protocol):
    raise OSError(errno.ECONNREFUSED, "")


async def lack_route(protocol):
    raise OSError(errno.ENETUNREACH, "")


@pytest.fixture
def connect(tmp_path, monkeypatch):
    """Return the answers of `explain` and `status`, with Pods that get connections in turn."""
    module = "ferrolb.diagnostics.collect.connecting"
    monkeypatch.setattr(f"{module}.source_for", lambda ip, _: ip + 1)
    monkeypatch.setattr(f"{module}.neighbour_entry", lambda _: asyncio.sleep(0, {}))

    async def through(pods, attempt):
        loop, turns = asyncio.get_running_loop(), cycle(pods)
        loop.create_connection = lambda protocol, *_: next(turns)(protocol())
        return await asyncio.wait_for(attempt, 1.5 * TIME_LIMIT_S)  # the limits do not add up

    def connect(pods, *objects):
        items = [*SOUND, *objects]
        (tmp_path / "all.json").write_text(json.dumps({"kind": "List", "items": items}))
        decisions = asyncio.run(read_everything(SnapshotReader(FileSource(tmp_path))))
        services, replicated = [decisions.snapshot.services[KEY]], decisions.snapshot.replicated
        spread = {"replicated": replicated, "next_hops": next_hops(decisions, services)}
        ports = run_virtual(through(pods, connect_to(services, **spread)))
        each = run_virtual(through(pods, connect_to_each(services, Mock(), **spread)))
        explained = explain_service(Examination(decisions), KEY, connections=ports)
        return explained, cluster_status(decisions, connections=each)

    return connect


@pytest.mark.parametrize("bad", [drop, refuse, lack_route])
def test_one_bad_pod_of_three_is_counted_and_suspected(connect, bad):
    explained, status = connect([accept, accept, bad], TWO_PODS)
    assert "connected only 7 of 10 times" in explained.verdict
    assert "one of its Pods" in explained.verdict
    assert [step["result"] for step in explained.details["steps"]] == ["ok", *3 * ["unknown"]]
    assert "connected only" in status.verdict
    assert (explained.severity.value, status.severity.value) == ("warning", "error")


def test_source_ranges_are_not_blamed_if_some_connections_pass(connect):
    limited = merge(SERVICE, {"spec": {"loadBalancerSourceRanges": ["192.0.2.0/24"]}})
    answers = connect([accept, drop], TWO_PODS, limited)
    assert [answer.code for answer in answers] == ["notConnected", "notConnected"]


def test_missing_route_is_looked_up_where_an_unresolved_next_hop_shows(connect):
    explained, _ = connect([lack_route], TWO_PODS)
    assert "(10 tries)" in explained.verdict
    assert explained.do[-1].endswith("show bgp ipv4 unicast 10.0.0.8")


@pytest.mark.parametrize("endpoints", [TWO_PODS, SECOND_SLICE])
def test_sound_pods_get_ten_connections(connect, endpoints):
    explained, _ = connect([accept], endpoints)
    assert explained.code == "works"
    assert "10 of 10 times" in "".join(render_text(explained))


@pytest.mark.parametrize(
    "endpoints",
    [
        ON_N2 | {"endpoints": [*ON_N2["endpoints"], UNREADY]},
        SECOND_SLICE | {"addressType": "IPv6", "endpoints": [{"addresses": ["fd00::5"]}]},
    ],
)
def test_a_single_pod_gets_no_second_connection(connect, endpoints):
    assert [answer.code for answer in connect([accept, refuse], endpoints)] == ["works", "works"]


def routed_through(count):
    return [bgp_ad(), peer_object(), *(node(f"n{number}") for number in range(3, count + 1))]


@pytest.mark.parametrize("nodes", [2, 30])
def test_one_pod_behind_several_nodes_is_tried_through_each(connect, nodes):
    """The worst order for an even spread has the bad node last."""
    answers = connect([*[accept] * (nodes - 1), drop], *routed_through(nodes))
    assert ["connected only" in answer.verdict for answer in answers] == [True, True]


def test_many_next_hops_do_not_delay_the_news_that_none_answers(connect):
    explained, _ = connect([drop], *routed_through(30))
    assert "does not connect" in explained.verdict


def test_a_local_service_on_one_node_gets_no_second_connection(connect):
    local = merge(SERVICE, {"spec": {"externalTrafficPolicy": "Local"}})
    for answer in connect([accept, refuse], local, *routed_through(3)):
        assert "connected only" not in answer.verdict
