"""The default failover time is long, unless a move costs clients nothing more."""

import asyncio
from ipaddress import ip_address

import pytest
from tests.programs.asking import containers, explain_node, status, text_of
from tests.programs.cluster import AT_ONCE_S, REPORT_S, Cluster, in_virtual_time, running
from tests.programs.objects import (
    IP,
    KEEPING,
    LAYER2,
    LOCAL,
    NODES,
    SELECTED,
    flags,
    joined,
    labelled,
    link,
    node,
    node_ip,
    pods,
    spec,
)
from tests.programs.places import announcers, led_to
from tests.support.frames import question_of_client

from ferrolb.decisions.liveness import FailoverTimes
from ferrolb.platform import clock

THREE = node("n3") | pods(*NODES)
DEFAULTS = flags("gossip", failover_times=FailoverTimes(), failover_time_source="metal")
VIRTUAL = flags("gossip", failover_times=FailoverTimes(short_s=3.0))
LONG_S = 4.5
LATE_S = 0.6
"""The pause between two pings, and the checks before a takeover."""
CALM_S = 8
"""Until the pings have slowed down."""

SECOND_NETWORK = joined(
    *(link(name, "eth0", f"{node_ip(name)}/24") for name in NODES),
    *(link(name, "eth1", f"10.0.0.20{name[1:]}/24") for name in NODES),
)
"""The speakers gossip on eth0, and the address is in the subnet of eth1."""


def three(*patches, for_s=CALM_S):
    return running(NODES, THREE, DEFAULTS, *patches, for_s=for_s)


async def moves_after_s(cluster, within_s=10):
    """Return after how long another node announces n1's address; None if none does."""
    since = clock.now()
    await asyncio.sleep(within_s)
    by_node = announcers(cluster, since=since)[ip_address(IP)]
    return min((at for name, at in by_node.items() if name != "n1"), default=None)


async def assert_failover_takes(cluster, seconds):
    cluster.unplug("n1")
    assert seconds <= await moves_after_s(cluster, seconds + 1) <= seconds + LATE_S


def later(seconds, function, *arguments):
    asyncio.get_running_loop().call_later(seconds, function, *arguments)


@in_virtual_time
async def test_a_pause_moves_nothing_and_a_death_takes_the_long_time():
    async with three() as cluster:
        cluster.unplug("n1")
        later(4.2, cluster.plug, "n1")
        for request in range(20):  # as from `arping -b`
            later(request / 4, cluster.network.carry, "eth0", question_of_client(ip_address(IP)))
        assert await moves_after_s(cluster, 15) is None
        await assert_failover_takes(cluster, LONG_S)


@pytest.mark.parametrize(
    ("settings", "seconds"),
    [
        (KEEPING, 0.3),
        (KEEPING | VIRTUAL, 3),
        (flags("n1", keeps_connections=True), LONG_S),
        (joined(KEEPING, flags("n1", keeps_connections=False)), LONG_S),
        (joined(KEEPING, flags("n3", keeps_connections=False)), LONG_S),
        (KEEPING | flags("gossip", failover_times=FailoverTimes.fixed(2)), 2),
    ],
    ids=["all", "virtual", "only the owner", "not the owner", "not a successor", "explicit"],
)
@in_virtual_time
async def test_the_time_is_short_if_all_keep_connections(settings, seconds):
    async with three(settings) as cluster:
        await assert_failover_takes(cluster, seconds)


@in_virtual_time
async def test_a_node_that_cannot_succeed_need_not_keep_connections():
    chosen = [labelled(f"Node {name}", "chosen", "yes") for name in ("n1", "n2")]
    lacking = flags("n3", keeps_connections=False)
    async with three(KEEPING, lacking, spec(LAYER2, nodeSelectors=SELECTED), *chosen) as cluster:
        await assert_failover_takes(cluster, 0.3)


@pytest.mark.parametrize("name", ["n1", "n2"])
@in_virtual_time
async def test_the_flag_without_net_admin_leaves_the_time_long(name):
    async with three(KEEPING, for_s=0) as cluster:
        cluster[name].has_net_admin = False
        await asyncio.sleep(CALM_S)
        await assert_failover_takes(cluster, LONG_S)


@pytest.mark.parametrize(
    ("filtered", "seconds"),
    [({"n1": "eth1"}, LONG_S), ({"n2": "eth1"}, LONG_S), (dict.fromkeys(NODES, "eth0"), 0.3)],
    ids=["the owner's port", "the successor's port", "only the gossip's network"],
)
@in_virtual_time
async def test_a_source_filter_counts_on_the_clients_network(filtered, seconds):
    async with three(KEEPING, SECOND_NETWORK, for_s=0) as cluster:
        for name, interface in filtered.items():
            cluster[name].source_filters.add(interface)
        sight = await cluster.after(CALM_S)
        is_passed_on = ip_address(IP) in cluster["n2"].rules["connections"].first
        assert is_passed_on == (seconds < LONG_S)
        assert (
            bool(sight.matching("fact n* connections.obstacle=the network on eth1")) != is_passed_on
        )
        await assert_failover_takes(cluster, seconds)


@in_virtual_time
async def test_the_time_follows_a_source_filter_that_comes_and_goes():
    async with running(NODES[:2], DEFAULTS, KEEPING) as cluster:
        for has_filter in (True, False):
            for name in NODES[:2]:
                cluster[name].source_filters = {"eth0"} if has_filter else set()
            await asyncio.sleep(65)
            assert (ip_address(IP) in cluster["n2"].rules["connections"].first) != has_filter
        await assert_failover_takes(cluster, 0.3)


