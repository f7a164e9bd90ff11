"""What a whole speaker gives to frr-k8s, and what it says of the rest."""

import pytest
from tests.fakes.memory_router import ASN
from tests.programs.cluster import ONE_SPEAKER, REPORT_S, in_virtual_time, running
from tests.programs.objects import FRR_K8S, IP, PEER, ROUTES, spec

PREPENDING = spec(ROUTES, asPathPrepend=3)


@pytest.mark.parametrize(
    ("peer", "is_external"),
    [
        ({}, True),
        ({"peerASN": None, "dynamicASN": "external"}, True),
        ({"localASN": 65000}, True),
        ({"myASN": ASN}, False),
        ({"peerASN": None, "dynamicASN": "internal"}, False),
        ({"localASN": ASN}, False),
        ({"myASN": ASN, "localASN": 65000}, False),  # FRR does not get this localASN
    ],
)
@in_virtual_time
async def test_only_an_ebgp_peer_gets_prepending(peer, is_external):
    async with running(ONE_SPEAKER, FRR_K8S, PREPENDING) as cluster:
        cluster.change(spec(PEER, **peer))
        seen = await cluster.after(REPORT_S)
        assert f"frr *allowed.prefixes={IP}/32" in seen
        assert ("frr *asPathPrepend=3" in seen) is is_external
        assert ("state n1 bgpServed=False *has no effect within one AS" in seen) is not is_external


@in_virtual_time
async def test_prepending_for_peers_of_both_kinds_is_no_fault():
    inside = spec("BGPPeer s", myASN=64500, peerASN=64500, peerAddress="10.0.7.7")
    async with running(ONE_SPEAKER, FRR_K8S, PREPENDING, inside) as cluster:
        [router] = cluster.get("FRRConfiguration metallb-n1")["spec"]["bgp"]["routers"]
        prepended = [
            one for one in router["neighbors"] if "withAsPathPrepend" in one["toAdvertise"]
        ]
        assert [one["asn"] for one in prepended] == [ASN]
        assert "state n1 bgpServed=True" in await cluster.after(0)


@in_virtual_time
async def test_pruned_fields_are_named_and_arrive_after_an_upgrade_of_frr_k8s():
    async with running(ONE_SPEAKER, FRR_K8S) as cluster:
        cluster.server.pruned = {
            "frrconfigurations": {"withAsPathPrepend", "localASN", "disableMP"}
        }
        cluster.change(PREPENDING, spec(PEER, localASN=65000))
        assert (
            "state n1 bgpServed=False the API server drops localASN, asPathPrepend "
            "(withAsPathPrepend) from the FRRConfiguration: upgrade frr-k8s *0.0.27"
        ) in await cluster.after(REPORT_S)
        cluster.server.pruned = {}
        seen = await cluster.after(60 + REPORT_S)
        assert "frr *asPathPrepend=3" in seen
        assert "frr *localASN=65000" in seen
        assert "state n1 bgpServed=True" in seen
