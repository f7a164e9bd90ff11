"""While the node to which another gives way is in doubt, the router chooses between them."""

import asyncio
import json
from ipaddress import ip_address

import pytest
from tests.fakes.memory_hosts import GATEWAY
from tests.fakes.memory_router import ASN
from tests.fakes.memory_sockets import Echoes
from tests.programs import asking
from tests.programs.cluster import AT_ONCE_S, REPORT_S, SPEAKERS, in_virtual_time, running
from tests.programs.next_hops import next_hops_during, next_hops_now
from tests.programs.objects import (
    BFD,
    BGP,
    FRR_K8S,
    IP,
    MAINTENANCE,
    NO_PROBES,
    PASSWORD,
    PEER,
    POOL,
    ROUTES,
    SECOND,
    SECOND_IP,
    SELECTED,
    TWO_ADDRESSES,
    WEB,
    annotated,
    assigned,
    condition,
    dual_stack,
    flags,
    labelled,
    node,
    node_ip,
    pods,
    service,
    spec,
)

from ferrolb.model import GRACEFUL_SHUTDOWN
from ferrolb.protocols.bgp import Origin

GRACEFUL = spec(PEER, enableGracefulRestart=True)
RESTING = (BGP, GRACEFUL, MAINTENANCE)
"""The router leads to n2, and keeps its routes while its speaker restarts."""
INTERNAL = spec(PEER, myASN=ASN)
FAILOVER_S = 3
PATIENT = flags("gossip", failover_time_s=FAILOVER_S)
N1_ROUTES = "frr *metallb-n1 *prefixes"
THREE = ("n1", "n2", "n3")


def sent_by(cluster, name="n1", prefix=f"{IP}/32"):
    route = cluster.router.routes_to(prefix).get(name)
    return route and ("backup" if route.origin is Origin.INCOMPLETE else "normal")


def restart(cluster, name):
    cluster[name].is_killed = False
    cluster.plug(name)
    cluster.start(name)


# The three states


@pytest.mark.parametrize("peer", [{}, INTERNAL], ids=["eBGP", "iBGP"])
@in_virtual_time
async def test_a_backup_lasts_until_the_other_speaker_has_a_session(peer):
    own = spec(ROUTES, communities=["1:2"], localPref=300)
    async with running(SPEAKERS, *RESTING, own, peer) as cluster:
        assert sent_by(cluster) is None
        await cluster.stop("n2")
        assert await next_hops_during(cluster, 1) == {"n2"}
        backup, normal = map(cluster.router.routes_to(f"{IP}/32").get, SPEAKERS)
        assert backup.origin is Origin.INCOMPLETE
        assert backup.communities == normal.communities | {GRACEFUL_SHUTDOWN}
        assert backup.as_path == normal.as_path
        assert backup.local_pref == (1 if peer else None)
        cluster.start("n2")
        assert await next_hops_during(cluster, 3) == {"n2"}
        assert sent_by(cluster) is None


@in_virtual_time
async def test_a_backup_becomes_a_normal_route_after_three_minutes():
    async with running(SPEAKERS, *RESTING, NO_PROBES) as cluster:
        await cluster.stop("n2")
        assert await next_hops_during(cluster, 178) == {"n2"}
        await asyncio.sleep(3)
        assert sent_by(cluster) == "normal"


@pytest.mark.parametrize("trouble", ["dies", "is not ready", "is deleted"])
@in_virtual_time
async def test_a_kept_route_hides_no_other_if_its_node(trouble):
    async with running(SPEAKERS, *RESTING, PATIENT) as cluster:
        await cluster.stop("n2")
        cluster["n2"].is_cut = trouble == "dies"
        if trouble != "dies":
            is_deleted = trouble == "is deleted"
            cluster.change({"Node n2": None} if is_deleted else condition("n2", "Ready", "False"))
        await asyncio.sleep(FAILOVER_S + 1 if trouble == "dies" else 1)
        cluster["n2"].is_cut = False  # it boots, and does not forward yet
        assert await next_hops_during(cluster, 3) == {"n1 n2"}


