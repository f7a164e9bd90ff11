"""Whole speakers while routers, BFD and the speakers themselves come and go."""

import asyncio
import json

import pytest
from tests.fakes.memory_hosts import GATEWAY
from tests.fakes.memory_router import ASN
from tests.programs.cluster import (
    AT_ONCE_S,
    HOLD_S,
    ONE_SPEAKER,
    REMARK_S,
    REPORT_S,
    SPEAKERS,
    WARNING_S,
    in_virtual_time,
    running,
)
from tests.programs.next_hops import next_hops_during
from tests.programs.objects import (
    BFD,
    BGP,
    CORDON,
    FRR_K8S,
    IP,
    MAINTENANCE,
    NO_GOSSIP,
    NO_PROBES,
    PEER,
    ROUTES,
    SELECTED,
    SHARERS,
    annotated,
    flags,
    labelled,
    link,
    pods,
    spec,
)

from ferrolb.platform.net import KUBELET_PORT, ForeignSocket
from ferrolb.protocols.bgp import Cease

CONNECT_S = 10
GRACEFUL = spec(PEER, enableGracefulRestart=True)
NO_GRACE = flags("gossip", restart_grace_s=0)
GRACEFUL_SHUTDOWN = "65535:0"


@in_virtual_time
async def test_a_lost_session_is_reported_everywhere_and_returns():
    async with running(ONE_SPEAKER, BGP) as cluster:
        assert "gauge n1 metallb_bgp_session_up" in await cluster.after(0)
        cluster.router.refuse("n1")
        sight = await cluster.after(AT_ONCE_S)
        assert not sight.matching("gauge *session_up")
        sight = await cluster.after(WARNING_S)
        assert "event Service web Warning notAnnounced" in sight
        assert "gauge n1 ferrolb_services_silent" in sight
        assert "fact n1 sessions.failure" in sight
        await asyncio.sleep(4 * CONNECT_S)
        *_, before, last = cluster["n1"].calls["BGP"]
        assert CONNECT_S / 2 < last - before <= CONNECT_S
        cluster.router.refused.clear()
        sight = await cluster.after(CONNECT_S + REPORT_S)
        assert sight.next_hops == ["n1"]
        assert "gauge n1 ferrolb_services_silent" not in sight


@in_virtual_time
async def test_a_starting_speaker_awaits_its_sessions_for_at_most_five_seconds():
    async with running(SPEAKERS, BGP, for_s=0) as cluster:
        cluster.router.refuse("n1")
        assert "ready n2" in await cluster.after(1)
        assert "unready n1 BGP sessions" in await cluster.after(3.5)
        assert "ready n1" in await cluster.after(1.5)


@pytest.mark.parametrize(
    "given", [{}, GRACEFUL | CORDON, GRACEFUL | MAINTENANCE], ids=["usual", "cordon", "maintenance"]
)
@in_virtual_time
async def test_a_stopping_speaker_drains_for_half_a_second_and_ends_bfd_last(given):
    async with running(ONE_SPEAKER, BGP, BFD, given) as cluster:
        ended = cluster.stop("n1")
        assert f"route * communities={GRACEFUL_SHUTDOWN}" in await cluster.after(0.4)
        assert cluster["n1"].bfd.sessions
        await asyncio.sleep(AT_ONCE_S)
        assert cluster.router.ceases
        assert not cluster["n1"].bfd.sessions
        assert ended.done()


@in_virtual_time
async def test_a_restarting_speaker_leaves_its_routes_with_the_router():
    async with running(ONE_SPEAKER, BGP, GRACEFUL) as cluster:
        session = cluster.router.sessions["n1"]
        await cluster.stop("n1")
        assert cluster.router.ceases == [("n1", Cease.ADMINISTRATIVE_RESET)]
        assert [route.communities for route in session.routes.values()] == [frozenset()]


@pytest.mark.parametrize(
    "mode",
    [{}, NO_GRACE, NO_GOSSIP],
    ids=["usual", "no grace", "no gossip"],
)
@in_virtual_time
async def test_a_speaker_that_stops_after_its_kubelet_withdraws_its_routes(mode):
    async with running(SPEAKERS, BGP, GRACEFUL, mode) as cluster:
        cluster["n1"].ports.remove(KUBELET_PORT)
        await cluster.stop("n1")
        await cluster.stop("n2")
        assert cluster.router.next_hops(f"{IP}/32") == {"n2"}


