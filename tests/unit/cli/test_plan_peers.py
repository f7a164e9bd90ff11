"""What `ferrolb plan` says about BGP sessions and their Secrets."""

import json

import pytest
from tests.support.cluster import node
from tests.unit.cli.planning import PEER, ROUTED, THEN, Saved

from ferrolb.decisions.config import SessionFacts

pytestmark = pytest.mark.rule("PLAN-2")


def peer(**spec):
    return PEER | {"spec": PEER["spec"] | spec}


def secret(namespace="metallb-system", **fields):
    head = {"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/basic-auth"}
    return head | {"metadata": {"name": "rack", "namespace": namespace}} | fields


@pytest.fixture
def saved(tmp_path):
    saved = Saved(tmp_path)
    saved.objects += [ROUTED, peer(holdTime="90s", passwordSecret={"name": "rack"})]
    return saved


def answer(saved, *objects):
    return json.loads(saved.plan("-ojson", *objects)[1])


def test_new_timers_restart_the_sessions_that_are_not_down(saved):
    status, text = saved.plan(peer(holdTime="9s"), "--fail-on=warning")
    assert (status, text.partition(":")[0]) == (1, "BGPPeer/router would restart sessions")
    down = SessionFacts(peer="router", address="192.0.2.1", my_asn=1, is_up=False, since=THEN)
    saved.report("n1", sessions=(down,))
    assert answer(saved, peer(holdTime="9s"))["restartedSessions"] == [
        {"peer": "router", "nodes": ["n2"], "fields": ["holdTime"]}
    ]


@pytest.mark.parametrize(
    "objects",
    [
        [peer(holdTime="1m30s")],
        [peer(nodeSelectors=[{}])],
        [peer(holdTime="1s")],
        [peer(holdTime="9s"), secret(type="Opaque")],
    ],
)
def test_the_same_settings_and_invalid_ones_restart_nothing(saved, objects):
    assert answer(saved, *objects)["restartedSessions"] == []


@pytest.mark.parametrize(
    ("written", "code", "words"),
    [
        (secret(stringData={"password": "zebra"}), "noChange", "restarts sessions"),
        (secret(data={"password": "emVicmE=\n"}), "noChange", "restarts sessions"),
        (secret(data={"password": "emVicmEK"}), "configurationRemark", "ends with a line feed"),
        (secret(stringData={"password": "zebra" * 17}), "configurationRemark", "80 bytes"),
        (secret("default"), "configurationRemark", "only in the namespace metallb-system"),
        (secret(type="Opaque"), "invalidConfiguration", "type mismatch"),
        (secret(stringData={"pass": "zebra"}), "invalidConfiguration", "password not specified"),
        (secret(data={"password": "zebra"}), "refused", "not base64"),
        (secret(stringData={"password": 1234}), "refused", "in quotes"),
        (secret(data={"password": "ENC[zebra]"}, sops={}), "noChange", "kinds Secret"),
    ],
)
def test_a_secret_in_the_input_is_checked_and_never_shown(saved, written, code, words):
    found = answer(saved, written)
    assert found["code"] == code
    assert words in str(found)
    assert "zebra" not in str(found)
    assert "emVicmE" not in str(found)


def test_a_secret_outside_the_input_is_named_as_unchecked(saved):
    found = answer(saved, peer(passwordSecret={"name": "rakc"}), secret())
    assert 'Secret "rakc" exists and has a password (unchecked' in found["unknown"][0]
    assert "Secret" not in str(answer(saved, ROUTED))


def test_an_invalid_edit_is_said_to_keep_the_last_valid_version(saved):
    kept = "last valid version stays in force"
    assert kept in str(answer(saved, peer(holdTime="1s")))
    new = peer(holdTime="1s") | {"metadata": PEER["metadata"] | {"name": "new"}}
    assert kept not in str(answer(saved, new))


@pytest.mark.parametrize(
    ("source", "lacking"), [("10.0.0.1", "n2"), ("10.0.0.21", "n2"), ("10.0.0.9", "n1, n2")]
)
def test_a_node_has_no_session_from_an_address_that_it_lacks(saved, source, lacking):
    saved.report("n1", addresses=("10.0.0.1", "10.0.0.21"))
    saved.report("n2", addresses=("10.0.0.2",))
    found = answer(saved, peer(sourceAddress=source))
    assert found["severity"] == "error"
    assert f"{source} is not an address of {lacking};" in str(found)
    assert {*found["changes"][0]["then"]["bgp"]} == {"n1", "n2"}.difference(lacking.split(", "))


def test_a_source_for_its_own_node_is_fine(saved):
    saved.objects.append(node("n1", rack="a"))
    saved.report("n1", addresses=("10.0.0.21",))
    own = peer(sourceAddress="10.0.0.21", nodeSelectors=[{"matchLabels": {"rack": "a"}}])
    found = answer(saved, own)
    assert "is not an address" not in str(found)
    assert [*found["changes"][0]["then"]["bgp"]] == ["n1"]


def test_without_reports_only_the_address_of_a_node_is_known(saved):
    addresses = [{"type": "InternalIP", "address": "10.0.0.1"}]
    saved.objects.append(node("n1") | {"status": {"addresses": addresses}})
    assert answer(saved, peer(sourceAddress="10.0.0.1"))["code"] == "sourceAddressMissing"
    found = answer(saved, peer(sourceAddress="10.0.0.21"))
    assert "whether the sourceAddress 10.0.0.21 is on n1, n2" in found["unknown"]
    assert found["changes"] == []


def test_frr_k8s_connects_without_the_source(saved):
    for name in ("n1", "n2"):
        saved.report(name, addresses=("10.0.0.7",), is_frr_k8s=True)
    assert answer(saved, peer(sourceAddress="10.0.0.1"))["changes"] == []


def test_an_archive_without_interfaces_gives_the_source_address_in_a_cidr(saved):
    saved.report("n1", addresses=("10.255.0.1",))
    annotations = {"ferrolb.io/source-address-from": "10.255.0.0/24"}
    found = answer(saved, PEER | {"metadata": PEER["metadata"] | {"annotations": annotations}})
    assert [one["sourceAddress"] for one in found["nodeSessions"]] == ["10.255.0.1", ""]
    assert "which address ferrolb.io/source-address-from finds on n2" in found["unknown"]
