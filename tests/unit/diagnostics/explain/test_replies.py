"""What the commands say about the way of replies, and about ping."""

import json

import pytest
from tests.support.checking import codes_of
from tests.support.cluster import advertisement, pool
from tests.support.routing import bgp_ad
from tests.support.second_network import annotated
from tests.unit.diagnostics.explain.saved_objects import ETH0, ETH1, OURS, facts, served

from ferrolb.decisions.config import ANSWER_PING, REPLY_VIA

SECOND = [*OURS, pool("lan", "10.1.0.8/30"), *served("web", "10.1.0.8")]
ROUTING = {"version": 4, "defaultInterface": "eth0"}
VIA = annotated(advertisement(), {REPLY_VIA: "10.1.0.1/24"})
PING = annotated(advertisement(), {ANSWER_PING: "true"})
ABLE = {"hasNetAdmin": True}
OVN = [ETH0 | {"name": "br-ex"}, ETH1, {"name": "ovn-k8s-mp0", "subnets": ["10.244.0.0/24"]}]
SHARED_MODE = ABLE | {"ovn": {"bridge": "br-ex"}}
LOCAL_MODE = ABLE | {"ovn": {"bridge": "br-ex", "routesViaHost": True}}


def nodes(**fields):
    usual = {"interfaces": [ETH0, ETH1], "routing": [ROUTING], "replies": ABLE}
    return [facts(name, **usual | fields) for name in ("n1", "n2")]


@pytest.mark.parametrize("words", [("explain", "default/web"), ("preflight", "--fail-on=warning")])
def test_a_second_network_gets_a_hint_with_the_cure(run, words):
    output = run([*SECOND, *nodes()], *words)
    assert output.status == 0
    assert 'the default route on "eth0"' in output.text
    assert REPLY_VIA in output.text


@pytest.mark.parametrize(
    ("objects", "is_remarked"),
    [
        ([*SECOND, advertisement(interfaces=["eth2"]), *nodes(interfaces=[ETH0])], True),
        ([*SECOND, annotated(VIA, {REPLY_VIA: "fd00::1/64"}), *nodes()], True),
        ([*SECOND, VIA, *nodes()], False),
        ([*SECOND, *nodes(routing=[])], False),
        ([*SECOND, *nodes(routing=[ROUTING | {"policyRouted": ["eth1"]}])], False),
        ([*OURS, *nodes()], False),
        ([*OURS, advertisement(interfaces=["eth0", "eth1"]), *nodes()], False),
        ([*OURS, *nodes(interfaces=[ETH0, ETH0 | {"name": "eth1"}])], False),
    ],
)
def test_when_replies_take_another_way(run, objects, is_remarked):
    codes = codes_of(json.loads(run(objects, "preflight", "-ojson").text))
    assert ("asymmetricReplies" in codes) == is_remarked


@pytest.mark.parametrize(
    ("wish", "replies", "words"),
    [
        (VIA, {}, "speaker.netAdmin"),
        (PING, {}, "speaker.netAdmin"),
        (annotated(bgp_ad(), {ANSWER_PING: "true"}), {}, "speaker.netAdmin"),
        (VIA, None, "too old"),
        (VIA, ABLE | {"withoutInterface": ["everything"]}, "spec.interfaces"),
        (PING, ABLE | {"pingObstacle": "an eBPF proxy"}, "an eBPF proxy"),
        (VIA, ABLE | {"proxyObstacle": "an eBPF proxy"}, "an eBPF proxy"),
        (VIA, ABLE | {"ovn": {"bridge": "eth1"}}, "routingViaHost"),
    ],
)
def test_every_command_names_an_obstacle(run, tmp_path_factory, wish, replies, words):
    cluster = [*SECOND, *nodes(replies=replies)]
    for command in (("explain", "default/web"), ("preflight",), ("status",)):
        assert words in run([*cluster, wish], *command, "-ojson").text
    planned = tmp_path_factory.mktemp("plan") / "wish.json"
    planned.write_text(json.dumps(wish))
    assert words in run(cluster, "plan", "-f", str(planned), "-ojson").text


def ovn_nodes(replies, default="br-ex"):
    return nodes(interfaces=OVN, routing=[ROUTING | {"defaultInterface": default}], replies=replies)


@pytest.mark.parametrize(
    ("cluster", "is_advised"),
    [
        ([*SECOND, *nodes(replies={})], True),
        ([*SECOND, *nodes(replies=None)], False),
        ([*SECOND, *nodes(replies={"proxyObstacle": "an eBPF proxy"})], False),
        ([*SECOND, *ovn_nodes(SHARED_MODE)], True),
        ([*SECOND, *ovn_nodes(ABLE)], False),  # a release that refuses it on OVN
        ([*OURS, *ovn_nodes(SHARED_MODE, default="eth1")], False),
        ([*OURS, *ovn_nodes(LOCAL_MODE, default="eth1")], True),
    ],
)
def test_reply_via_is_advised_only_where_it_works(run, cluster, is_advised):
    assert (REPLY_VIA in run(cluster, "explain", "default/web", "-ojson").text) == is_advised


@pytest.mark.parametrize(
    ("mode", "router", "interfaces", "works"),
    [
        (SHARED_MODE, "10.0.0.254/24", [], False),
        (LOCAL_MODE, "10.0.0.254/24", [], True),
        (SHARED_MODE, "10.1.0.1/24", [], True),
        (SHARED_MODE, "10.2.0.1/24", ["br-ex", "unnumbered"], True),
    ],
)
def test_reply_via_on_ovns_bridge_needs_host_routing(run, mode, router, interfaces, works):
    wish = annotated(advertisement(interfaces=interfaces), {REPLY_VIA: router})
    said = run([*OURS, wish, *ovn_nodes(mode)], "status", "-ojson").text
    assert ("repliesNotRouted" not in said) == works


@pytest.mark.parametrize(
    ("mode", "policy", "ip", "pod_ip", "works"),
    [
        (SHARED_MODE, "Local", "10.1.0.8", "10.244.0.5", False),
        (LOCAL_MODE, "Local", "10.1.0.8", "10.244.0.5", True),
        (SHARED_MODE, "Cluster", "10.1.0.8", "10.244.0.5", True),
        (SHARED_MODE, "Local", "10.0.0.8", "10.244.0.5", True),
        (SHARED_MODE, "Local", "10.1.0.8", "10.0.0.1", True),  # on the host's network
    ],
)
def test_local_beside_ovns_bridge_needs_host_routing(run, mode, policy, ip, pod_ip, works):
    service, endpoints, status = served("web", ip)
    service["spec"]["externalTrafficPolicy"] = policy
    endpoints["endpoints"][0]["addresses"] = [pod_ip]
    cluster = [*OURS, pool("lan", f"{ip}/30"), service, endpoints, status, *ovn_nodes(mode)]
    for command in (("explain", "default/web"), ("status",)):
        assert ("localNeedsHostRouting" not in run(cluster, *command, "-ojson").text) == works


def test_a_failed_ping_is_normal_only_without_the_annotation(run):
    def verdict(*objects):
        return run([*OURS, *objects], "explain", "default/web").first

    assert "it is normal that ping fails" in verdict(*nodes())
    assert "it should answer ping" in verdict(PING, *nodes())
    assert "ping is not answered" in verdict(PING, *nodes(replies={}))