@pytest.mark.parametrize("end", [Cluster.stop, Cluster.kill])
@pytest.mark.parametrize(
    ("settings", "seconds"),
    [({}, 0.3), (VIRTUAL, 3), (flags("gossip", failover_times=FailoverTimes.fixed(2)), 2)],
    ids=["physical", "virtual", "explicit"],
)
@in_virtual_time
async def test_a_node_whose_speaker_has_ended_gets_the_short_time(end, settings, seconds):
    async with three(settings) as cluster:
        await end(cluster, "n1")
        await asyncio.sleep(AT_ONCE_S)
        await assert_failover_takes(cluster, seconds)


@in_virtual_time
async def test_the_time_is_long_again_when_the_speaker_is_back():
    async with three() as cluster:
        await cluster.stop("n1")
        cluster.start("n1")
        await asyncio.sleep(REPORT_S)
        await assert_failover_takes(cluster, LONG_S)


@pytest.mark.parametrize("named", [{}, spec(LAYER2, interfaces=["eth1"])], ids=["any", "named"])
@in_virtual_time
async def test_a_lost_link_waits_like_a_silence(named):
    async with three(SECOND_NETWORK, named) as cluster:
        for _ in range(2):
            cluster.change(link("n1", "eth1", has_carrier=False))
            later(4, cluster.change, link("n1", "eth1", has_carrier=True))
            assert await moves_after_s(cluster, 4.4) is None
        assert await moves_after_s(cluster) is None
        assert led_to(cluster, IP) == {"n1"}
        cluster.change(link("n1", "eth1", has_carrier=False))
        assert LONG_S <= await moves_after_s(cluster) <= LONG_S + AT_ONCE_S


@pytest.mark.parametrize(
    "change",
    [link("n1", "eth1", is_up=False, has_carrier=False), {"Links n1": {"eth1": None}}],
    ids=["set down", "deleted"],
)
@in_virtual_time
async def test_an_interface_that_is_taken_away_gives_way_at_once(change):
    async with three(SECOND_NETWORK) as cluster:
        cluster.change(link("n1", "eth1", has_carrier=False))
        later(1, cluster.change, change)
        assert 1 <= await moves_after_s(cluster, 2) <= 1 + AT_ONCE_S


@in_virtual_time
async def test_a_link_that_returns_to_a_blocked_port_does_not_end_the_wait():
    async with three(SECOND_NETWORK) as cluster:
        cluster.change(link("n1", "eth1", has_carrier=False))
        later(1, cluster.change, link("n1", "eth1", has_carrier=True))
        cluster["n1"].blocked_ports.add("eth1")
        assert LONG_S <= await moves_after_s(cluster) <= LONG_S + AT_ONCE_S
        cluster["n1"].blocked_ports.clear()
        await asyncio.sleep(REPORT_S)
        assert led_to(cluster, IP) == {"n1"}


@pytest.mark.parametrize(("silent_s", "is_kept"), [(2, True), (7, False)])
@in_virtual_time
async def test_a_needless_move_says_whether_connections_were_kept(silent_s, is_kept):
    async with three(KEEPING) as cluster:
        cluster["n1"].is_cut = True
        await asyncio.sleep(silent_s)
        cluster["n1"].is_cut = False
        sight = await cluster.after(REPORT_S)
        assert "event Node n1 Warning needlessFailover" in sight
        assert ("fact n2 gossip.needlessMoves.hasKeptConnections=True" in sight) == is_kept


@pytest.mark.parametrize(
    ("settings", "lines"),
    [
        (
            {},
            ["4.5 s, from the default, since --keep-connections is off", "turn on --keep-conn"],
        ),
        (
            joined(KEEPING, flags("n2", keeps_connections=False)),
            ["4.5 s, from the default, since n2 does not keep connections", "for 0.3 s"],
        ),
        (KEEPING, ["0.3 s, from metal with kept connections"]),
    ],
    ids=["defaults", "mixed", "kept"],
)
@in_virtual_time
async def test_the_commands_show_the_time_and_how_to_shorten_it(settings, lines):
    async with running(NODES[:2], DEFAULTS, containers(), settings, for_s=2 * REPORT_S) as cluster:
        for answer in (await status(cluster), await explain_node(cluster, "n1")):
            text = " ".join(text_of(answer).split())
            assert [line for line in lines if line not in text] == []
            assert ("for 0.3 s" in text) == ("4.5 s" in text)


@pytest.mark.parametrize(
    ("protocols", "settings", "stays"),
    [
        (["TCP", "UDP"], KEEPING, True),
        (["UDP"], KEEPING, True),
        (["UDP"], {}, True),
        (["TCP"], KEEPING, False),
    ],
)
@in_virtual_time
async def test_a_terminating_pod_keeps_what_a_move_would_break(protocols, settings, stays):
    ports = [{"port": 8080, "protocol": protocol} for protocol in protocols]
    with_ports = {"EndpointSlice default/web": {"ports": ports}}
    async with running(NODES[:2], DEFAULTS, LOCAL, with_ports, settings) as cluster:
        cluster.change(pods("n1", "n2", terminating=["n1"]), with_ports)
        assert (await moves_after_s(cluster) is None) == stays
        cluster.change(pods("n2"), with_ports)
        assert (await cluster.after(AT_ONCE_S)).owners == ["n2"]
