"""BGP by frr-k8s as its administrator sees it: real kubectl and programs, the object they make."""

import signal
from collections.abc import Iterator
from typing import Any

import pytest
from tests.support.cluster import DEADLINE_S, node, pool, service, wait_until
from tests.support.frr_k8s_cluster import (
    DEFINITION,
    N1,
    NAMESPACE,
    World,
    endpoints,
    frr_definition,
    metallb,
)
from tests.support.netns import new_world

from ferrolb.model.crds import crd_text


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    with new_world() as world:
        up = World(world, tmp_path_factory.mktemp("frr"))
        up.apply(frr_definition())
        up.kubectl("wait", "--for=condition=established", f"crd/{DEFINITION}")
        up.apply(
            node(N1),
            pool("p", "192.0.2.16/28"),
            metallb(
                "BGPPeer", "router", "v1beta2", myASN=64512, peerASN=64513, peerAddress="10.99.0.1"
            ),
            metallb("BGPAdvertisement", "all", communities=["64512:100"]),
        )
        up.start_controller()
        up.speaker = up.start_speaker()
        yield up


def test_a_service_becomes_a_route_with_event_and_status_and_goes(cluster: World) -> None:
    cluster.apply(service("web"), endpoints("web"))
    cluster.wait_prefixes("192.0.2.16/32")
    (neighbor,) = cluster.bgp()["routers"][0]["neighbors"]
    assert neighbor["toAdvertise"]["withCommunity"] == [
        {"community": "64512:100", "prefixes": ["192.0.2.16/32"]}
    ]
    (status,) = wait_until(
        "a status says so",
        lambda: [
            one.get("status")
            for one in cluster.items("servicebgpstatuses", "-n", NAMESPACE)
            if one.get("status")
        ],
    )
    assert status == {
        "node": N1,
        "peers": ["router"],
        "serviceName": "web",
        "serviceNamespace": "default",
    }
    described = cluster.kubectl("describe", "service", "web")
    assert f'announcing from node "{N1}"' in described
    cluster.kubectl("delete", "service", "web")
    cluster.wait_prefixes()
    wait_until(
        "its status is gone", lambda: not cluster.items("servicebgpstatuses", "-n", NAMESPACE)
    )


def state(cluster: World) -> dict[str, Any]:
    found = cluster.items(
        "configurationstates", "-n", NAMESPACE, f"--field-selector=metadata.name=speaker-{N1}"
    )
    return found[0].get("status", {}) if found else {}


def conditions(cluster: World) -> dict[str, Any]:
    return {one["type"]: one for one in state(cluster).get("conditions", [])}


def test_the_configuration_state_says_that_bgp_is_served_and_what_is_wrong(cluster: World) -> None:
    wait_until(
        "BGP is served",
        lambda: conditions(cluster).get("ferrolb.io/bgpServed", {}).get("status") == "True",
    )
    cluster.apply(service("kept"), endpoints("kept"))
    cluster.wait_prefixes("192.0.2.16/32")
    cluster.apply(
        metallb("BGPPeer", "broken", "v1beta2", myASN=1, peerASN=2, peerAddress="nonsense")
    )
    valid = "configReconcilerValid"
    wait_until("the mistake is told", lambda: conditions(cluster)[valid]["status"] == "False")
    assert "nonsense" in conditions(cluster)[valid]["message"]
    assert cluster.prefixes() == ["192.0.2.16/32"]
    cluster.kubectl("delete", "bgppeer", "broken", "-n", NAMESPACE)
    wait_until("all is well", lambda: conditions(cluster)[valid]["status"] == "True")


@pytest.mark.rule("C-17")
def test_two_peers_for_one_router_are_an_error_while_a_node_has_the_labels_of_both(
    cluster: World,
) -> None:
    for name in "east", "west":
        selector = {"matchLabels": {name: "yes"}}
        router = {"myASN": 64512, "peerASN": 64514, "peerAddress": "10.99.0.7"}
        cluster.apply(metallb("BGPPeer", name, "v1beta2", **router, nodeSelectors=[selector]))

    def neighbors() -> list[str]:
        written = cluster.bgp()
        return [one["address"] for one in written["routers"][0]["neighbors"]] if written else []

    def summary() -> str:
        return str(state(cluster).get("errorSummary"))

    cluster.kubectl("label", "node", N1, "west=yes")
    wait_until("the router is configured", lambda: "10.99.0.7" in neighbors())
    assert summary() == ""
    cluster.kubectl("label", "node", N1, "east=yes")
    wait_until("the error is reported", summary)
    assert summary() == (
        "configuration error: peer 10.99.0.7 already exists, FRR mode doesn't support duplicate "
        "BGPPeers selecting the same node"
    )
    assert "10.99.0.7" in neighbors()
    cluster.kubectl("label", "node", N1, "east-")
    wait_until("all is well again", lambda: summary() == "")
    cluster.kubectl("delete", "bgppeer", "east", "west", "-n", NAMESPACE)
    wait_until("the router is gone", lambda: "10.99.0.7" not in neighbors())


