"""Speakers take a BGPPeer's AS number and source address from their own node."""

import pytest
from tests.fakes.memory_hosts import GATEWAY
from tests.fakes.memory_router import ASN
from tests.programs.cluster import ALL, HOLD_S, REPORT_S, SPEAKERS, in_virtual_time, running
from tests.programs.fabrics import (
    CIDR,
    FABRIC,
    LABEL,
    OWN_VALUES,
    asn,
    asn_from,
    loopback,
    source_from,
)
from tests.programs.objects import (
    BFD,
    BGP,
    IP,
    PASSWORD,
    PEER,
    POOL,
    SELECTED,
    WEB,
    annotated,
    assigned,
    flags,
    joined,
    labelled,
    link,
    node_addresses,
    spec,
)

FRR = flags("speaker", bgp_type="frr-k8s")
FIRST = "session n1 asn=65001 id=10.255.0.1 *from=10.255.0.1"
SECOND = "session n2 asn=4200000002 id=10.255.0.2 *from=10.255.0.2"
FAULT = "state n1 bgpServed=False BGPPeer r: node n1 "


@pytest.mark.parametrize("origin", [CIDR, "lo"])
@in_virtual_time
async def test_each_node_uses_its_own_values(origin):
    async with running(SPEAKERS, FABRIC, source_from(origin)) as cluster:
        seen = await cluster.after(0)
        assert FIRST in seen
        assert SECOND in seen
        assert f"route {IP}/32 from n2 via 10.255.0.2 path=[4200000002]" in seen


@in_virtual_time
async def test_the_other_settings_apply_too():
    more = spec(PEER, routerID="1.2.3.4", enableGracefulRestart=True)
    async with running(SPEAKERS, FABRIC, BFD, PASSWORD, more) as cluster:
        seen = await cluster.after(REPORT_S)
        assert "session n1 asn=65001 id=1.2.3.4 *restart=True from=10.255.0.1 *=secret" in seen
        assert "fact n1 sessions.bfd=up" in seen


@in_virtual_time
async def test_ibgp_is_decided_for_each_node():
    multihop = spec(PEER, myASN=ASN, ebgpMultiHop=True)
    async with running(SPEAKERS, FABRIC, multihop, asn("n1", ASN)) as cluster:
        seen = await cluster.after(0)
        assert "route * from n1 *path=[] *preference=100" in seen
        assert "route * from n2 *path=[4200000002] *preference=None" in seen


@pytest.mark.parametrize(
    ("before", "change", "session"),
    [
        (asn("n1", None), asn("n1", 65001), FIRST),
        (asn("n1", "6500l"), asn("n1", 65001), FIRST),
        ({}, asn("n1", 65009), "session n1 asn=65009"),
        (loopback("n1"), loopback("n1", "10.255.0.1/32"), FIRST),
        ({}, loopback("n1", "10.255.0.9/32"), "session n1 *from=10.255.0.9"),
        (
            loopback("n1", "10.255.0.9/32", "10.255.0.1/32"),
            node_addresses("n1", "10.255.0.1"),
            FIRST,
        ),
        ({}, asn("n1", None), None),
    ],
)
@in_virtual_time
async def test_a_later_value_touches_only_that_node(before, change, session):
    async with running(SPEAKERS, FABRIC, before) as cluster:
        other = cluster.router.sessions["n2"]
        assert before == {} or "n1" not in cluster.router.sessions
        cluster.change(change)
        seen = await cluster.after(REPORT_S)
        assert session in seen if session else "session n1" not in seen
        assert (FAULT in seen) is not bool(session)
        assert cluster.router.sessions["n2"] is other


@pytest.mark.parametrize(
    ("mistake", "text"),
    [
        (asn("n1", None), f'has no label "{LABEL}", so it has no session; *kubectl label'),
        (
            joined(asn("n1", None), labelled("Node n1", "example.com/ans", "65001")),
            f'has no label "{LABEL}", but "example.com/ans"',
        ),
        *((asn("n1", value), f'has "{value}" in') for value in ("AS1", "0", "4294967296", "1.10")),
        (loopback("n1", "fd00::1/128"), f"has no IPv4 address in {CIDR}"),
        (loopback("n1", "10.255.0.1/32", "10.255.0.9/32"), "has several *10.255.0.1, 10.255.0.9"),
        (link("n1", "eth0", "10.0.9.1/16", "10.255.0.7/24"), "has several *.1, 10.255.0.7"),
    ],
)
@in_virtual_time
async def test_a_mistake_costs_only_that_nodes_session(mistake, text):
    async with running(SPEAKERS, FABRIC, mistake) as cluster:
        seen = await cluster.after(0)
        assert seen.next_hops == ["n2"]
        assert FAULT + text in seen
        assert "state n2 bgpServed=True" in seen


@in_virtual_time
async def test_a_services_address_is_not_taken_as_the_source():
    both = loopback("n1", f"{IP}/32", "10.255.0.1/32")
    async with running(SPEAKERS, FABRIC, source_from("lo"), both) as cluster:
        assert FIRST in await cluster.after(0)