@in_virtual_time
async def test_a_kubelet_that_has_just_returned_keeps_the_routes():
    async with running(ONE_SPEAKER, BGP, GRACEFUL) as cluster:
        cluster["n1"].ports.remove(KUBELET_PORT)
        await asyncio.sleep(REPORT_S)
        cluster["n1"].ports.add(KUBELET_PORT)
        await cluster.stop("n1")
        assert cluster.router.next_hops(f"{IP}/32") == {"n1"}


@in_virtual_time
async def test_a_kubelets_port_that_has_never_accepted_keeps_the_routes():
    async with running(ONE_SPEAKER, BGP, GRACEFUL, for_s=0) as cluster:
        cluster["n1"].ports.remove(KUBELET_PORT)
        await asyncio.sleep(REPORT_S)
        await cluster.stop("n1")
        assert cluster.router.next_hops(f"{IP}/32") == {"n1"}


@pytest.mark.parametrize(("given", "kept"), [(GRACEFUL, {"n1"}), ({}, set())])
@in_virtual_time
async def test_a_silent_kubelet_changes_nothing(given, kept, monkeypatch):
    async def stay_silent(*_, **__):
        await asyncio.sleep(0.3)

    async with running(ONE_SPEAKER, BGP, given) as cluster:
        cluster["n1"].ports.remove(KUBELET_PORT)
        await asyncio.sleep(REPORT_S)
        monkeypatch.setattr("ferrolb.speaker.members.node_checks.is_listening", stay_silent)
        cluster.stop("n1")
        await asyncio.sleep(0.6)
        assert not cluster.router.sessions
        assert cluster.router.next_hops(f"{IP}/32") == kept


@in_virtual_time
async def test_a_shared_address_does_not_wait_for_a_node_that_shuts_down():
    async with running(
        SPEAKERS, SHARERS, BGP, GRACEFUL, pods("n1", of="www"), NO_PROBES
    ) as cluster:
        cluster["n1"].ports.remove(KUBELET_PORT)
        await cluster.stop("n1")
        assert (await cluster.after(AT_ONCE_S)).next_hops == ["n2"]


@in_virtual_time
async def test_a_router_without_graceful_restart_is_reported():
    async with running(ONE_SPEAKER, BGP, GRACEFUL, for_s=0) as cluster:
        cluster.router.has_graceful_restart = False
        sight = await cluster.after(REMARK_S)
        assert "state n1 bgpServed=False" in sight
        assert "event BGPPeer r Warning" in sight


@pytest.mark.parametrize(
    ("patch", "reasons"),
    [
        ({PEER: None}, [Cease.PEER_DECONFIGURED]),
        (spec(PEER, holdTime="30s"), [Cease.OTHER_CONFIGURATION_CHANGE]),
        (link("n1", "eth0", "10.0.8.1/16"), [Cease.OTHER_CONFIGURATION_CHANGE]),
        ({PEER: None, "BGPPeer s": BGP[PEER]}, []),
        (spec(PEER, nodeSelectors=SELECTED), []),
    ],
    ids=["deleted", "edited", "renumbered", "renamed", "still selected"],
)
@in_virtual_time
async def test_a_session_ends_only_if_it_must_and_says_why(patch, reasons):
    async with running(ONE_SPEAKER, BGP, labelled("Node n1")) as cluster:
        cluster.change(patch)
        await asyncio.sleep(HOLD_S)
        assert [reason for _, reason in cluster.router.ceases] == reasons


@in_virtual_time
async def test_a_node_in_maintenance_steps_in_while_no_other_reaches_the_router():
    async with running(SPEAKERS, BGP) as cluster:
        cluster.change(MAINTENANCE)
        assert "event Node n1 Normal addressesHandedOver" in await cluster.after(REPORT_S)
        cluster.router.refuse("n2")
        sight = await cluster.after(1)
        assert sight.next_hops == ["n1"]
        assert "event Node n1 Warning addressesKept" in sight


@in_virtual_time
async def test_failed_bfd_resets_the_session_and_is_reported_after_ten_seconds():
    async with running(ONE_SPEAKER, BGP, BFD) as cluster:
        bfd = cluster["n1"].bfd
        bfd.time_out()
        await asyncio.sleep(9)
        assert cluster.router.ceases == [("n1", Cease.BFD_DOWN)]
        bfd.report("Down")
        assert "state n1 bgpServed=True" in await cluster.after(REPORT_S)
        bfd.report("Down")
        assert "state n1 bgpServed=False *stays down" in await cluster.after(AT_ONCE_S)
        assert "event BGPPeer r Warning" in await cluster.after(REMARK_S)


