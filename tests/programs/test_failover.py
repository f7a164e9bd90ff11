"""Whole speakers and their real gossip, while nodes and speakers stop, die and return."""

import asyncio
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address

import pytest
from tests.fakes.memory_hosts import read_arp
from tests.programs.cluster import (
    AT_ONCE_S,
    CONTROLLER,
    FAILOVER_S,
    ONE_SPEAKER,
    REPORT_S,
    SPEAKERS,
    WARNING_S,
    Cluster,
    in_virtual_time,
    running,
)
from tests.programs.objects import (
    BGP,
    CORDON,
    IP,
    KEEPING,
    LAYER2,
    LOCAL,
    MAINTENANCE,
    NO_GOSSIP,
    NO_PROBES,
    SLOW_FAILOVER,
    WEB,
    annotated,
    condition,
    flags,
    labelled,
    link,
    node,
    node_addresses,
    pods,
    status,
)
from tests.programs.sights import announcements
from tests.support.frames import CLIENT, question_of_client

from ferrolb.platform.net import KUBELET_PORT
from ferrolb.protocols.arp_ndp import gratuitous_arp

GRACE_S = 8
GRACE = flags("gossip", restart_grace_s=GRACE_S)
SHUTDOWN_CHECK_S = 0.4 + AT_ONCE_S
GOSSIP_DEATH_S = 8
"""memberlist needs up to 2 s to suspect a member, and 4 s more to declare it dead."""


async def client_is_led_to(cluster):
    """Broadcast a request, which a stand-in hears too; return the nodes whose MAC comes back."""
    sent = len(cluster.network.frames)
    cluster.network.carry("eth0", question_of_client(ip_address(IP)))
    await asyncio.sleep(AT_ONCE_S)
    replies = (frame for *_, frame in cluster.network.frames[sent:] if frame[:6] == CLIENT)
    return [f"n{read_arp(frame)[1][-1]}" for frame in replies]


@pytest.mark.parametrize("failover_s", [0.3, 3])
@in_virtual_time
async def test_a_dead_nodes_address_moves_after_its_failover_time(failover_s):
    async with running(SPEAKERS, flags("gossip", failover_time_s=failover_s)) as cluster:
        cluster.unplug("n1")
        (after_s, name), *_ = await announcements(cluster, 2 * failover_s)
        assert name == "n2"
        assert after_s == pytest.approx(failover_s, rel=0.5)
        sight = await cluster.after(1)  # the old owner has so long to delete its status
        assert "status layer2 web n2" in sight
        assert "status layer2 web n1" not in sight
        assert "count n2 ferrolb_layer2_failover_seconds_count()=1" in sight
        assert "fact n2 unreached.isNodeSilent=True" in await cluster.after(2 * GOSSIP_DEATH_S)


@in_virtual_time
async def test_a_node_that_returns_at_once_is_reported_and_one_node_answers():
    async with running(SPEAKERS) as cluster:
        cluster["n1"].is_cut = True
        await asyncio.sleep(FAILOVER_S + 1.2)
        cluster["n1"].is_cut = False
        sight = await cluster.after(REPORT_S)
        assert len(sight.owners) == 1
        assert "event Node n1 Warning needlessFailover" in sight
        assert f"fact n2 gossip.needlessMoves.addresses={IP}" in sight


@pytest.mark.parametrize("end", [Cluster.stop, Cluster.kill])
@in_virtual_time
async def test_a_node_keeps_its_address_without_a_speaker_for_the_grace(end):
    async with running(SPEAKERS, GRACE) as cluster:
        end(cluster, "n1")
        await asyncio.sleep(AT_ONCE_S)
        assert set(await client_is_led_to(cluster)) == {"n1"}
        [key] = cluster.server.objects["servicel2statuses"]
        cluster.server.remove("servicel2statuses", key)
        sight = await cluster.after(GRACE_S - 1)
        assert sight.owners == []
        assert "status layer2 web n1" in sight
        assert "gauge n2 ferrolb_layer2_standing_in" in sight
        assert "fact n2 standIns.node=n1" in sight
        assert ("count n2 ferrolb_gossip_crashes_total" in sight) == (end is Cluster.kill)
        assert (await cluster.after(1 + AT_ONCE_S)).owners == ["n2"]


