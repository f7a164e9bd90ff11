"""What the commands say about BGPPeers that take their values from each node."""

import asyncio

import pytest
from tests.fakes.memory_hosts import GATEWAY
from tests.fakes.memory_router import ASN
from tests.programs.asking import (
    containers,
    explain,
    explain_node,
    explain_peer,
    plan,
    status,
    text_of,
)
from tests.programs.cluster import ALL, HOLD_S, REPORT_S, in_virtual_time, running
from tests.programs.fabrics import CIDR, FABRIC, LABEL, OWN_VALUES, asn, loopback, source_from
from tests.programs.objects import (
    BGP,
    LOCAL,
    OWN,
    PEER,
    flags,
    joined,
    labelled,
    node,
    pods,
    spec,
)
from tests.programs.remedies.racks import only
from tests.support.bgp_table import message

from ferrolb.diagnostics.collect import Intent
from ferrolb.diagnostics.report import Severity
from ferrolb.model import EXCLUDE_LABEL
from ferrolb.protocols.bgp import MessageType

SOURCE_FROM, ASN_FROM = "ferrolb.io/source-address-from", "ferrolb.io/my-asn-from-label"
HOSTS = joined(*(labelled(f"Node n{k}", "kubernetes.io/hostname", f"n{k}") for k in (1, 2)))
ON_N2 = joined(LOCAL, pods("n2"))


def fabric(*patches):
    return running(ALL, containers(), HOSTS, *patches, for_s=HOLD_S)


async def explain_n2(cluster):
    return await explain_node(cluster, "n2")


def shared_peer(label=LABEL, source=CIDR):
    metadata = {
        "name": "r",
        "namespace": OWN,
        "annotations": {ASN_FROM: label, SOURCE_FROM: source},
    }
    fields = {"myASN": 0, "peerASN": ASN, "peerAddress": str(GATEWAY)}
    return {
        "apiVersion": "metallb.io/v1beta2",
        "kind": "BGPPeer",
        "metadata": metadata,
        "spec": fields,
    }


@pytest.mark.parametrize("mode", ["native", "frr-k8s"])
@pytest.mark.parametrize(
    ("mistake", "value", "fix"),
    [
        (asn("n2", None), LABEL, f"kubectl label --overwrite node n2 {LABEL}="),
        (asn("n2", "6500l"), "6500l", f"kubectl label --overwrite node n2 {LABEL}="),
        (loopback("n2"), CIDR, SOURCE_FROM),
        (loopback("n2", "10.255.0.2/32", "10.255.0.9/32"), "10.255.0.9", SOURCE_FROM),
    ],
)
@in_virtual_time
async def test_each_command_names_node_value_and_fix(mistake, value, fix, mode):
    async with fabric(FABRIC, ON_N2, mistake, flags("speaker", bgp_type=mode)) as cluster:
        for ask in (explain_peer, explain_n2, explain, status):
            answer = await ask(cluster)
            text = text_of(answer)
            assert (answer.code, answer.severity) == ("nodeValueMissing", Severity.ERROR), text
            assert all(words in text for words in ("n2", value, fix)), text


@in_virtual_time
async def test_a_healthy_fabric_and_an_excluded_node_without_the_label_are_no_problem():
    async with fabric(FABRIC) as cluster:
        assert (await explain_peer(cluster)).severity is Severity.OK
        cluster.change(asn("n2", None), labelled("Node n2", EXCLUDE_LABEL))
        await asyncio.sleep(HOLD_S)
        assert "n2" not in text_of(await status(cluster)).replace("n1, n2", "")


@pytest.mark.parametrize("mistake", [asn("n2", "6500l"), source_from("eth9")])
@in_virtual_time
async def test_a_kept_session_is_a_warning(mistake):
    async with fabric(FABRIC) as cluster:
        cluster.change(mistake)
        await asyncio.sleep(HOLD_S)
        assert (await explain_peer(cluster)).severity is Severity.WARNING
        for ask in (explain_peer, status):
            assert "keeps AS 4200000002 and the source address" in text_of(await ask(cluster))


@in_virtual_time
async def test_a_removed_address_is_an_error():
    async with fabric(FABRIC) as cluster:
        cluster.change(loopback("n2"))
        await asyncio.sleep(HOLD_S)
        answer = await explain_peer(cluster)
        assert (answer.code, answer.severity) == ("nodeValueMissing", Severity.ERROR)


@pytest.mark.parametrize("source", [CIDR, "lo"])
@in_virtual_time
async def test_plan_predicts_each_nodes_session(source):
    async with fabric(BGP, OWN_VALUES, {PEER: None}, asn("n1", ASN), asn("n2", "x")) as cluster:
        intent = Intent(applied=[shared_peer(source=source)])
        answer = await plan(cluster, intent)
        assert answer.details["nodeSessions"] == [
            {
                "node": "n1",
                "peer": "r",
                "myASN": ASN,
                "sourceAddress": "10.255.0.1",
                "isInternal": True,
            }
        ]
        text = text_of(await plan(cluster, intent, output="text"))
        assert 'on n2 the node has "x" in its label' in text
        assert f"in AS {ASN} from 10.255.0.1, by iBGP" in text


@in_virtual_time
async def test_plan_restarts_only_the_sessions_that_change():
    def relabelled(value):
        metadata = {"name": "n2", "labels": {LABEL: value}}
        return {"apiVersion": "v1", "kind": "Node", "metadata": metadata}

    async with fabric(FABRIC) as cluster:
        answer = await plan(cluster, Intent(applied=[relabelled("65002")]))
        restart = {"peer": "r", "nodes": ["n2"], "fields": ["myASN"]}
        assert answer.details["restartedSessions"] == [restart]
        for applied, code in (
            (shared_peer(source="lo"), "noChange"),
            (shared_peer(source="eth9"), "nodeValueMissing"),
            (relabelled("x"), "nodeValueMissing"),
        ):
            answer = await plan(cluster, Intent(applied=[applied]))
            assert (answer.code, answer.details["restartedSessions"]) == (code, [])
            assert answer.severity is not Severity.ERROR


@pytest.mark.parametrize("has_label", [True, False])
@in_virtual_time
async def test_a_node_is_not_added_to_the_peer_of_another_as(has_label):
    third = spec(
        "BGPPeer s", myASN=65003, peerASN=ASN, peerAddress=str(GATEWAY), nodeSelectors=only("n3")
    )
    evidence = (
        OWN_VALUES
        if has_label
        else joined(node("n3"), labelled("Node n3", "kubernetes.io/hostname", "n3"), third)
    )
    first = spec(PEER, myASN=65001, nodeSelectors=only("n1"))
    async with fabric(BGP, first, ON_N2, evidence) as cluster:
        for ask in (explain, explain_n2):
            text = text_of(await ask(cluster))
            assert "kubectl patch" not in text
            assert ASN_FROM in text


@pytest.mark.parametrize(
    ("peer", "subcode", "words"),
    [
        (BGP, 2, ASN_FROM),
        (FABRIC, 2, f"kubectl label --overwrite node n2 {LABEL}="),
        (BGP, 0, SOURCE_FROM),
    ],
)
@in_virtual_time
async def test_a_refused_node_is_offered_its_own_values(peer, subcode, words):
    refusal = message(MessageType.NOTIFICATION, bytes([2, subcode] if subcode else [6, 5]))
    async with fabric(peer) as cluster:
        cluster.router.hello = lambda: refusal
        cluster.router.drop("n2")
        await asyncio.sleep(HOLD_S + REPORT_S)
        advice = "".join((await explain_peer(cluster)).do)
        assert words in advice
        assert "second BGPPeer" not in advice
