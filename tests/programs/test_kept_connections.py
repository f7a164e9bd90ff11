"""Where speakers keep connections without a flag, what a cordon then moves, and for how long."""

import asyncio
from ipaddress import ip_address

import pytest
from tests.programs.asking import containers, status, text_of
from tests.programs.cluster import AT_ONCE_S, REPORT_S, SPEAKERS, in_virtual_time, running
from tests.programs.objects import (
    BGP,
    CORDON,
    IP,
    KEEPING,
    LOCAL,
    NODES,
    PEER,
    SECOND,
    SECOND_IP,
    SELECTED,
    SHARING,
    STRANGER,
    TWO_ADDRESSES,
    WEB,
    annotated,
    assigned,
    condition,
    flags,
    joined,
    labelled,
    link,
    node,
    pods,
    service,
    spec,
)
from tests.programs.places import announcers, led_to

from ferrolb.decisions.connections import carried
from ferrolb.platform import clock
from ferrolb.platform.net import KUBELET_PORT, PROXY_METRICS_PORT
from ferrolb.speaker.connections import kernel

ADDRESS = ip_address(IP)
THREE = node("n3") | pods(*NODES)
UDP = service("www", ports=[{"port": 53, "protocol": "UDP"}])
WARNED = "open connections break when addresses move"
SETTLE_S = 8
"""Until a node has forgotten the former addresses that have no connections."""


def hop(cluster, name, kind="first"):
    """Return the node that gets the usual address's packets from another's kernel."""
    host = cluster[name]
    end = getattr(host.rules["connections"], kind).get(ADDRESS)
    receiver = end and host.tunnel_to(end)
    return receiver and receiver.name


async def status_lines(cluster):
    return [" ".join(line.split()) for line in text_of(await status(cluster)).splitlines()]


def warnings(log):
    return {line["event"] for line in log.lines if line["log_level"] == "warning"}


async def carry(cluster):
    """Move the address off n1, which has a connection to it."""
    cluster["n1"].connections[IP] = 1
    cluster.change(CORDON)
    return await cluster.after(SETTLE_S)


# Where it is on


@pytest.mark.parametrize("mode", ["iptables", "nftables"])
@in_virtual_time
async def test_connections_are_kept_without_any_flag(mode, log):
    async with running(SPEAKERS, containers(), for_s=0) as cluster:
        for name in SPEAKERS:
            cluster[name].proxy_mode = mode
        await asyncio.sleep(2 * REPORT_S)
        assert hop(cluster, "n2") == "n1"
        assert "are kept when an address moves" in " ".join(await status_lines(cluster))
        assert not warnings(log)


OBSTACLES = {
    "IPVS mode": {"interface": "kube-ipvs0"},
    "OVN-Kubernetes": {"interface": "ovn-k8s-mp0"},
    "eBPF proxy": {"interface": "cilium_host"},
    "Cilium may take": {"interface": "cilium_host", "ports": {KUBELET_PORT, PROXY_METRICS_PORT}},
    "no kube-proxy answers": {"proxy_mode": ""},
    "policy routing": {"policy_routed": {1}},
    "NET_ADMIN": {"has_net_admin": False},
}


async def meet(cluster, monkeypatch, *, interface="", policy_routed=(), **settings):
    monkeypatch.setattr(kernel, "policy_routed_interfaces", lambda *_, **__: policy_routed)
    for name in SPEAKERS:
        vars(cluster[name]).update(settings)
        cluster.change(link(name, interface, is_noarp=True) if interface else {})
    return await cluster.after(2 * REPORT_S)


@pytest.mark.parametrize("why", OBSTACLES)
@in_virtual_time
async def test_it_is_off_without_a_warning_where_it_might_harm(why, monkeypatch, log):
    async with running(SPEAKERS, containers(), for_s=0) as cluster:
        sight = await meet(cluster, monkeypatch, **OBSTACLES[why])
        assert not any(cluster[name].calls["write connections"] for name in SPEAKERS)
        assert "event * Warning" not in sight
        assert not warnings(log)
        lines = await status_lines(cluster)
        [line] = (line for line in lines if "when an address moves" in line)
        assert "break when an address moves" in line
        assert why in line
        assert WARNED not in " ".join(lines)
        cluster.change(CORDON)
        assert (await cluster.after(REPORT_S)).owners == ["n1"]


