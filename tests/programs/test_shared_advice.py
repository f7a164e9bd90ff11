"""Advice about a BGPPeer or an advertisement considers every node and pool that uses it."""

import asyncio
from contextlib import asynccontextmanager

import pytest
from tests.fakes.memory_router import ASN
from tests.programs.asking import containers, explain, explain_peer, status
from tests.programs.cluster import ALL, HOLD_S, in_virtual_time, running
from tests.programs.objects import (
    BGP,
    IP,
    LAYER2,
    NO_GOSSIP,
    PEER,
    POOL,
    ROUTES,
    SECOND,
    SELECTED,
    SHARING,
    WEB,
    annotated,
    assigned,
    joined,
    labelled,
    link,
    node_addresses,
    service,
    spec,
)
from tests.programs.remedies import shell
from tests.programs.remedies.judge import fates
from tests.programs.remedies.racks import SECOND_ASN, only, put_into_racks

from ferrolb.model import EXCLUDE_LABEL

pytestmark = pytest.mark.rule("ASK-3")

ROUTED = joined(BGP, spec(POOL, addresses=["10.1.0.1/32"]))
HOSTS = joined(*(labelled(f"Node {node}", "kubernetes.io/hostname", node) for node in ("n1", "n2")))


@asynccontextmanager
async def settled(*patches, refused=(), **asns):
    setup = containers(has_gossip=False), NO_GOSSIP, HOSTS, *patches
    async with running(ALL, *setup, for_s=0) as cluster:
        put_into_racks(cluster, **asns)
        cluster.router.refused.update(refused)
        await asyncio.sleep(HOLD_S)
        yield cluster


def runnable(answer):
    return [line for line in shell.changing_commands(answer.do) if line in answer.do]


async def follow(cluster, answer):
    for command in shell.changing_commands(answer.do):
        shell.run(cluster.server, command)
    await asyncio.sleep(HOLD_S)


@pytest.mark.parametrize("ask", [explain, explain_peer, status])
@pytest.mark.parametrize("of_n1", [ASN, ASN + 2], ids=["up", "a third AS"])
@in_virtual_time
async def test_racks_with_different_routers_get_a_second_peer(ask, of_n1):
    async with settled(ROUTED, spec(ROUTES, peers=["r"]), n1=of_n1, n2=SECOND_ASN) as cluster:
        answer = await ask(cluster)
        assert (answer.code, shell.changing_commands(answer.do)) == ("wrongPeerAS", [])
        for words in ("second BGPPeer with nodeSelectors", "peers of BGPAdvertisement b"):
            assert words in "".join(answer.do)


@pytest.mark.parametrize("refused", [(), ("n2",)])
@in_virtual_time
async def test_a_new_as_runs_when_pasted_only_if_every_node_has_seen_it(refused):
    async with settled(ROUTED, spec(PEER, peerASN=64999), refused=refused) as cluster:
        answer = await explain_peer(cluster)
        assert bool(runnable(answer)) is not bool(refused)
        await follow(cluster, answer)
        assert cluster.router.sessions.keys() == {"n1", "n2"}.difference(refused)


@in_virtual_time
async def test_a_node_that_the_peer_does_not_select_has_no_say():
    async with settled(ROUTED, spec(PEER, nodeSelectors=only("n2")), n2=SECOND_ASN) as cluster:
        assert runnable(await explain_peer(cluster))


@pytest.mark.parametrize("selectors", [[], only("n2")], ids=["all nodes", "one node"])
@in_virtual_time
async def test_an_edit_by_hand_names_the_nodes_that_work(selectors):
    async with settled(ROUTED, spec(PEER, nodeSelectors=selectors), refused=["n2"]) as cluster:
        advice = "".join((await explain_peer(cluster)).do)
        assert "On n2, run: ip route get" in advice
        assert ("only for n2: this BGPPeer also serves n1" in advice) is not bool(selectors)


