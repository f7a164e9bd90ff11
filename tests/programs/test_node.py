"""What a speaker learns from its node without being told: proxy, routes, sockets, rules, hosts."""

import asyncio
from ipaddress import ip_address

import pytest
from tests.fakes.memory_hosts import REQUEST
from tests.programs.cluster import (
    AT_ONCE_S,
    FAILOVER_S,
    ONE_SPEAKER,
    REPORT_S,
    SPEAKERS,
    WARNING_S,
    in_virtual_time,
    running,
)
from tests.programs.objects import (
    CORDON,
    IP,
    KEEPING,
    LAYER2,
    LOCAL,
    MAINTENANCE,
    NO_PROBES,
    NODES,
    PING,
    REPLY_VIA,
    STRANGER,
    WEB,
    condition,
    flags,
    link,
    node,
    pod_ip,
    pods,
    spec,
)
from tests.programs.sights import announcements

from ferrolb.protocols.arp_ndp import ArpPacket, encode_arp
from ferrolb.speaker.options import CheckMode

FAULT_S = 12
"""Signs are read every 2 s, probes take turns, and a fault must be seen several times."""
GIVEN_UP_S = 2 + 10 + 1
"""Until the gossip suspects a node, the silence that it is granted, and the last probe."""
HEALTH_CHECK_PORT = 30000


@in_virtual_time
async def test_an_address_is_announced_at_once_and_again_after_the_refresh_time():
    async with running(ONE_SPEAKER, flags("speaker", refresh_s=20), pods()) as cluster:
        cluster.change(pods("n1"))
        times = [after_s for after_s, _ in await announcements(cluster, 30)]
        assert times[0] < AT_ONCE_S
        assert times[-1] > 10
        await cluster.after(0)  # a client asks
        sight = await cluster.after(REPORT_S)
        assert "count n1 metallb_layer2_gratuitous_sent" in sight
        assert "count n1 metallb_layer2_responses_sent* 1.0" in sight
        assert "count n1 ferrolb_layer2_dropped_total" in sight
        assert "fact n1 questions.answered=1" in sight


@in_virtual_time
async def test_excluded_interfaces_do_not_answer(tmp_path):
    path = tmp_path / "excludel2.yaml"
    path.write_text("announcedInterfacesToExclude: ['^eth1$']")
    given = (link("n1", "eth1", "10.1.0.1/24"), flags("speaker", exclude_file=path))
    async with running(ONE_SPEAKER, *given) as cluster:
        sight = await cluster.after(0)
        assert sight.matching("answer") == {f"answer {IP} by n1 eth0"}
        assert "fact n1 interfaces.isExcluded=True" in sight


@in_virtual_time
async def test_an_address_leaves_when_the_interface_in_its_subnet_fails():
    links = [link(f"n{n}", "eth0", f"10.0.9.{n}/24") for n in (1, 2)]
    links += [link(f"n{n}", "eth1", f"10.0.0.20{n}/24") for n in (1, 2)]
    async with running(SPEAKERS, *links) as cluster:
        cluster.change(link("n1", "eth1", has_carrier=False))
        assert set((await cluster.after(FAILOVER_S + AT_ONCE_S)).owners) == {"n2"}


@in_virtual_time
async def test_a_socket_that_cannot_be_opened_is_reported_until_it_can():
    async with running(ONE_SPEAKER, for_s=0) as cluster:
        cluster["n1"].refused_sockets = {"eth0"}
        sight = await cluster.after(REPORT_S)
        assert "unready n1 packet sockets" in sight
        assert "event Node n1 Warning socketNotOpened" in sight
        assert "event Service web Warning socketNotOpened" in sight
        cluster["n1"].refused_sockets = set()
        sight = await cluster.after(5)
        assert "ready n1" in sight
        assert sight.owners == ["n1"]