@pytest.mark.parametrize(
    "sign", [CORDON, condition("n1", "Ready", "False"), None], ids=["cordon", "unready", "kubelet"]
)
@in_virtual_time
async def test_a_sign_of_shutdown_ends_the_grace(sign):
    async with running(SPEAKERS, for_s=2 * REPORT_S) as cluster:
        await cluster.stop("n1")
        if sign:
            cluster.change(sign)
        else:
            cluster["n1"].ports.remove(KUBELET_PORT)
        assert (await cluster.after(SHUTDOWN_CHECK_S)).owners == ["n2"]


@in_virtual_time
async def test_a_speaker_that_stops_after_its_kubelet_hands_over_at_once():
    async with running(SPEAKERS) as cluster:
        cluster["n1"].ports.remove(KUBELET_PORT)
        cluster.stop("n1")
        assert (await cluster.after(AT_ONCE_S)).owners == ["n2"]


@pytest.mark.parametrize(
    "mode", [SLOW_FAILOVER, flags("gossip", restart_grace_s=0)], ids=["metallb", "no grace"]
)
@in_virtual_time
async def test_a_stopping_speaker_answers_until_its_successor_does(mode):
    async with running(SPEAKERS, mode) as cluster:
        ended = cluster.stop("n1")
        for _ in range(90):
            sight = await cluster.after(0.01)
            assert sight.owners
            if "n2" in sight.owners:
                break
        assert (await cluster.after(0.01)).owners == ["n2"]
        await ended


@in_virtual_time
async def test_a_stopping_speaker_without_a_successor_answers_for_a_second():
    async with running(SPEAKERS, LOCAL, pods("n1")) as cluster:
        ended = cluster.stop("n1")
        assert (await cluster.after(1 - AT_ONCE_S)).owners == ["n1"]
        await asyncio.sleep(2 * AT_ONCE_S)
        assert ended.done()


@pytest.mark.parametrize("given", [{}, BGP], ids=["layer 2", "BGP"])
@in_virtual_time
async def test_a_restart_sends_no_event_but_a_later_announcement_does(given):
    async with running(ONE_SPEAKER, given) as cluster:
        await cluster.stop("n1")
        cluster.server.events.clear()
        cluster.start("n1")
        assert "event" not in await cluster.after(REPORT_S)
        cluster.change(pods())
        await asyncio.sleep(AT_ONCE_S)
        cluster.change(pods("n1"))
        assert "event Service web Normal nodeAssigned" in await cluster.after(AT_ONCE_S)


@in_virtual_time
async def test_a_speaker_that_was_missed_names_its_node_again():
    since = f"{datetime.now(UTC) - timedelta(seconds=10):%Y-%m-%dT%H:%M:%SZ}"
    unready = {"type": "Ready", "status": "False", "lastTransitionTime": since}
    async with running(ONE_SPEAKER, NO_GOSSIP) as cluster:
        await cluster.stop("n1")
        cluster.server.events.clear()
        cluster.change(status("Pod n1", conditions=[unready]))
        cluster.start("n1")
        assert "event Service web Normal nodeAssigned" in await cluster.after(REPORT_S)


@in_virtual_time
async def test_an_address_without_failback_stays_through_a_restart_of_all_speakers():
    async with running(SPEAKERS, annotated(LAYER2, "failback", "never"), MAINTENANCE) as cluster:
        cluster.change(annotated("Node n1", "maintenance", None))
        await asyncio.gather(*map(cluster.stop, SPEAKERS))
        cluster.start(*SPEAKERS)
        assert (await cluster.after(REPORT_S)).owners == ["n2"]


@in_virtual_time
async def test_a_delayed_failback_comes_on_time():
    async with running(SPEAKERS, annotated(LAYER2, "failback", "5s"), MAINTENANCE) as cluster:
        cluster.change(annotated("Node n1", "maintenance", None))
        assert (await cluster.after(5 - AT_ONCE_S)).owners == ["n2"]
        assert (await cluster.after(2 * AT_ONCE_S)).owners == ["n1"]


