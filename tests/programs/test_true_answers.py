"""`explain` and `status` claim no more than clients get, and advise on what they lack."""

import asyncio

import pytest
from tests.fakes.memory_router import LINK_LOCAL, Router
from tests.programs.asking import containers, explain, explain_node, status, text_of
from tests.programs.cluster import ALL, HOLD_S, in_virtual_time, prepared, running
from tests.programs.objects import (
    BGP,
    IP,
    LAYER2,
    PEER,
    POOL,
    ROUTES,
    SECOND,
    WEB,
    annotated,
    assigned,
    joined,
    link,
    pods,
    service,
    spec,
)
from tests.programs.remedies import shell

from ferrolb.diagnostics.report import render_text

pytestmark = pytest.mark.rule("ASK-1")

PROBES_S = 20
ROUTED = joined(BGP, spec(POOL, addresses=["10.1.0.1/32"]))
OTHER_ROUTER = spec("BGPPeer other", myASN=64500, peerASN=64512, interface="eth0")


async def failover(cluster, **options):
    answer = await status(cluster, **options)
    return answer.details["failover"]["p"], answer.verdict.lower()


@pytest.mark.parametrize("is_refused", [False, True])
@pytest.mark.parametrize(
    "setup", [ROUTED, joined(ROUTED, OTHER_ROUTER, spec(ROUTES, peers=["r"]))], ids=["one", "two"]
)
@in_virtual_time
async def test_a_node_serves_by_bgp_only_with_a_session_for_the_route(setup, is_refused):
    async with running(ALL, containers(), setup, for_s=0) as cluster:
        cluster.network.routers[LINK_LOCAL] = Router()
        if is_refused:
            cluster.router.refuse("n2")
        await asyncio.sleep(PROBES_S)
        nodes, verdict = await failover(cluster, ignore=["notReached"])
        assert {*nodes["serving"]} == cluster.router.next_hops("10.1.0.1/32")
        assert nodes["notServing"] == ["n2"] * is_refused
        assert ("no fault found" in verdict) is not is_refused
        assert "serving: n" in "".join(render_text(await status(cluster)))


@in_virtual_time
async def test_a_node_on_layer_2_serves_without_a_session():
    async with running(ALL, containers(), BGP, spec(LAYER2, interfaces=[]), for_s=0) as cluster:
        cluster.router.refuse("n2")
        await asyncio.sleep(PROBES_S)
        assert (await failover(cluster))[0]["serving"] == ["n1", "n2"]


def on_bare_interfaces(*, without):
    """Return an IPv6 Service on `eth1`, which has no link-local address on these nodes."""
    return joined(
        *(link(node, "eth1", has_link_local=node not in without) for node in ("n1", "n2")),
        spec(POOL, addresses=["fd00:1::1/128"]),
        spec(WEB, clusterIPs=["fd96::1"]),
        {"EndpointSlice default/web": {"addressType": "IPv6"}},
        spec(LAYER2, interfaces=["eth1"]),
        containers(),
    )


@pytest.mark.parametrize("without", [(), ("n1",), ("n2",), ("n1", "n2")])
@in_virtual_time
async def test_an_interface_that_cannot_answer_ndp_is_named(without):
    async with running(ALL, on_bare_interfaces(without=without), for_s=HOLD_S) as cluster:
        answer = await explain(cluster)
        [owner] = answer.details["nodes"]
        assert (answer.code == "noNdp", answer.details["health"] == "failing") == 2 * (
            owner in without,
        )
        overview = await status(cluster)
        assert overview.details["failover"]["p"]["notServing"] == [*without]
        assert ("link-local" in overview.verdict) is bool(without)
        assert ((await explain_node(cluster, "n2")).code == "noNdp") is ("n2" in without)


@pytest.mark.parametrize("names", [["eth1", "eth2"], []])
@in_virtual_time
async def test_beside_an_interface_that_can_answer_it_is_only_mentioned(names):
    second = joined(link("n1", "eth2", is_up=True), link("n2", "eth2", is_up=True))
    setup = on_bare_interfaces(without=("n1", "n2"))
    async with running(ALL, setup, second, spec(LAYER2, interfaces=names), for_s=HOLD_S) as cluster:
        answer = await explain(cluster)
        assert answer.details["health"] != "failing"
        assert '"eth1" of n' in text_of(answer)