@in_virtual_time
async def test_the_bfd_process_is_started_again_after_two_seconds():
    async with running(ONE_SPEAKER, BGP, BFD) as cluster:
        cluster["n1"].bfd.dies.set()
        assert "state n1 bgpServed=False *BFD process" in await cluster.after(2 - AT_ONCE_S)
        assert "state n1 bgpServed=True" in await cluster.after(2 * AT_ONCE_S)
        assert cluster.router.ceases == []


@in_virtual_time
async def test_bfd_takes_its_ports_when_frr_k8s_loses_its_configuration():
    async with running(ONE_SPEAKER, BGP, BFD, spec("FRRConfiguration metallb-n1")) as cluster:
        cluster.change({"FRRConfiguration metallb-n1": None})
        await asyncio.sleep(AT_ONCE_S)
        assert cluster["n1"].calls["BFD's ports"]


@in_virtual_time
async def test_the_listener_waits_for_its_port_and_follows_the_passwords():
    given = (BGP, spec(PEER, password="one"), flags("speaker", bgp_listen_port=1179))  # noqa: S106
    async with running(ONE_SPEAKER, *given, for_s=0) as cluster:
        cluster["n1"].ports.add(1179)
        await asyncio.sleep(REPORT_S)
        cluster["n1"].ports.remove(1179)
        await asyncio.sleep(10)
        listener = cluster["n1"].bgp_listener
        assert (listener.port, listener.passwords) == (1179, {GATEWAY: "one"})
        assert listener.find(GATEWAY)
        cluster.change(spec(PEER, password="two"))  # noqa: S106
        await asyncio.sleep(AT_ONCE_S)
        assert listener.passwords == {GATEWAY: "two"}


@in_virtual_time
async def test_another_bgp_program_is_found_while_a_session_is_down():
    async with running(ONE_SPEAKER, BGP, for_s=0) as cluster:
        cluster.router.refuse("n1")
        await asyncio.sleep(REPORT_S)
        cluster["n1"].foreign_sockets = {ForeignSocket(179, None), ForeignSocket(40000, GATEWAY)}
        sight = await cluster.after(10 + REPORT_S)
        assert "fact n1 hasOtherBgpListener=True" in sight
        assert "fact n1 sessions.hasRival=True" in sight


@in_virtual_time
async def test_the_status_for_the_command_has_session_and_route():
    async with running(ONE_SPEAKER, BGP, annotated(ROUTES, "med", "7")) as cluster:
        _, of_peer, of_routes = map(json.loads, cluster["n1"].bgp_status())
    expected = {"name": "r", "myASN": 64500, "peerASN": ASN, "state": "Established"}
    assert expected.items() <= of_peer["peer"].items()
    assert [(one["prefix"], one["med"]) for one in of_routes["routes"]] == [(f"{IP}/32", 7)]


@pytest.mark.parametrize(
    ("patch", "wait_s"), [({}, 5), (CORDON, AT_ONCE_S)], ids=["grace", "cordon"]
)
@in_virtual_time
async def test_a_shared_address_waits_for_the_restarting_speaker_of_its_local_pod(patch, wait_s):
    given = (SHARERS, BGP, GRACEFUL, pods("n1", of="www"), flags("gossip", restart_grace_s=5))
    async with running(SPEAKERS, *given, NO_PROBES) as cluster:
        await cluster.stop("n1")
        assert await next_hops_during(cluster, 1) == {"n1"}
        assert (await cluster.after(0)).next_hops == ["n2"]  # a backup
        cluster.change(patch)
        await asyncio.sleep(wait_s)
        assert "n2" in cluster.router.next_hops(f"{IP}/32")


@in_virtual_time
async def test_frr_k8s_gets_changes_once_a_second_and_a_refusal_is_reported():
    async with running(ONE_SPEAKER, FRR_K8S, pods()) as cluster:
        cluster.change(pods("n1"))
        assert "event Service web Normal nodeAssigned" in await cluster.after(AT_ONCE_S)
        cluster.change(spec(PEER, peerPort=1179))
        assert "frr *port=1179" not in await cluster.after(0.5)
        assert "frr *port=1179" in await cluster.after(0.5)
        cluster["n1"].api.forbidden = {"patch frrconfigurations", "update frrconfigurations"}
        cluster.change(pods())
        assert "state n1 bgpServed=False *cannot be written" in await cluster.after(REPORT_S)


@in_virtual_time
async def test_a_deleted_peer_keeps_its_session_for_two_seconds_while_another_may_replace_it():
    other = spec("BGPPeer s", myASN=64500, peerASN=ASN, peerAddress="10.0.7.7")
    async with running(ONE_SPEAKER, BGP, other) as cluster:
        cluster.change({PEER: None})
        assert "session n1" in await cluster.after(2 - AT_ONCE_S)
        assert "session n1" not in await cluster.after(1)