@in_virtual_time
async def test_a_starting_speaker_waits_for_a_listed_one_but_not_for_long():
    async with running(ONE_SPEAKER, node("n2"), SLOW_FAILOVER, for_s=0) as cluster:
        sight = await cluster.after(2 - AT_ONCE_S)
        assert "unready n1 members" in sight
        assert sight.owners == []
        assert (await cluster.after(2 * AT_ONCE_S)).owners == ["n1"]


@in_virtual_time
async def test_halves_meet_as_soon_as_one_hears_the_other_announce():
    async with running(SPEAKERS, SLOW_FAILOVER) as cluster:
        cluster.unplug("n1")
        cluster.change(link("n1", "eth0", has_carrier=False))
        await asyncio.sleep(GOSSIP_DEATH_S + 35)  # until memberlist no longer gossips to the dead
        cluster.plug("n1")
        cluster["n1"].awaits_arp = True
        cluster.change(link("n1", "eth0", has_carrier=True))
        assert (await cluster.after(2 * AT_ONCE_S)).owners == ["n1"]


@in_virtual_time
async def test_a_node_without_its_link_keeps_the_rules_that_pass_packets_on():
    """The first packets arrive before its speaker hears that the link is back."""
    async with running(SPEAKERS, KEEPING) as cluster:
        cluster.unplug("n2")
        cluster.change(link("n2", "eth0", has_carrier=False))
        await asyncio.sleep(30)
        assert str(cluster["n2"].rules["connections"].first[ip_address(IP)].ip) == "10.0.9.1"


@pytest.mark.parametrize("is_whole", [True, False])
@in_virtual_time
async def test_claims_start_a_search_once_a_second_and_only_for_a_missing_speaker(is_whole):
    async with running(SPEAKERS, SLOW_FAILOVER) as cluster:
        if not is_whole:
            cluster.unplug("n2")
        await asyncio.sleep(GOSSIP_DEATH_S)
        joins = cluster["n1"].calls["gossip to 10.0.9.2"]
        joins.clear()
        cluster.network.frames.clear()
        for _ in range(30):
            cluster.network.carry("eth0", gratuitous_arp(CLIENT, ip_address(IP).packed)[0])
            await asyncio.sleep(0.09)
        asked = [read_arp(frame)[3] for *_, frame in cluster.network.frames]
        assert asked.count(ip_address("10.0.9.2")) == len(joins) == (0 if is_whole else 3)


@in_virtual_time
async def test_halves_report_each_other_and_the_owner_repeats_frame_and_event_when_they_meet():
    async with running(SPEAKERS, SLOW_FAILOVER) as cluster:
        cluster["n1"].drops_gossip = True
        assert (await cluster.after(GOSSIP_DEATH_S)).owners == ["n1", "n2"]
        sight = await cluster.after(35)  # until memberlist no longer gossips to the dead
        assert "event Service web Warning severalAnnouncers" in sight
        assert f"fact n1 contested={IP}" in sight
        assert "event * addressClaimed" not in sight
        cluster["n1"].drops_gossip = False
        cluster.server.events.clear()
        cluster.change(labelled("Node n1"))  # a speaker tries to join when its Node changes
        assert "n1" in [name for _, name in await announcements(cluster, 1)]
        sight = await cluster.after(REPORT_S)
        assert sight.owners == ["n1"]
        assert 'event * nodeAssigned: announcing from node "n1"' in sight


@in_virtual_time
async def test_blocked_gossip_moves_nothing_and_is_joined_within_five_seconds():
    async with running(SPEAKERS) as cluster:
        cluster["n1"].drops_gossip = True
        sight = await cluster.after(GOSSIP_DEATH_S + 35)
        assert sight.owners == ["n1"]
        assert "fact n2 unreached.node=n1" in sight
        assert "fact n2 unreached.isNodeSilent" not in sight
        cluster["n1"].drops_gossip = False
        assert "gauge n2 ferrolb_gossip_members 2" in await cluster.after(5 + AT_ONCE_S)