def test_a_restart_of_the_speaker_changes_nothing_that_frr_k8s_sees(cluster: World) -> None:
    cluster.apply(service("kept"), endpoints("kept"))
    cluster.wait_prefixes("192.0.2.16/32")
    (before,) = cluster.items("frrconfigurations", "-n", NAMESPACE)
    cluster.world.kill(cluster.speaker, signal.SIGTERM)
    cluster.speaker.wait(DEADLINE_S)
    cluster.speaker = cluster.start_speaker()
    # what happens after the first pass over all Services is seen by what it reports
    cluster.apply(service("second"), endpoints("second"))
    cluster.wait_prefixes("192.0.2.16/32", "192.0.2.17/32")
    (after,) = cluster.items("frrconfigurations", "-n", NAMESPACE)
    assert after["metadata"]["uid"] == before["metadata"]["uid"]
    assert after["metadata"]["generation"] == before["metadata"]["generation"] + 1
    cluster.kubectl("delete", "service", "second", "kept")
    cluster.wait_prefixes()


@pytest.mark.rule("R-24")
def test_layer_2_comes_and_goes_beside_bgp(cluster: World) -> None:
    cluster.apply(service("both"), endpoints("both"))
    cluster.wait_prefixes("192.0.2.16/32")
    (before,) = cluster.items("frrconfigurations", "-n", NAMESPACE)
    l2_statuses = ("servicel2statuses", "-n", NAMESPACE)
    cluster.apply(metallb("L2Advertisement", "all"))
    wait_until("layer 2 announces too", lambda: cluster.items(*l2_statuses))
    cluster.kubectl("delete", "l2advertisement", "all", "-n", NAMESPACE)
    wait_until("layer 2 has ceased", lambda: not cluster.items(*l2_statuses))
    (after,) = cluster.items("frrconfigurations", "-n", NAMESPACE)
    assert after == before
    cluster.kubectl("delete", "service", "both")
    cluster.wait_prefixes()


@pytest.mark.rule("C-71")
def test_deleted_definitions_change_nothing_that_frr_k8s_sees(cluster: World) -> None:
    names = [f"{kind}.metallb.io" for kind in ("ipaddresspools", "bgppeers", "bgpadvertisements")]

    def missing() -> list[str]:
        message = conditions(cluster)["ferrolb.io/definitionsInstalled"]["message"]
        return [name for name in names if name in message]

    cluster.apply(service("kept"), endpoints("kept"))
    cluster.wait_prefixes("192.0.2.16/32")
    before = cluster.items("frrconfigurations", "-n", NAMESPACE)
    backup = [
        {**one, "metadata": {"name": one["metadata"]["name"], "namespace": NAMESPACE}}
        for one in cluster.items(",".join(names), "-n", NAMESPACE)
    ]
    cluster.kubectl("delete", "crd", *names)
    wait_until("all are reported", lambda: missing() == names)
    cluster.kubectl("create", "-f", "-", stdin="\n---\n".join(map(crd_text, names)))
    cluster.apply(*backup)
    wait_until("all are back", lambda: not missing())
    assert cluster.items("frrconfigurations", "-n", NAMESPACE) == before
    cluster.kubectl("delete", "service", "kept")
    cluster.wait_prefixes()


def test_a_speaker_that_talks_itself_leaves_routers_to_frr_k8s_until_told(cluster: World) -> None:
    """To be the last: the speaker stays like that."""
    cluster.apply(service("moved"), endpoints("moved"))
    cluster.wait_prefixes("192.0.2.16/32")
    (left,) = cluster.items("frrconfigurations", "-n", NAMESPACE)
    cluster.world.kill(cluster.speaker, signal.SIGTERM)
    cluster.speaker.wait(DEADLINE_S)
    cluster.speaker = cluster.start_speaker("native")

    def said() -> str:
        return str(conditions(cluster).get("ferrolb.io/bgpServed", {}).get("message", ""))

    def told() -> list[str]:
        found = cluster.items("servicebgpstatuses", "-n", NAMESPACE)
        return [peer for one in found for peer in one.get("status", {}).get("peers", [])]

    wait_until("the state names the peer", lambda: "does not: BGPPeer router;" in said())
    wait_until("the speaker tells no router", lambda: told() == [])
    assert cluster.items("frrconfigurations", "-n", NAMESPACE) == [left]
    cluster.kubectl(*said().partition("kubectl ")[2].split())
    wait_until("the speaker tells the router", lambda: told() == ["router"])
    wait_until("the state says so", lambda: said() == "the speaker on the node speaks BGP")