@pytest.mark.parametrize("trouble", ["stop", "kill", "freeze", "drops_gossip"])
@in_virtual_time
async def test_the_backup_is_in_place_when_the_router_drops_the_other_route(trouble):
    async with running(SPEAKERS, *RESTING) as cluster:
        if trouble == "drops_gossip":
            cluster["n2"].drops_gossip = True
        else:
            getattr(cluster, trouble)("n2")
        assert await next_hops_during(cluster, 12) == {"n2"}
        cluster.router.refuse("n2")
        assert next_hops_now(cluster) == "n1"


@in_virtual_time
async def test_a_router_that_drops_the_routes_at_admin_down_uses_the_backup():
    async with running(SPEAKERS, *RESTING, BFD) as cluster:
        cluster.router.keeps_routes_at_admin_down = False
        await cluster.stop("n2")
        assert await next_hops_during(cluster, 2) == {"n1"}


@in_virtual_time
async def test_a_service_that_the_absent_speaker_never_had_gets_a_route():
    async with running(SPEAKERS, *RESTING, TWO_ADDRESSES) as cluster:
        await cluster.stop("n2")
        cluster.change(service("www"), assigned(SECOND, SECOND_IP))
        await asyncio.sleep(AT_ONCE_S)
        assert next_hops_now(cluster, f"{SECOND_IP}/32") == "n1"
        assert next_hops_now(cluster) == "n2"


@pytest.mark.parametrize("delay_s", [0, 0.5, 5])
@pytest.mark.parametrize("first", SPEAKERS)
@in_virtual_time
async def test_speakers_that_are_replaced_together_move_nothing(first, delay_s):
    [second] = set(SPEAKERS) - {first}
    async with running(SPEAKERS, *RESTING) as cluster:
        await asyncio.gather(*map(cluster.stop, SPEAKERS))
        cluster.start(first)
        asyncio.get_running_loop().call_later(delay_s, cluster.start, second)
        assert await next_hops_during(cluster, delay_s + 5) == {"n2"}
        assert sent_by(cluster) is None


@in_virtual_time
async def test_a_booting_node_sends_no_backup_for_a_speaker_that_it_does_not_hear():
    async with running(SPEAKERS, BGP) as cluster:
        await cluster.stop("n1")
        cluster["n1"].has_healthy_proxy = False
        cluster["n1"].drops_gossip = True
        cluster.router.favourite = "n1"
        cluster.start("n1")
        assert await next_hops_during(cluster, 10) == {"n2"}


# Sessions


@pytest.mark.parametrize("returning", [SPEAKERS, ("n2", "n1"), ("n1",)], ids=" ".join)
@in_virtual_time
async def test_each_session_returns_with_its_route_after_the_routers_restart(returning):
    async with running(SPEAKERS, BGP, MAINTENANCE) as cluster:
        for name in SPEAKERS:
            cluster.router.refuse(name)
        await asyncio.sleep(1)
        for name in returning:
            cluster.router.refused.remove(name)
            async with asyncio.timeout(180):
                while name not in cluster.router.sessions:  # noqa: ASYNC110 - it has no event
                    await asyncio.sleep(0.1)
            assert await next_hops_during(cluster, 2) == {max(cluster.router.sessions)}


@in_virtual_time
async def test_a_dead_router_beside_a_working_one_does_not_hold_up_a_maintenance():
    dead = spec("BGPPeer s", myASN=64500, peerASN=ASN, peerAddress="10.0.7.7")
    async with running(SPEAKERS, BGP, dead) as cluster:
        cluster.change(MAINTENANCE)
        assert "event Node n1 Normal addressesHandedOver" in await cluster.after(REPORT_S)
        assert sent_by(cluster) is None


# Attributes


@in_virtual_time
async def test_an_ipv6_route_has_a_backup_too():
    given = (
        *map(dual_stack, SPEAKERS),
        spec(PEER, dualStackAddressFamily=True),
        spec(POOL, addresses=["fd07::1/128"]),
        assigned(WEB, "fd07::1"),
        {"EndpointSlice default/web": {"addressType": "IPv6"}},
    )
    async with running(SPEAKERS, *RESTING, *given) as cluster:
        await cluster.stop("n2")
        await asyncio.sleep(AT_ONCE_S)
        assert sent_by(cluster, prefix="fd07::1/128") == "backup"