@in_virtual_time
async def test_another_host_with_the_address_is_reported_while_it_answers():
    ip = ip_address(IP)
    claim = ArpPacket(b"\xff" * 6, STRANGER, REQUEST, STRANGER, ip.packed, bytes(6), ip.packed)
    async with running(ONE_SPEAKER, pods()) as cluster:
        cluster.change(pods("n1"))
        await asyncio.sleep(WARNING_S)
        cluster.network.strangers[ip] = STRANGER
        cluster.network.carry("eth0", encode_arp(claim))
        assert "count n1 ferrolb_layer2_claims_total" in await cluster.after(REPORT_S)
        sight = await cluster.after(WARNING_S)
        assert "event Service web Warning addressClaimed" in sight
        assert f"fact n1 claimants.mac={STRANGER.hex(':')}" in sight
        cluster.change(pods())
        assert "fact n1 claimants" not in await cluster.after(REPORT_S)


@pytest.mark.parametrize("part", ["forwards", "passes_probes", "has_pod_routes"])
@in_virtual_time
async def test_an_address_leaves_a_node_that_stops_serving(part):
    async with running(NODES, node("n3"), for_s=2 * REPORT_S) as cluster:
        setattr(cluster["n1"], part, False)
        sight = await cluster.after(FAULT_S)
        assert sight.owners == ["n2"]
        assert "event Node n1 Warning" in sight
        assert "gauge n1 ferrolb_node_not_serving" in sight


@in_virtual_time
async def test_a_check_that_only_reports_moves_nothing_and_gives_a_cordoned_node_a_minute():
    reporting = flags("gossip", forwarding_check=CheckMode.REPORT)
    staying = flags("speaker", cordon_is_maintenance=False)
    async with running(SPEAKERS, reporting, staying, CORDON) as cluster:
        cluster["n1"].forwards = False
        assert "event Node n1 Warning" not in await cluster.after(60)
        sight = await cluster.after(FAULT_S)
        assert "event Node n1 Warning" in sight
        assert sight.owners == ["n1"]


@in_virtual_time
async def test_a_node_that_stops_serving_without_its_speaker_loses_its_grace():
    async with running(NODES, node("n3"), for_s=2 * REPORT_S) as cluster:
        await cluster.stop("n1")
        cluster["n1"].passes_probes = False
        assert (await cluster.after(FAULT_S)).owners == ["n2"]


@pytest.mark.parametrize(
    ("part", "noticed_s"),
    [("has_healthy_proxy", 1), ("has_pod_routes", 1), ("passes_probes", FAULT_S)],
)
@in_virtual_time
async def test_an_address_returns_to_a_new_node_when_that_can_serve(part, noticed_s):
    async with running(
        ("n2", "n3"), node("n3"), {} if part == "passes_probes" else NO_PROBES
    ) as cluster:
        setattr(cluster["n1"], part, False)
        cluster.change(node("n1"))
        cluster.start("n1")
        assert (await cluster.after(2 * REPORT_S)).owners == ["n2"]
        setattr(cluster["n1"], part, True)
        assert (await cluster.after(noticed_s)).owners == ["n1"]


@in_virtual_time
async def test_probes_follow_a_services_port():
    async with running(SPEAKERS) as cluster:
        cluster.change(spec(WEB, ports=[{"port": 443, "protocol": "TCP"}]))
        await asyncio.sleep(FAULT_S)
        assert cluster["n2"].calls[f"probe {IP}:443"]


@in_virtual_time
async def test_a_local_address_follows_a_rollout_when_the_new_node_serves_and_the_old_pod_closes():
    checked = spec(WEB, healthCheckNodePort=HEALTH_CHECK_PORT)
    async with running(SPEAKERS, LOCAL, checked, pods("n1"), NO_PROBES) as cluster:
        cluster.change(pods("n1", "n2", terminating=["n1"]))
        assert (await cluster.after(1)).owners == ["n1"]
        cluster["n2"].ports.add(HEALTH_CHECK_PORT)
        cluster.network.closed_pods.add(pod_ip("n1"))
        assert (await cluster.after(2 * AT_ONCE_S)).owners == ["n2"]


@in_virtual_time
async def test_a_changed_sysctl_is_reported_within_ten_seconds():
    async with running(ONE_SPEAKER) as cluster:
        cluster["n1"].rp_filter = 1
        assert "fact n1 interfaces.rpFilter=1" in await cluster.after(10)