@pytest.mark.parametrize(
    ("mistake", "text"),
    [
        (asn("n1", "6500l"), f"{FAULT}*6500l*keeps AS 65001"),
        (loopback("n1", "10.255.0.9/32", "10.255.0.1/32"), f"{FAULT}has several*keeps*10.255.0.1"),
        (asn_from("example.com/as"), f"{FAULT}has no label*keeps AS 65001"),
        (source_from("10.254.0.0/24"), f"{FAULT}has no IPv4 address in 10.254.0.0/24"),
        (source_from("10.255.0.0/33"), "state n1 Invalid"),
        (spec(PEER, sourceAddress="10.0.9.1"), "state n1 Invalid"),
    ],
)
@in_virtual_time
async def test_a_bad_edit_leaves_a_working_session_alone(mistake, text):
    async with running(ALL, FABRIC) as cluster:
        sessions = dict(cluster.router.sessions)
        cluster.change(mistake)
        assert text in await cluster.after(HOLD_S + REPORT_S)
        assert cluster.router.sessions == sessions
        await cluster.stop("n1")
        cluster.start("n1")
        assert FIRST in await cluster.after(REPORT_S)
        cluster.change(asn("n1", None))
        assert (await cluster.after(REPORT_S)).next_hops == ["n2"]


@pytest.mark.parametrize("mistake", [asn_from("example.com/as"), source_from("eth9")])
@in_virtual_time
async def test_a_rollout_after_a_bad_edit_loses_no_session(mistake):
    async def replace(node):
        await cluster.stop(node)
        cluster.change({f"ConfigurationState speaker-{node}": None})
        await cluster.after(REPORT_S)
        cluster.start(node)
        return await cluster.after(HOLD_S + REPORT_S)

    async with running(ALL, FABRIC, for_s=HOLD_S) as cluster:
        cluster.change(mistake)
        await cluster.after(HOLD_S)
        assert FIRST in await replace("n1")
        assert SECOND in await replace("n2")
        # once the mistake is corrected, the earlier annotations are forgotten
        cluster.change(asn_from("asn"), source_from("lo"))
        cluster.change(*(labelled(f"Node {node}", "asn", "65009") for node in SPEAKERS))
        await cluster.after(HOLD_S + REPORT_S)
        cluster.change(labelled("Node n1", "asn", None))
        assert (await replace("n1")).next_hops == ["n2"]


@pytest.mark.parametrize("is_working", [True, False])
@in_virtual_time
async def test_only_a_working_session_stays_with_my_asn(is_working):
    async with running(SPEAKERS, BGP, asn("n2", 65002)) as cluster:
        if not is_working:
            cluster.router.refuse("n1")
            await cluster.after(REPORT_S)
        cluster.change(asn_from(LABEL))
        await cluster.after(1)
        cluster.router.refused.clear()
        seen = await cluster.after(30)
        assert ("session n1 asn=64500" in seen) is is_working
        assert "session n2 asn=65002" in seen


@in_virtual_time
async def test_one_peer_takes_over_the_sessions_of_one_for_each_node():
    unlabelled = joined(OWN_VALUES, asn("n1", None), asn("n2", None), labelled("Node n1"))
    own = {"peerASN": ASN, "peerAddress": str(GATEWAY), "sourceAddress": "10.255.0.1"}
    first = spec("BGPPeer n1", myASN=65001, nodeSelectors=SELECTED, **own)
    async with running(ALL, BGP, unlabelled, first, {PEER: None}) as cluster:
        session = cluster.router.sessions["n1"]
        cluster.change({PEER: FABRIC[PEER]})
        await cluster.after(HOLD_S)
        cluster.change(asn("n1", 65001), asn("n2", 65002))
        assert "state n1 fieldsValid=False *already exists" in await cluster.after(HOLD_S)
        cluster.change({"BGPPeer n1": None})
        assert (await cluster.after(HOLD_S)).next_hops == ["n1", "n2"]
        cluster.change(source_from("lo"))
        await cluster.after(REPORT_S)
        assert cluster.router.sessions["n1"] is session


@in_virtual_time
async def test_frr_k8s_gets_each_nodes_values():
    second = joined(
        spec("BGPPeer s", myASN=65001, peerASN=ASN, peerAddress="10.0.7.7"),
        annotated("BGPPeer s", "source-address-from", "eth0"),
    )
    async with running(SPEAKERS, FABRIC, FRR, loopback("n2")) as cluster:
        assert "frr */metallb-n2 *neighbors" not in await cluster.after(0)
        cluster.change(loopback("n2", "10.255.0.2/32"), second)
        seen = await cluster.after(REPORT_S)
        assert "frr */metallb-n2 bgp.routers.asn=4200000002" in seen
        assert "frr */metallb-n2 *sourceaddress=10.255.0.2" in seen
        assert "frr */metallb-n1 *sourceaddress=10.0.9.1" in seen
        assert "state n1 Valid" in seen
        assert "state n2 fieldsValid=False *myAsn different" in seen


@in_virtual_time
async def test_an_ipv6_router_gets_the_ipv6_address():
    six = joined(
        spec(PEER, peerAddress="fd00:99::fe"),
        spec(POOL, addresses=["fd00::5/128"]),
        assigned(WEB, "fd00::5"),
        loopback("n1", "10.255.0.1/32", "fd00:255::1/128"),
    )
    async with running(SPEAKERS, FABRIC, six, source_from("lo"), for_s=0) as cluster:
        router = cluster.add_router("fd00:99::fe", asn=ASN)
        assert "state n2 bgpServed=False *no IPv6 address" in await cluster.after(REPORT_S)
        assert str(router.routes_to("fd00::5/128")["n1"].next_hop) == "fd00:255::1"
