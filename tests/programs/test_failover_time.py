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
    NOT_KEEPING,
    SECOND,
    SECOND_IP,
    SELECTED,
    SHARING,
    TWO_ADDRESSES,
    WEB,
    annotated,
    assigned,
    flags,
    joined,
    labelled,
    link,
    node,
    node_ip,
    pods,
    service,
    spec,
)
from tests.programs.places import announcers, led_to
from tests.support.frames import question_of_client

from ferrolb.decisions.liveness import FailoverTimes
from ferrolb.platform import clock

THREE = node("n3") | pods(*NODES)
DEFAULTS = flags("gossip", failover_times=FailoverTimes(), failover_time_source="metal")
VIRTUAL = flags("gossip", failover_times=FailoverTimes(short_s=3.0))
UDP = [{"port": 53, "protocol": "UDP"}]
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


@pytest.mark.parametrize("unkept", [NOT_KEEPING, spec(WEB, ports=UDP)], ids=["turned off", "UDP"])
@in_virtual_time
async def test_a_pause_moves_nothing_and_a_death_takes_the_long_time(unkept):
    async with three(unkept) as cluster:
        cluster.unplug("n1")
        later(4.2, cluster.plug, "n1")
        for request in range(20):  # as from `arping -b`
            later(request / 4, cluster.network.carry, "eth0", question_of_client(ip_address(IP)))
        assert await moves_after_s(cluster, 15) is None
        await assert_failover_takes(cluster, LONG_S)


@pytest.mark.parametrize(
    ("settings", "seconds"),
    [
        ({}, 0.3),
        (KEEPING, 0.3),
        (VIRTUAL, 1),
        (NOT_KEEPING | flags("n1", keeps_connections=True), LONG_S),
        (flags("n1", keeps_connections=False), LONG_S),
        (flags("n3", keeps_connections=False), LONG_S),
    ],
    ids=["default", "flag", "virtual", "only the owner", "not the owner", "not a successor"],
)
@in_virtual_time
async def test_the_time_is_short_if_all_keep_connections(settings, seconds):
    async with three(settings) as cluster:
        await assert_failover_takes(cluster, seconds)


@in_virtual_time
async def test_a_node_that_cannot_succeed_need_not_keep_connections():
    chosen = [labelled(f"Node {name}", "chosen", "yes") for name in ("n1", "n2")]
    lacking = flags("n3", keeps_connections=False)
    async with three(lacking, spec(LAYER2, nodeSelectors=SELECTED), *chosen) as cluster:
        await assert_failover_takes(cluster, 0.3)


@pytest.mark.parametrize("name", ["n1", "n2"])
@in_virtual_time
async def test_the_flag_without_net_admin_leaves_the_time_long(name):
    async with three(KEEPING, for_s=0) as cluster:
        cluster[name].has_net_admin = False
        await asyncio.sleep(CALM_S)
        await assert_failover_takes(cluster, LONG_S)


@in_virtual_time
async def test_the_time_follows_a_firewall_that_comes_and_goes():
    async with running(NODES[:2], DEFAULTS) as cluster:
        for is_blocked in (True, False):
            cluster["n2"].drops_tunnel = is_blocked
            await asyncio.sleep(25)
            assert (ip_address(IP) in cluster["n2"].rules["connections"].first) != is_blocked
        await assert_failover_takes(cluster, 0.3)


@pytest.mark.parametrize(
    "udp",
    [
        spec(SECOND, ports=UDP),
        spec(SECOND, ports=[{"port": 80, "protocol": "TCP"}, {"port": 80, "protocol": "SCTP"}]),
        joined(
            service("dns", ports=UDP),
            assigned("Service default/dns", SECOND_IP),
            *(annotated(key, SHARING) for key in (SECOND, "Service default/dns")),
        ),
    ],
    ids=["UDP", "TCP and SCTP", "shared with UDP"],
)
@in_virtual_time
async def test_an_address_with_flows_waits_and_does_not_slow_its_neighbour(udp):
    second = joined(TWO_ADDRESSES, service("www"), assigned(SECOND, SECOND_IP), udp)
    async with three(second) as cluster:
        since = clock.now()
        await assert_failover_takes(cluster, 0.3)
        await asyncio.sleep(LONG_S)
        moved_s = announcers(cluster, since=since)[ip_address(SECOND_IP)]["n2"]
        assert LONG_S <= moved_s <= LONG_S + LATE_S