@pytest.mark.parametrize(("standby", "copies"), [("n2", 11), ("n3", 1)])
@in_virtual_time
async def test_a_backup_is_prepended_as_much_as_the_route_that_it_stands_behind(standby, copies):
    given = (
        node("n3"),
        *(labelled(f"Node {name}", value="no" if name == standby else "yes") for name in THREE),
        spec(ROUTES, nodeSelectors=SELECTED),
        spec(
            "BGPAdvertisement c",
            nodeSelectors=[{"matchLabels": {"chosen": "no"}}],
            asPathPrepend=10,
        ),
        annotated("Node n3", "maintenance"),
    )
    async with running(THREE, *RESTING, *given) as cluster:
        await cluster.stop("n2")
        assert await next_hops_during(cluster, 1) == {"n2"}
        [segment] = cluster.router.routes_to(f"{IP}/32")["n1"].as_path
        assert len(segment.asns) == copies


@in_virtual_time
async def test_a_summary_is_normal_if_one_service_needs_it():
    given = (
        spec(POOL, addresses=["10.0.0.0/24"]),
        spec(ROUTES, aggregationLength=24),
        service("www", externalTrafficPolicy="Local") | pods("n1", of="www"),
        assigned(SECOND, SECOND_IP),
    )
    async with running(SPEAKERS, *RESTING, *given) as cluster:
        await cluster.stop("n2")
        await asyncio.sleep(AT_ONCE_S)
        assert sent_by(cluster, prefix="10.0.0.0/24") == "normal"


# With frr-k8s, which cannot mark a backup


@pytest.mark.parametrize("peer", [{}, INTERNAL], ids=["eBGP", "iBGP"])
@in_virtual_time
async def test_frr_k8s_gets_no_route_while_the_other_speaker_is_replaced(peer):
    async with running(SPEAKERS, FRR_K8S, MAINTENANCE, peer, for_s=2 * REPORT_S) as cluster:
        await cluster.after(0)
        await cluster.stop("n2")
        assert N1_ROUTES not in await cluster.after(15)
        await cluster.stop("n1")
        cluster.start("n1")
        assert N1_ROUTES not in await cluster.after(15)
        cluster.start("n2")
        assert N1_ROUTES not in await cluster.after(15)


@pytest.mark.parametrize("has_stopped", [False, True])
@in_virtual_time
async def test_frr_k8s_gets_a_normal_route_when_the_other_node_dies(has_stopped):
    async with running(SPEAKERS, FRR_K8S, MAINTENANCE, PATIENT, for_s=2 * REPORT_S) as cluster:
        await cluster.after(0)
        if has_stopped:
            await cluster.stop("n2")
        cluster["n2"].is_cut = True
        assert N1_ROUTES not in await cluster.after(FAILOVER_S - 1)
        seen = await cluster.after(2)
        assert N1_ROUTES in seen
        assert "frr *65535:0" not in seen


@in_virtual_time
async def test_frr_k8s_gets_the_route_of_a_service_that_the_absent_speaker_never_had():
    async with running(
        SPEAKERS, FRR_K8S, MAINTENANCE, TWO_ADDRESSES, for_s=2 * REPORT_S
    ) as cluster:
        await cluster.stop("n2")
        await cluster.after(1)
        cluster.change(service("www"), assigned(SECOND, SECOND_IP))
        seen = await cluster.after(15)
        assert f"{N1_ROUTES}*{SECOND_IP}/32" in seen
        assert f"{N1_ROUTES}*{IP}/32" not in seen


@in_virtual_time
async def test_frr_k8s_keeps_its_route_until_the_other_speaker_is_back():
    async with running(SPEAKERS, FRR_K8S, for_s=2 * REPORT_S) as cluster:
        await cluster.stop("n2")
        cluster.change(MAINTENANCE)
        assert N1_ROUTES in await cluster.after(15)
        cluster.start("n2")
        assert N1_ROUTES not in await cluster.after(15)


# A dead node