@in_virtual_time
async def test_an_ipv4_service_needs_no_link_local_address():
    links = (link(node, "eth0", has_link_local=False) for node in ("n1", "n2"))
    async with running(ALL, containers(), *links, for_s=PROBES_S) as cluster:
        assert "link-local" not in text_of(await explain(cluster)) + text_of(await status(cluster))


DUAL = {"ipFamilyPolicy": "PreferDualStack", "clusterIPs": ["10.96.0.1", "fd96::1"]}
HOLDER = joined(
    spec(POOL, addresses=[f"{IP}/32", "10.0.1.1-10.0.1.2", "fd00::1-fd00::2"]),
    assigned(WEB, IP),
    service("www", **DUAL),
    assigned(SECOND, "10.0.1.1", "fd00::1"),
    containers(),
)
SECOND_FAMILY = joined(
    spec(WEB, **DUAL), annotated(WEB, "metallb.io/loadBalancerIPs", f"{IP},fd00::1")
)


def addresses(cluster, key):
    return {entry["ip"] for entry in cluster.get(key)["status"]["loadBalancer"]["ingress"]}


@pytest.mark.parametrize("port", [80, 81])
@pytest.mark.parametrize(
    ("wish", "wanted"),
    [(SECOND_FAMILY, "fd00::1"), (annotated(WEB, "addresses", f"{IP},10.0.1.1"), "10.0.1.1")],
)
@in_virtual_time
async def test_the_remedy_gets_a_service_the_address_that_it_lacks(wish, wanted, port):
    ports = spec(SECOND, ports=[{"port": port, "protocol": "TCP"}])
    async with running(ALL, HOLDER, ports, for_s=HOLD_S) as cluster:
        cluster.change(wish)
        await asyncio.sleep(HOLD_S)
        answer = await explain(cluster)
        assert (answer.code, wanted in answer.verdict) == ("AddressesMissing", True)
        assert ("allow-shared-ip" in text_of(answer)) is (port != 80)
        assert all(line.startswith("#") for line in answer.do)
        for command in shell.changing_commands(answer.do):
            shell.run(cluster.server, command)
        await asyncio.sleep(HOLD_S)
        assert addresses(cluster, WEB) == {IP, wanted}
        assert len(addresses(cluster, SECOND)) == 2


@in_virtual_time
async def test_a_worse_problem_does_not_hide_that_remedy():
    async with running(ALL, HOLDER, for_s=HOLD_S) as cluster:
        cluster.change(SECOND_FAMILY, pods())
        await asyncio.sleep(HOLD_S)
        answer = await explain(cluster)
        [command] = shell.changing_commands(answer.do)
        assert (answer.code, "service/www" in command) == ("noEndpoint", True)


@pytest.mark.parametrize(
    ("wish", "words"),
    [
        (annotated(WEB, "addresses", f"{IP},10.7.7.7"), "add that address to a pool"),
        (annotated(WEB, "address-count", "3"), "add addresses to the pool"),
        (spec(WEB, **DUAL), "the other family"),
    ],
)
@in_virtual_time
async def test_a_pool_that_lacks_the_further_address_is_the_remedy(wish, words):
    full = annotated(POOL, "exclude", "fd00::2")
    async with running(ALL, HOLDER, full, for_s=HOLD_S) as cluster:
        cluster.change(wish)
        await asyncio.sleep(HOLD_S)
        assert words in "".join((await explain(cluster)).do)


@in_virtual_time
async def test_after_a_full_removal_no_pool_is_advised():
    removed = dict.fromkeys((POOL, LAYER2, PEER, "Pod c1", "Pod n1", "Pod n2"))
    async with prepared(assigned(WEB, IP), removed) as cluster:
        answer = await explain(cluster)
        assert (answer.code, "pool" in "".join(answer.do)) == ("notInstalled", False)