@pytest.mark.parametrize("why", ["IPVS mode", "NET_ADMIN"])
@in_virtual_time
async def test_whoever_has_set_the_flag_is_warned(why, monkeypatch, log):
    async with running(SPEAKERS, containers(), KEEPING, for_s=0) as cluster:
        await meet(cluster, monkeypatch, **OBSTACLES[why])
        logged = log("warning", "connections are not kept on this node")
        assert [why in line["reason"] for line in logged] == [True, True]
        assert WARNED in " ".join(await status_lines(cluster))


@pytest.mark.parametrize("why", ["no kube-proxy answers", "policy routing"])
@in_virtual_time
async def test_the_flag_overrules_a_mere_doubt(why, monkeypatch):
    async with running(SPEAKERS, KEEPING, for_s=0) as cluster:
        await meet(cluster, monkeypatch, **OBSTACLES[why])
        await carry(cluster)
        assert hop(cluster, "n2") == "n1"
        assert hop(cluster, "n1", "back") == (None if why == "policy routing" else "n2")


@in_virtual_time
async def test_the_tunnel_comes_after_the_node_is_ready_and_before_it_takes_addresses():
    async with running(SPEAKERS, condition("n1", "Ready", "False"), for_s=SETTLE_S) as cluster:
        assert "connections" not in cluster["n1"].rules
        assert led_to(cluster, IP) == {"n2"}
        since = clock.now()
        cluster.change(condition("n1", "Ready", "True"), annotated("Node n2", "maintenance"))
        while led_to(cluster, IP) != {"n1"}:
            assert clock.now() < since + REPORT_S
            await asyncio.sleep(0.01)
        assert hop(cluster, "n1") == "n2"
        announced_at = since + announcers(cluster, since=since)[ADDRESS]["n1"]
        assert cluster["n1"].calls["write connections"][0] < announced_at


@in_virtual_time
async def test_a_blocked_tunnel_leaves_the_time_long_and_a_cordon_idle(log):
    async with running(SPEAKERS, containers(), for_s=0) as cluster:
        cluster["n2"].drops_tunnel = True
        await asyncio.sleep(SETTLE_S)
        assert not cluster["n2"].rules["connections"].first
        assert "no probe has returned" in " ".join(await status_lines(cluster))
        assert not warnings(log)
        assert (await carry(cluster)).owners == ["n1"]
        cluster.unplug("n1")
        assert not (await cluster.after(4.4)).owners
        assert (await cluster.after(0.7)).owners == ["n2"]


@in_virtual_time
async def test_a_repaired_tunnel_is_used_within_one_turn_however_many_nodes_there_are():
    names = [f"n{number}" for number in range(1, 7)]
    async with running(names, *map(node, names[2:]), containers()) as cluster:
        (owner,) = led_to(cluster, IP)
        others = set(names) - {owner}
        cluster[owner].drops_tunnel = True
        await asyncio.sleep(45)
        assert {hop(cluster, name) for name in others} == {None}
        cluster[owner].drops_tunnel = False
        await asyncio.sleep(6)
        assert {hop(cluster, name) for name in others} == {owner}


# Cordons


@pytest.mark.parametrize(
    ("flag", "of_tcp", "of_udp"), [(None, "n2", "n1"), (True, "n2", "n2"), (False, "n1", "n1")]
)
@in_virtual_time
async def test_a_cordon_moves_tcp_but_not_udp(flag, of_tcp, of_udp):
    second = joined(TWO_ADDRESSES, UDP, assigned(SECOND, SECOND_IP))
    async with running(SPEAKERS, second, flags("speaker", cordon_is_maintenance=flag)) as cluster:
        await carry(cluster)
        assert (led_to(cluster, IP), led_to(cluster, SECOND_IP)) == ({of_tcp}, {of_udp})


@pytest.mark.parametrize(
    "reason",
    [
        spec(WEB, ports=[{"port": 53, "protocol": "UDP"}]),
        joined(UDP, assigned(SECOND, IP), *(annotated(key, SHARING) for key in (WEB, SECOND))),
        flags("n2", cordon_is_maintenance=False),
    ],
    ids=["UDP", "shared with UDP", "one speaker has =false"],
)
@pytest.mark.parametrize("routes", [{}, BGP], ids=["layer 2", "BGP"])
@in_virtual_time
async def test_what_a_cordon_leaves_in_place(reason, routes):
    async with running(SPEAKERS, routes, reason) as cluster:
        cluster.change(CORDON)
        sight = await cluster.after(REPORT_S)
        assert sight.owners + sight.next_hops == (["n1", "n2"] if routes else ["n1"])
        assert not routes or "status bgp web n1" in sight