@in_virtual_time
async def test_a_speaker_with_another_key_is_reported():
    async with running(ONE_SPEAKER, flags("gossip", secret=b"one", bind_port=7000)) as cluster:
        cluster.change(node("n2"), flags("gossip", secret=b"two"))
        cluster.start("n2")
        sight = await cluster.after(REPORT_S)
        assert "fact n1 gossip.hearsOtherKey=True" in sight
        assert "fact n1 gossip.port=7000" in sight
        assert "count n1 ferrolb_gossip_dropped_total" in sight


@pytest.mark.parametrize("order", [1, -1], ids=["interface first", "Node first"])
@in_virtual_time
async def test_the_gossip_follows_a_renumbered_node(order):
    async with running(SPEAKERS) as cluster:
        for patch in (link("n2", "eth0", "10.0.8.2/16"), node_addresses("n2", "10.0.8.2"))[::order]:
            cluster.change(patch)
            await asyncio.sleep(AT_ONCE_S)
        assert str(cluster["n2"].gossip.address.ip) == "10.0.8.2"


@in_virtual_time
async def test_a_service_is_warned_once_the_pods_confirm_that_its_node_has_no_speaker():
    async with running(SPEAKERS, SLOW_FAILOVER, LOCAL, pods("n1")) as cluster:
        await cluster.stop("n1")
        assert "gauge n2 ferrolb_services_silent" not in await cluster.after(REPORT_S)
        cluster.change({"Pod n1": None})
        assert "event Service web Warning notAnnounced" in await cluster.after(5 + WARNING_S)


@in_virtual_time
async def test_a_stand_in_writes_the_status_that_the_absent_speaker_has_not():
    async with running(SPEAKERS, for_s=0) as cluster:
        cluster["n1"].api.forbidden = {"create servicel2statuses"}
        assert "status" not in await cluster.after(REPORT_S)
        await cluster.stop("n1")
        assert "status layer2 web n1" in await cluster.after(AT_ONCE_S)


@in_virtual_time
async def test_a_node_that_loses_its_own_address_does_not_veto_the_takeover():
    async with running(SPEAKERS, NO_PROBES) as cluster:
        cluster.change({"Links n1": {"eth0": {"addresses": ()}}})
        assert (await cluster.after(FAILOVER_S + 0.3 + AT_ONCE_S)).owners == ["n2"]


DROPPING = flags("speaker", drops_dead_endpoints=True) | flags(
    "controller", drops_dead_endpoints=True
)
ASKS_FOR_DROPPING = labelled(WEB, "ferrolb.io/drop-dead-endpoints", "true")


@pytest.mark.parametrize("asks", [True, False])
@in_virtual_time
async def test_the_pod_of_a_dead_node_is_marked_if_its_service_asks(asks):
    pod = "Pod default/web-n2"
    given = (node("n3"), DROPPING, {pod: {}}, ASKS_FOR_DROPPING if asks else {})
    async with running(("c1", "n1", "n3"), *given, for_s=1) as cluster:
        cluster.change(node("n2"))
        cluster.start("n2")
        await asyncio.sleep(2 * REPORT_S)
        cluster.unplug("n2")
        sight = await cluster.after(FAILOVER_S + REPORT_S)
        assert "state controller dropsDeadEndpoints" in sight
        assert ("event Pod web-n2 Warning NodeSilent" in sight) == asks
        assert ("count c1 ferrolb_dead_endpoints_dropped_total()=1" in sight) == asks
        marks = cluster.get(pod).get("status", {}).get("conditions", [])
        assert [(one["type"], one["status"]) for one in marks] == [("Ready", "False")] * asks


@in_virtual_time
async def test_the_right_to_mark_pods_is_reviewed_before_a_node_dies():
    async with running(CONTROLLER, DROPPING) as cluster:
        cluster["c1"].api.forbidden = {"patch pods/status"}
        cluster.change(ASKS_FOR_DROPPING)
        assert "state controller rightsGranted=False *pods/status" in await cluster.after(AT_ONCE_S)
        cluster["c1"].api.forbidden = set()
        assert "state controller rightsGranted=True" in await cluster.after(10)
        cluster["c1"].api.forbidden = {"patch pods/status"}
        assert "state controller rightsGranted=False" in await cluster.after(60)
