"""What the commands say about the way of replies, and about ping."""

import json

import pytest
from tests.support.checking import codes_of
from tests.support.cluster import advertisement, pool
from tests.support.routing import bgp_ad
from tests.support.second_network import annotated
from tests.unit.diagnostics.explain.test_checks import (
    ETH0,
    ETH1,
    OURS,
    facts,
    run,  # noqa: F401 - a fixture
    served,
)

from ferrolb.decisions.config import ANSWER_PING, REPLY_VIA

SECOND = [*OURS, pool("lan", "10.1.0.8/30"), *served("web", "10.1.0.8")]
ROUTING = {"version": 4, "defaultInterface": "eth0"}
VIA = annotated(advertisement(), {REPLY_VIA: "10.1.0.1/24"})
PING = annotated(advertisement(), {ANSWER_PING: "true"})
ABLE = {"hasNetAdmin": True}


def nodes(**fields):
    usual = {"interfaces": [ETH0, ETH1], "routing": [ROUTING], "replies": ABLE}
    return [facts(name, **usual | fields) for name in ("n1", "n2")]


@pytest.mark.parametrize("words", [("explain", "default/web"), ("preflight", "--fail-on=warning")])
def test_a_second_network_gets_a_hint_with_the_cure(run, words):  # noqa: F811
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
def test_when_replies_take_another_way(run, objects, is_remarked):  # noqa: F811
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
    ],
)
def test_every_command_names_an_obstacle(run, tmp_path_factory, wish, replies, words):  # noqa: F811
    cluster = [*SECOND, *nodes(replies=replies)]
    for command in (("explain", "default/web"), ("preflight",), ("status",)):
        assert words in run([*cluster, wish], *command, "-ojson").text
    planned = tmp_path_factory.mktemp("plan") / "wish.json"
    planned.write_text(json.dumps(wish))
    assert words in run(cluster, "plan", "-f", str(planned), "-ojson").text


def test_a_failed_ping_is_normal_only_without_the_annotation(run):  # noqa: F811
    def verdict(*objects):
        return run([*OURS, *objects], "explain", "default/web").first

    assert "it is normal that ping fails" in verdict(*nodes())
    assert "it should answer ping" in verdict(PING, *nodes())
    assert "ping is not answered" in verdict(PING, *nodes(replies={}))