@pytest.mark.parametrize("others", [{}, spec("BGPPeer far", myASN=1, peerASN=1, interface="eth9")])
@in_virtual_time
async def test_a_peer_without_nodes_gets_those_with_its_source_and_is_no_choice(others):
    unused = spec(PEER, nodeSelectors=SELECTED, sourceAddress="10.0.9.2")
    async with settled(ROUTED, spec(ROUTES, peers=["r"]), unused, others) as cluster:
        answer = await explain(cluster)
        assert bool(runnable(answer)) is not bool(others)
        await follow(cluster, answer)
        assert cluster.router.next_hops("10.1.0.1/32") == {"n2"}


OWN_POOL = joined(
    spec("IPAddressPool own", addresses=["10.0.2.1/32"], autoAssign=False),
    service("www"),
    annotated(SECOND, "metallb.io/address-pool", "own"),
    spec(LAYER2, ipAddressPools=["p"], nodeSelectors=only("n1")),
)


@pytest.mark.parametrize("pools", [["own"], ["own", "p"]])
@in_virtual_time
async def test_more_nodes_for_an_advertisement_have_a_side_effect_if_its_other_pools_work(pools):
    unused = spec("L2Advertisement own", ipAddressPools=pools, nodeSelectors=SELECTED)
    async with settled(OWN_POOL, unused) as cluster:
        answer = await explain(cluster, SECOND)
        assert bool(runnable(answer)) is ("p" not in pools)
        await follow(cluster, answer)
        assert all(fate.answers for fate in (await fates(cluster)).values())


@pytest.mark.parametrize("selectors", [only("n1"), []], ids=["unused", "also for p"])
@in_virtual_time
async def test_an_excluded_node_is_let_in_unasked_only_if_it_takes_no_traffic(selectors):
    own = spec("L2Advertisement own", ipAddressPools=["own"], nodeSelectors=only("n2"))
    excluded = labelled("Node n2", EXCLUDE_LABEL)
    async with settled(OWN_POOL, own, excluded, spec(LAYER2, nodeSelectors=selectors)) as cluster:
        answer = await explain(cluster, SECOND)
        assert (answer.code, bool(runnable(answer))) == ("excludedByLabel", bool(selectors))


N1_ELSEWHERE = joined(link("n1", "eth0", "10.5.9.1/16"), node_addresses("n1", "10.5.9.1"))


@pytest.mark.parametrize(
    "mistake", [{LAYER2: None}, spec(LAYER2, nodeSelectors=SELECTED), BGP], ids=str
)
@in_virtual_time
async def test_layer_2_is_advised_only_for_the_nodes_in_the_subnet(mistake):
    async with settled(N1_ELSEWHERE, mistake) as cluster:
        answer = await explain(cluster)
        assert runnable(answer)
        await follow(cluster, answer)
        assert (await explain(cluster)).details["layer2"] == {IP: ["n2"]}


@in_virtual_time
async def test_layer_2_beside_a_selective_route_has_a_side_effect():
    async with settled(BGP, spec(ROUTES, serviceSelectors=SELECTED), labelled(WEB)) as cluster:
        answer = await explain(cluster)
        assert (answer.code, runnable(answer)) == ("notOnLayer2", [])
        assert shell.changing_commands(answer.do)


@in_virtual_time
async def test_an_interface_that_is_another_network_elsewhere_needs_a_second_advertisement():
    elsewhere = joined(link("n2", "eth0", "10.5.9.2/16"), node_addresses("n2", "10.5.9.2"))
    async with settled(elsewhere, spec(LAYER2, interfaces=["eth7"])) as cluster:
        answer = await explain(cluster)
        assert (answer.code, shell.changing_commands(answer.do)) == ("noInterface", [])
        assert "second L2Advertisement" in "".join(answer.do)


@in_virtual_time
async def test_a_holder_does_not_move_for_a_service_that_its_key_keeps_unannounced():
    selective = [{"matchExpressions": [{"key": "private", "operator": "DoesNotExist"}]}]
    setup = joined(
        spec(POOL, addresses=[f"{IP}/32", "10.0.2.1/32"]),
        spec(LAYER2, serviceSelectors=selective),
        assigned(WEB, IP),
    )
    async with settled(setup) as cluster:
        cluster.change(service("www", loadBalancerIP=IP), annotated(SECOND, SHARING, "key"))
        await asyncio.sleep(HOLD_S)
        await follow(cluster, await explain(cluster, SECOND))
        assert [fate.answers for fate in (await fates(cluster)).values()] == [True, True]
