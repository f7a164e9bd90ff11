"""`explain peer` on mistakes in a BGPPeer, and in the Secret that only speakers read."""

import pytest
from tests.support.routing import bgp_ad, parse_routing, peer_object
from tests.unit.diagnostics.explain.saved_objects import DOWN, OURS, facts

from ferrolb.decisions.config import field_condition
from ferrolb.protocols.bgp import Notification, SessionEnded
from ferrolb.speaker.bgp.record import describe_failure

pytestmark = pytest.mark.rule("ASK-1")

UP = DOWN | {"isUp": True}
SIGNED = peer_object(passwordSecret={"name": "rakc"})


@pytest.fixture
def explain(run):
    def explain(peer, *sessions, conditions=()):
        states = [facts(node, sessions=sessions) for node in ("n1", "n2")]
        for state in states:
            state["status"]["conditions"] += conditions
        return run([*OURS, bgp_ad(), peer, *states], "explain", "peer", "router")

    return explain


@pytest.mark.parametrize("sessions", [[], [UP]])
def test_a_missing_secret_is_named_even_while_the_session_runs(explain, sessions):
    other = peer_object("another", holdTime="1s")
    said = field_condition(parse_routing(other, SIGNED, reads_secrets=True).errors)
    written = {"type": said.type, "status": "False", "reason": said.reason, "message": said.message}
    output = explain(SIGNED, *sessions, conditions=[written])
    assert output.status == 1
    assert 'there is no Secret "rakc"' in output.first


def test_a_line_feed_in_the_password_is_named(explain):
    session = DOWN | {"failure": "notReached", "passwordFlaw": "ends with a line feed"}
    assert explain(SIGNED, session).first.endswith("password ends with a line feed.")


@pytest.mark.parametrize("direction", ["sent", "received"])
def test_a_refused_identifier_leads_to_the_field(explain, direction):
    ended = SessionEnded(was_established=False, **{direction: Notification(2, 3)})
    cause = describe_failure(ended, asn=1)
    output = explain(peer_object(), DOWN | {"failure": cause.kind, "message": cause.text})
    assert "remove or change routerID" in output.text


@pytest.mark.parametrize(
    ("spec", "words"),
    [
        ({"holdTime": "0s", "keepaliveTime": "0s"}, "hold time of 0"),
        ({"keepaliveTime": "0s"}, "hold time of 0"),
        ({"holdTime": "900ms"}, "hold time of 0"),
        ({"peerAddress": "10.99.0.1", "routerID": "10.99.0.1"}, "is the router's address"),
    ],
)
def test_a_risky_setting_gets_a_remark(explain, spec, words):
    output = explain(peer_object(**spec), UP)
    assert (output.status, words in output.text) == (0, True), output.text


def test_a_refused_hold_time_leads_to_the_field(explain):
    ended = SessionEnded(was_established=False, received=Notification(2, 6))
    cause = describe_failure(ended, asn=1)
    output = explain(peer_object(), DOWN | {"failure": cause.kind, "message": cause.text})
    assert "raise holdTime" in output.text
    assert "neighbor" not in output.text


def test_an_unreached_router_may_need_the_listen_port(explain):
    assert "--bgp-listen-port" in explain(peer_object(), DOWN | {"failure": "notReached"}).text
