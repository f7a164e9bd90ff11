"""`ferrolb migrate check` stops if routers would choose other nodes."""

import pytest
from tests.support.routing import bgp_ad
from tests.unit.cli.migrating import Saved
from tests.unit.diagnostics.explain.annotated_objects import annotated

pytestmark = pytest.mark.rule("MIG-1")

CODE = "routeAttributeChanges"


def with_peer(folder, mode="native", asn=64512):
    saved = Saved(folder).bgp(mode)
    saved.objects["BGPPeer/router"]["spec"]["peerASN"] = asn
    return saved


def check_back(saved):
    saved.roll_out(1, "metallb/{}:v0.16.1")
    saved.roll_out(2, "ferrolb-{}:1")
    return saved.check("--back")


@pytest.mark.parametrize(("check", "value"), [(Saved.check, 1), (check_back, 100)])
def test_ibgp_without_local_pref_stops_until_it_is_set(tmp_path, check, value):
    saved = with_peer(tmp_path).add(bgp_ad("standby"))
    answer = check(saved)
    assert (answer["status"], answer["code"]) == (1, CODE)
    assert f'"localPref":{value}}}' in answer["do"][0]
    assert check(saved.add(bgp_ad("standby", localPref=value)))["code"] == "works"


@pytest.mark.parametrize(
    ("mode", "asn", "peers"),
    [("frr", 64512, []), ("frr-k8s", 64512, []), ("native", 64513, []), ("native", 64512, ["x"])],
)
def test_local_pref_may_be_unset_where_it_does_not_change(tmp_path, mode, asn, peers):
    assert CODE not in str(with_peer(tmp_path, mode, asn).add(bgp_ad(peers=peers)).check())


def test_the_webhook_is_paused_while_two_advertisements_differ(tmp_path):
    saved = with_peer(tmp_path).add(bgp_ad("a"), bgp_ad("b"))
    kind = ("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration")
    webhooks = [{"name": "bgpadvertisementvalidationwebhook.metallb.io"}]
    saved.make(*kind, "metallb-webhook-configuration", webhooks=webhooks)
    _why, pause, _a, _b, resume = saved.check()["do"]
    assert pause.replace('"true"', "null") == resume != pause


def test_a_legacy_pool_needs_local_pref_too(tmp_path):
    spec = {"protocol": "bgp", "addresses": ["198.51.100.0/24"]}
    saved = with_peer(tmp_path).make("metallb.io/v1beta1", "AddressPool", "old", spec=spec)
    assert saved.check()["code"] == CODE


@pytest.mark.parametrize("check", [Saved.check, check_back])
def test_a_med_that_only_ferrolb_sends_stops_both_ways(tmp_path, check):
    answer = check(with_peer(tmp_path, asn=64513).add(annotated(bgp_ad(), med="10")))
    assert (answer["status"], answer["code"]) == (1, CODE)
