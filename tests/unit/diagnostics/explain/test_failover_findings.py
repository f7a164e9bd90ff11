"""What the commands say about dead nodes and needless moves, from files and from an archive."""

import pytest
from tests.support.routing import bgp_ad, peer_object
from tests.unit.diagnostics.explain.outputs import text_of
from tests.unit.diagnostics.explain.saved_objects import NOON, OURS, facts, obj, pod, served

QUESTIONS = [("status", "-owide"), ("explain", "default/web", "-owide")]
HELM = {"meta.helm.sh/release-name": "lb"}
OUR_CHART = HELM | {"ferrolb.io/chart": "metallb"}
CHART_LABEL = {"helm.sh/chart": "metallb-0.16.1"}


def web(*, labels=None, **spec):
    """Return the Service with a Pod on both nodes."""
    service, endpoints, _ = served("web", "10.0.0.8")
    service["spec"] |= spec
    service["metadata"]["labels"] = labels or {}
    endpoints["endpoints"].append({"addresses": ["10.244.1.5"], "nodeName": "n2"})
    return service, endpoints


def missing(node, other, **seen):
    return facts(node, unreached=[{"node": other, **seen}])


DEAD = missing("n1", "n2", wasMember=True, isNodeSilent=True)


@pytest.mark.parametrize("words", QUESTIONS)
@pytest.mark.parametrize(
    ("objects", "is_told"),
    [
        ([*web(), DEAD], True),
        ([*web(), missing("n1", "n2", isNodeSilent=True)], True),
        ([*web(), missing("n1", "n2", wasMember=True)], False),
        ([*web(), DEAD, missing("n2", "n1", wasMember=True, isNodeSilent=True)], False),
        ([*web(externalTrafficPolicy="Local"), DEAD], False),
        ([DEAD], False),
    ],
    ids=["power loss", "shutdown", "only the speaker", "partition", "Local", "no Pod there"],
)
def test_an_endpoint_on_a_dead_node_is_named_once(run, words, objects, is_told):
    assert text_of(run([*OURS, *objects], *words)).count("is on the silent node") == is_told


@pytest.mark.parametrize("words", [*QUESTIONS, ("explain", "node", "n2", "-owide")])
@pytest.mark.parametrize(
    ("metadata", "step"),
    [
        ({}, "kubectl set env -n metallb-system daemonset/speaker FERROLB_FAILOVER_TIME=6s"),
        (
            {"ownerReferences": [{"kind": "MetalLB", "name": "metallb"}], "labels": CHART_LABEL},
            '{"speakerConfig":{"annotations":{"ferrolb.io/failover-time":"6s"}}}',
        ),
        (
            {"annotations": OUR_CHART, "labels": CHART_LABEL},
            "set speaker.failoverTime=6s in the file",
        ),
        ({"annotations": HELM, "labels": CHART_LABEL}, "6s to speaker.podAnnotations"),
        (
            {"annotations": OUR_CHART, "labels": {"helm.toolkit.fluxcd.io/name": "lb"}},
            "Flux HelmRelease lb, set speaker.failoverTime=6s",
        ),
    ],
)
def test_a_needless_move_is_a_remark_with_this_installations_remedy(run, words, metadata, step):
    move = {"node": "n2", "at": NOON, "silentS": 3.8, "failoverS": 3, "addresses": ["10.0.0.8"]}
    deployment = obj("apps/v1/Deployment", "controller", spec={"template": pod("controller", "n1")})
    deployment["metadata"] |= metadata
    output = run([*OURS, deployment, facts(gossip={"port": 7946, "needlessMoves": [move]})], *words)
    assert output.status == 0
    assert "n2 was silent for 3.8 s" in text_of(output)
    assert step in output.text


@pytest.mark.parametrize("is_graceful", [False, True])
def test_a_rollout_that_withdraws_routes_is_commented_out(run, is_graceful):
    move = {"node": "n2", "at": NOON, "silentS": 3.8, "failoverS": 3}
    routed = [bgp_ad(), peer_object(enableGracefulRestart=is_graceful)]
    output = run([*OURS, *routed, facts(gossip={"port": 7946, "needlessMoves": [move]})], "status")
    assert "kubectl set env" in output.text
    assert ("# kubectl set env" in output.text) is not is_graceful


@pytest.mark.parametrize(
    ("label", "speakers_report", "why"),
    [
        ("true", False, "the speakers do not have"),
        ("true", True, "the controller does not have"),
        ("yes", True, "must be"),
    ],
)
def test_a_label_without_effect_is_named(run, label, speakers_report, why):
    state = obj("metallb.io/v1beta1/ConfigurationState", "controller")
    speaker = facts(gossip={"port": 7946, "reportsSilence": speakers_report})
    labelled = web(labels={"ferrolb.io/drop-dead-endpoints": label})
    assert why in text_of(run([*OURS, *labelled, state, speaker], "status"))


@pytest.mark.parametrize("words", QUESTIONS)
@pytest.mark.parametrize(("host", "is_told"), [("n2", False), ("worker", True)])
def test_a_pod_on_a_node_without_a_speaker_is_not_covered(run, words, host, is_told):
    service, endpoints = web(labels={"ferrolb.io/drop-dead-endpoints": "true"})
    endpoints["endpoints"][-1]["nodeName"] = host
    speaker = facts(gossip={"port": 7946, "reportsSilence": True})
    text = text_of(run([*OURS, service, endpoints, speaker], *words))
    assert (f"on {host} would not be dropped" in text) == is_told