@pytest.mark.parametrize("evidence", ["ping", "ARP", "ARP of the gateway", "BFD"])
@in_virtual_time
async def test_a_death_is_noticed_by_any_sign_of_the_router(evidence):
    is_far = evidence == "ARP of the gateway"
    given = (
        PASSWORD,
        BFD if evidence == "BFD" else {},
        spec(PEER, peerAddress="10.9.0.1") if is_far else {},
    )
    async with running(SPEAKERS, BGP, MAINTENANCE, PATIENT, *given, for_s=0) as cluster:
        cluster.network.routers[ip_address("10.9.0.1")] = cluster.router
        cluster.router.answers_ping = evidence == "ping"
        await asyncio.sleep(REPORT_S)
        if evidence == "BFD":
            del cluster.network.strangers[GATEWAY]
        cluster.power_off("n2")
        if evidence != "BFD":
            await asyncio.sleep(0.9)  # BFD would end the session now
            assert sent_by(cluster) == "backup"
        await asyncio.sleep(FAILOVER_S + (2.5 if evidence == "BFD" else 0))
        assert sent_by(cluster) == "normal"


@in_virtual_time
async def test_a_pause_within_the_failover_time_moves_nothing():
    async with running(SPEAKERS, BGP, MAINTENANCE, PATIENT) as cluster:
        cluster["n2"].is_cut = True
        asyncio.get_running_loop().call_later(FAILOVER_S - 0.5, cluster.plug, "n2")
        assert await next_hops_during(cluster, 10) == {"n2"}
        assert sent_by(cluster) is None


@in_virtual_time
async def test_a_replacement_that_is_gone_is_left_alone(monkeypatch):
    async with running(SPEAKERS, BGP, MAINTENANCE) as cluster:
        cluster.power_off("n2")
        cluster.change(pods("n1"))  # a node with endpoints is pinged for their sake
        await asyncio.sleep(20)
        pinged = []
        monkeypatch.setattr(Echoes, "send", lambda _, ip: pinged.append(str(ip)))
        await asyncio.sleep(10)
        assert node_ip("n2") not in pinged


# A node that does not forward


@pytest.mark.parametrize("end", ["stop", "kill"])
@pytest.mark.parametrize("part", ["has_pod_routes", "passes_probes"])
@in_virtual_time
async def test_a_speakers_restart_does_not_clear_another_node_that_does_not_forward(part, end):
    async with running(THREE, BGP, node("n3"), pods("n2"), for_s=3 * REPORT_S) as cluster:
        setattr(cluster["n3"], part, False)
        cluster["n3"].passes_probes = False
        await asyncio.sleep(10)
        cluster.change(MAINTENANCE)
        assert (await cluster.after(1)).next_hops == ["n2"]
        await getattr(cluster, end)("n2")
        assert await next_hops_during(cluster, 15) <= {"", "n1"}
        restart(cluster, "n2")
        assert await next_hops_during(cluster, 15) <= {"n1", "n2"}
        setattr(cluster["n3"], part, True)
        cluster["n3"].passes_probes = True
        assert (await cluster.after(70)).next_hops == ["n2", "n3"]


# What users see


@pytest.mark.parametrize(
    ("trouble", "why"), [("stop", "has no speaker"), ("refuse", "lacks a BGP session")]
)
@in_virtual_time
async def test_the_commands_say_that_a_route_is_a_backup_and_why(trouble, why):
    async with running(SPEAKERS, *RESTING, asking.containers(), for_s=2 * REPORT_S) as cluster:

        async def texts():
            node = await asking.explain_node(cluster, "n1")
            answers = (await asking.explain(cluster), await asking.status(cluster), node)
            return [*map(asking.text_of, answers), b"".join(cluster["n1"].bgp_status()).decode()]

        assert not any("backup" in text for text in await texts())
        cluster.stop("n2") if trouble == "stop" else cluster.router.refuse("n2")
        await asyncio.sleep(2 * REPORT_S)
        explained, status, *_, lines = every = await texts()
        for text in every:
            assert "backup" in text
            assert f"n2 {why}" in text
        assert "by n1 (backup)" in explained
        assert "only a backup: n1" in status
        assert json.loads(lines.splitlines()[-1])["routes"][0]["backup"]