@pytest.mark.parametrize("udp", [{}, spec(WEB, ports=UDP)], ids=["TCP", "UDP"])
@in_virtual_time
async def test_an_explicit_time_holds_for_each_protocol(udp):
    async with three(udp, flags("gossip", failover_times=FailoverTimes.fixed(2))) as cluster:
        await assert_failover_takes(cluster, 2)


@pytest.mark.parametrize(
    ("settings", "seconds"), [({}, LONG_S), (KEEPING, 0.3), (joined(KEEPING, VIRTUAL), 3)]
)
@in_virtual_time
async def test_dead_endpoints_wait_for_the_long_time_unless_the_flag_is_set(settings, seconds):
    async with three(joined(settings, flags("speaker", drops_dead_endpoints=True))) as cluster:
        cluster.unplug("n1")
        assert "state * nodesAnswer=False" not in await cluster.after(seconds - 0.1)
        assert "state * nodesAnswer=False n1" in await cluster.after(1)


@pytest.mark.parametrize("end", [Cluster.stop, Cluster.kill])
@pytest.mark.parametrize(
    ("settings", "seconds"),
    [({}, 0.3), (VIRTUAL, 3), (flags("gossip", failover_times=FailoverTimes.fixed(2)), 2)],
    ids=["physical", "virtual", "explicit"],
)
@in_virtual_time
async def test_a_node_whose_speaker_has_ended_gets_the_short_time(end, settings, seconds):
    async with three(NOT_KEEPING, settings) as cluster:
        await end(cluster, "n1")
        await asyncio.sleep(AT_ONCE_S)
        await assert_failover_takes(cluster, seconds)


@in_virtual_time
async def test_the_time_is_long_again_when_the_speaker_is_back():
    async with three(NOT_KEEPING) as cluster:
        await cluster.stop("n1")
        cluster.start("n1")
        await asyncio.sleep(REPORT_S)
        await assert_failover_takes(cluster, LONG_S)


@pytest.mark.parametrize(
    "settings",
    [NOT_KEEPING, NOT_KEEPING | spec(LAYER2, interfaces=["eth1"]), spec(WEB, ports=UDP)],
    ids=["any", "named", "UDP"],
)
@in_virtual_time
async def test_a_lost_link_waits_like_a_silence(settings):
    async with three(SECOND_NETWORK, settings) as cluster:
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
    async with three(SECOND_NETWORK, NOT_KEEPING) as cluster:
        cluster.change(link("n1", "eth1", has_carrier=False))
        later(1, cluster.change, change)
        assert 1 <= await moves_after_s(cluster, 2) <= 1 + AT_ONCE_S


@in_virtual_time
async def test_a_link_that_returns_to_a_blocked_port_does_not_end_the_wait():
    async with three(SECOND_NETWORK, NOT_KEEPING) as cluster:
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
    async with three() as cluster:
        cluster["n1"].is_cut = True
        await asyncio.sleep(silent_s)
        cluster["n1"].is_cut = False
        sight = await cluster.after(REPORT_S)
        assert f"event Node n1 {'Normal' if is_kept else 'Warning'} needlessFailover" in sight
        assert ("fact n2 gossip.needlessMoves.hasKeptConnections=True" in sight) == is_kept


@pytest.mark.parametrize(
    ("settings", "lines"),
    [
        (
            NOT_KEEPING,
            ["4.5 s, from the default without kept", "since --keep-connections is turned off"],
        ),
        (
            flags("n2", keeps_connections=False),
            ["4.5 s, from the default without kept", "since n2 does not keep connections"],
        ),
        ({}, ["0.3 s, from metal; 4.5 s with UDP or SCTP", "are kept when an address moves"]),
    ],
    ids=["turned off", "mixed", "defaults"],
)
@in_virtual_time
async def test_the_commands_show_the_time_and_how_to_shorten_it(settings, lines):
    async with running(NODES[:2], DEFAULTS, containers(), settings, for_s=2 * REPORT_S) as cluster:
        for answer in (await status(cluster), await explain_node(cluster, "n1")):
            text = " ".join(text_of(answer).split())
            assert [line for line in lines if line not in text] == []
            assert ("for 0.3 s" in text) == bool(settings)


@pytest.mark.parametrize(
    ("protocols", "settings", "stays"),
    [
        (["TCP", "UDP"], {}, True),
        (["UDP"], {}, True),
        (["UDP"], NOT_KEEPING, True),
        (["TCP"], {}, False),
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