@in_virtual_time
async def test_flushed_rules_are_back_within_a_second():
    async with running(SPEAKERS, PING, REPLY_VIA, KEEPING) as cluster:
        rules = (await cluster.after(0)).matching("rule")
        for _ in range(2):
            for name in SPEAKERS:
                cluster[name].rules.clear()
            assert (await cluster.after(1)).matching("rule") == rules


@in_virtual_time
async def test_a_new_speaker_removes_rules_that_are_no_longer_wanted():
    async with running(ONE_SPEAKER, PING, REPLY_VIA) as cluster:
        await cluster.stop("n1")
        cluster.change({LAYER2: {"metadata": {"annotations": None}}})
        cluster.start("n1")
        assert "rule" not in await cluster.after(AT_ONCE_S)


@in_virtual_time
async def test_a_silent_router_for_replies_is_reported():
    async with running(ONE_SPEAKER, REPLY_VIA) as cluster:
        cluster.network.strangers.clear()
        assert "fact n1 replies.routerObstacles=*does not answer" in await cluster.after(
            2 * REPORT_S
        )


@in_virtual_time
async def test_each_feature_says_that_it_lacks_the_capability():
    async with running(ONE_SPEAKER, PING, REPLY_VIA, KEEPING, for_s=0) as cluster:
        cluster["n1"].has_net_admin = False
        sight = await cluster.after(REPORT_S)
        assert sight.owners == ["n1"]
        for field in ("replies.pingObstacle", "replies.routingObstacle", "connections.obstacle"):
            assert f"fact n1 {field}=*NET_ADMIN" in sight


@in_virtual_time
async def test_rules_that_keep_connections_are_renewed_every_ten_seconds():
    async with running(ONE_SPEAKER, KEEPING) as cluster:
        cluster["n1"].calls.clear()
        await asyncio.sleep(60 + REPORT_S)
        assert len(cluster["n1"].calls["write connections"]) == 6


@pytest.mark.parametrize("end", ["closed", "limit", "death"])
@in_virtual_time
async def test_packets_are_passed_to_the_former_node_while_it_has_connections(end):
    limit_s = 15 if end == "limit" else 3600
    async with running(SPEAKERS, KEEPING, flags("speaker", keep_connections_s=limit_s)) as cluster:
        cluster["n1"].connections[IP] = 3
        cluster.change(MAINTENANCE)
        sight = await cluster.after(AT_ONCE_S)
        assert f"rule n1 pass {IP} to 10.0.9.2" in sight
        assert "state n2 drained=False" in sight
        sight = await cluster.after(12)
        assert f"rule n2 pass {IP} to 10.0.9.1" in sight
        assert "gauge n1 ferrolb_connections_carried*3" in sight
        assert "state n1 drained=False" in sight
        if end == "closed":
            cluster["n1"].connections.clear()
        elif end == "death":
            cluster.unplug("n1")
        sight = await cluster.after(REPORT_S if end == "closed" else GIVEN_UP_S)
        assert "rule n2 pass" not in sight
        assert ("state n1 drained=True" in sight) == (end != "death")


@in_virtual_time
async def test_an_unready_node_whose_proxy_fails_for_thirty_seconds_loses_its_address():
    async with running(SPEAKERS) as cluster:
        cluster["n1"].has_healthy_proxy = False
        cluster["n1"].passes_probes = False  # which alone proves nothing without a third node
        cluster.change(condition("n1", "Ready", "False"))
        assert (await cluster.after(30)).owners == ["n1"]
        assert (await cluster.after(FAULT_S)).owners == ["n2"]
        *_, before, last = sorted(set(cluster["n1"].calls["has_healthy_proxy"]))
        assert last - before < 2, "a broken proxy is asked about each second"


@in_virtual_time
async def test_a_speaker_that_starts_in_a_rollout_asks_the_terminating_pod():
    async with running(
        ONE_SPEAKER, LOCAL, pods("n1", "n2", terminating=["n1"]), for_s=1
    ) as cluster:
        assert cluster["n1"].calls[f"connect {pod_ip('n1')}:8080"]