@in_virtual_time
async def test_a_cordon_never_withdraws_the_last_route_of_a_router():
    address = "10.0.200.1"
    own = spec("BGPPeer own", **BGP[PEER]["spec"] | {"peerAddress": address})
    only_n1 = joined(own, spec("BGPPeer own", nodeSelectors=SELECTED), labelled("Node n1"))
    async with running(SPEAKERS, BGP, only_n1, for_s=0) as cluster:
        router = cluster.add_router(address, asn=BGP[PEER]["spec"]["peerASN"])
        cluster.network.strangers[ip_address(address)] = STRANGER
        assert (await cluster.after(REPORT_S)).next_hops == ["n1", "n2"]
        assert (await carry(cluster)).next_hops == ["n2"]
        assert list(router.sessions["n1"].routes) == [f"{IP}/32"]
        cluster.change(spec("Node n2", unschedulable=True))
        assert (await cluster.after(REPORT_S)).next_hops


# Carrying


@pytest.mark.parametrize(
    ("settings", "relay"),
    [({}, "n2"), (BGP, "n2"), (joined(BGP, LOCAL, pods("n1", "n3")), "n3")],
    ids=["layer 2", "BGP", "BGP and Local"],
)
@in_virtual_time
async def test_replies_go_to_a_node_that_announces_the_address(settings, relay):
    async with running(NODES, THREE, settings) as cluster:
        assert hop(cluster, "n1", "back") is None
        await carry(cluster)
        assert (hop(cluster, relay), hop(cluster, "n1", "back")) == ("n1", relay)
        assert cluster["n1"].rules["connections"].exits == {"eth0"}


@in_virtual_time
async def test_replies_follow_the_address_when_its_next_owner_dies():
    async with running(NODES, THREE) as cluster:
        await carry(cluster)
        cluster.power_off("n2")
        await asyncio.sleep(1)
        assert (hop(cluster, "n3"), hop(cluster, "n1", "back")) == ("n1", "n3")


@pytest.mark.parametrize(("limit", "carrier"), [({}, "n1"), ({"keep_connections_s": 30}, None)])
@in_virtual_time
async def test_only_a_limit_of_the_user_cuts_connections(limit, carrier, monkeypatch):
    assert carried.DRAIN_S == 3600
    monkeypatch.setattr(carried, "DRAIN_S", 30)
    async with running(SPEAKERS, flags("speaker", **limit)) as cluster:
        await carry(cluster)
        assert "state n1 drained=False" in await cluster.after(29 - SETTLE_S)
        assert "state n1 drained=True" in await cluster.after(1 + 2 * REPORT_S)
        assert hop(cluster, "n2") == carrier


# Restarts


@in_virtual_time
async def test_a_restarted_speaker_resumes_the_addresses_that_its_node_carries():
    async with running(SPEAKERS) as cluster:
        await carry(cluster)
        await cluster.stop("n1")
        cluster.start("n1")
        for _ in range(round(SETTLE_S / AT_ONCE_S)):
            assert (hop(cluster, "n2"), hop(cluster, "n1", "back")) == ("n1", "n2")
            await asyncio.sleep(AT_ONCE_S)
        assert "fact n1 connections.carried=1" in await cluster.after(0)
        cluster["n1"].connections.clear()
        assert "state n1 drained=True" in await cluster.after(2 * REPORT_S)
        assert hop(cluster, "n2") is None


@in_virtual_time
async def test_a_starting_speaker_finds_a_carrier_whose_speaker_hangs():
    async with running(SPEAKERS) as cluster:
        await carry(cluster)
        cluster.freeze("n1")
        await cluster.stop("n2")
        cluster.start("n2")
        for _ in range(round(2 * SETTLE_S / AT_ONCE_S)):
            assert hop(cluster, "n2") == "n1"
            await asyncio.sleep(AT_ONCE_S)


@in_virtual_time
async def test_an_ending_speaker_leaves_rules_only_if_its_node_carries_an_address():
    async with running(SPEAKERS, for_s=SETTLE_S) as cluster:
        for name in ("n2", "n1"):
            await cluster.stop(name)
        assert "connections" not in cluster["n2"].rules
        assert cluster["n1"].rules["connections"].carried == {ADDRESS}
