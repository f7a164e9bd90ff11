"""What the advice for requested and shared addresses says. `programs/test_remedies.py` runs it."""

import json

import pytest
from tests.fakes.memory_api import merge
from tests.support.cluster import advertisement, pool
from tests.support.routing import bgp_ad, peer_object
from tests.unit.diagnostics.explain.request_steps import SLICE
from tests.unit.diagnostics.explain.saved_objects import OURS, obj, served, waiting
from tests.unit.diagnostics.ui.saved_page import Saved

from ferrolb.decisions.assign.events import mark_is_no_request

pytestmark = pytest.mark.rule("ASK-3")


IP, FREE = "10.0.0.8", "10.0.0.9"
KEY, IPS, MARK = (
    f"metallb.io/{name}"
    for name in ("allow-shared-ip", "loadBalancerIPs", "ip-allocated-from-pool")
)
FULL = pool("lan", f"{IP}/32")
PUBLIC = pool("public", "10.0.0.64/30", autoAssign=False)
SSH, UDP = [{"port": 22}], [{"port": 80, "protocol": "UDP"}]
WEB_PODS = {"app": "web"}

POOL = "metallb.io/address-pool"


def held(name, ip, annotations=(), namespace="default", **spec):
    service, *others = served(name, ip)
    metadata = {"annotations": {MARK: "lan", **dict(annotations)}}
    objects = [merge(service, {"metadata": metadata, "spec": spec}), *others]
    return json.loads(json.dumps(objects).replace('"default"', f'"{namespace}"'))


def do_of(run, *objects, name="new"):
    return json.loads(run([*OURS, *objects], "explain", f"default/{name}", "-ojson").text)["do"]


def pasted(do):
    return [line for line in do if not line.startswith("#")]


@pytest.mark.parametrize(
    "closed",
    [
        {"autoAssign": False},
        {"serviceAllocation": {"serviceSelectors": [{"matchLabels": {"a": "b"}}]}},
    ],
)
def test_only_a_single_pool_is_chosen_without_a_side_effect(run, closed):
    do = do_of(run, FULL, pool("public", "10.0.0.64/30", **closed), waiting("new"))
    assert not pasted(do)
    assert "add addresses" in do[0]
    assert "exposes it on the network of pool public" in do[1]
    assert pasted(do_of(run, pool("lan", f"{IP}/31", **closed), waiting("new")))


def test_the_page_offers_a_command_directly_below_its_side_effect(tmp_path):
    text = Saved(tmp_path, *OURS, FULL, PUBLIC, waiting("new")).text("service", "default/new")
    annotate = "kubectl annotate -n default service/new metallb.io/address-pool=public"
    assert f"exposes it on the network of pool public: {annotate} --overwrite Copy" in text


@pytest.mark.parametrize(("peers", "is_pasted"), [(["a"], True), (["a", "b"], False)])
def test_only_a_single_router_gets_a_pool_without_a_side_effect(run, peers, is_pasted):
    routers = [peer_object(name, address=f"10.0.0.{250 + n}") for n, name in enumerate(peers)]
    far = [
        pool("far", "10.7.0.0/30"),
        *held("new", "10.7.0.1"),
        advertisement(ipAddressPools=["lan"]),
    ]
    do = do_of(run, *far, *routers, bgp_ad(ipAddressPools=["lan"]))
    assert ("BGPAdvertisement" in do[-1], bool(pasted(do))) == (True, is_pasted)


def test_a_misplaced_pool_that_is_open_to_all_has_a_side_effect(run):
    stray = merge(pool("dmz", "10.0.0.64/30"), {"metadata": {"namespace": "default"}})
    do = json.loads(run([*OURS, stray], "explain", "pool/dmz", "-ojson").text)["do"]
    assert (pasted(do), "may expose any pending Service" in do[0]) == ([], True)


@pytest.mark.parametrize(
    ("holder", "objects", "later"),
    [
        ({}, [], f"team/web to {FREE}: its clients at {IP} will reach default/new instead"),
        ({}, [FULL], "team/web has not asked for this address: add another address"),
        ({IPS: IP}, [], "agree with the owner of team/web on one value of " + KEY),
    ],
)
def test_the_first_remedy_leaves_another_team_alone(run, holder, objects, later):
    gone = merge(waiting("web"), {"spec": {"type": "ClusterIP"}})
    theirs = held("web", IP, {KEY: "secret", **holder}, "team")
    do = do_of(run, gone, *theirs, *objects, waiting("new", loadBalancerIP=IP, ports=SSH))
    assert (do[0], later in str(do[1:])) == ("# request another address", True)
    commands = [line for line in do if line.startswith("# kubectl")]
    assert objects or "service/new" in commands[0]
    assert (pasted(do), "secret" in str(do)) == ([], False)


@pytest.mark.parametrize(
    ("namespace", "asked", "is_moved"),
    [("default", {}, True), ("team", {}, True), ("default", {POOL: "edge"}, False)],
)
def test_a_holder_that_has_not_asked_leaves_a_pool_that_was_set_aside(
    run, namespace, asked, is_moved
):
    gone = merge(waiting("web"), {"spec": {"type": "ClusterIP"}})
    new = merge(waiting("new"), {"metadata": {"annotations": {POOL: "edge"}}})
    pools = [pool("lan", f"{FREE}/32"), pool("edge", f"{IP}/32", autoAssign=False)]
    do = do_of(run, gone, *pools, *held("web", IP, asked, namespace), new)
    assert (f"its clients at {IP} will reach default/new" in str(do)) is is_moved
    commands = [line for line in do if line.startswith("# kubectl")]
    assert not pasted(do)
    assert ("service/web" in commands[0]) is (is_moved and namespace == "default")


def test_a_service_without_a_selector_is_led_to_its_slices(run):
    gone = merge(SLICE, {"endpoints": []})
    objects = [*OURS, gone, merge(held("web", IP)[0], {"spec": {"selector": None}})]
    do = json.loads(run(objects, "explain", "default/web", "-ojson").text)["do"]
    assert do[0] == "kubectl get -n default endpointslices -l kubernetes.io/service-name=web"
    assert "selector" not in str(do)


@pytest.mark.parametrize(("app", "is_deleted"), [("web", True), ("other", False)])
def test_a_forgotten_copy_is_named(run, app, is_deleted):
    new = waiting("new", loadBalancerIP=IP, selector={"app": app})
    do = do_of(run, *held("web", IP, {IPS: IP}), new)
    assert "default/web" in do[0]
    assert "forgotten copy" in do[0]
    assert ("# kubectl delete -n default service/web" in do) is is_deleted


@pytest.mark.parametrize("request_of", [{"loadBalancerIP": IP}, {}])
def test_the_same_pods_lack_only_a_key(run, request_of):
    new = waiting("new", selector=WEB_PODS, ports=UDP, **request_of)
    output = run([*OURS, FULL, new], "explain", "default/new")
    assert "common key" in output.first
    assert output.text.count(f"{KEY}=web") == 2


@pytest.mark.parametrize(
    ("spec", "is_named"),
    [
        ({"ports": UDP}, True),
        ({}, False),
        ({"ports": UDP, "externalTrafficPolicy": "Local"}, False),
    ],
)
def test_the_same_pods_at_two_addresses_are_a_remark(run, spec, is_named):
    objects = [*OURS, *held("web", IP), *held("udp", FREE, selector=WEB_PODS, **spec)]
    output = run(objects, "explain", "default/web")
    assert (output.status, "default/udp has the same Pods" in output.text) == (0, is_named)


@pytest.mark.parametrize(("ports", "is_named"), [(UDP, True), ([{"port": 80}], False)])
def test_status_remarks_on_a_pair_that_is_apart_by_chance(run, ports, is_named):
    pair = [*held("web", IP, {KEY: "k", IPS: IP}), *held("udp", FREE, {KEY: "k"}, ports=ports)]
    output = run([*OURS, pool("lan", f"{IP}/29"), *pair], "status", "--fail-on=warning")
    assert (output.status, output.first[:14]) == (0, "No fault found")
    assert ("to share, request one address for both" in output.text) is is_named


def test_an_overwritten_status_is_not_called_another_request(run):
    asked = {KEY: "k", IPS: IP}
    pair = [*held("web", IP, asked), *held("udp", "10.0.0.1", asked, ports=UDP)]
    assert f"both request {IP}" in run([*OURS, *pair], "explain", "default/web").text


@pytest.mark.parametrize(
    ("annotations", "is_named"), [({}, True), ({"metallb.io/address-pool": "lan"}, False)]
)
def test_a_pool_in_the_mark_is_named_until_a_pool_is_requested(run, annotations, is_named):
    event = obj(
        "Event",
        "marked",
        "default",
        type="Warning",
        reason="AnnotationIgnored",
        source={"component": "metallb-controller"},
        message=mark_is_no_request(MARK, "public").message,
        involvedObject={"kind": "Service", "namespace": "default", "name": "web"},
    )
    do = do_of(run, PUBLIC, event, *held("web", IP, annotations), name="web")
    assert (pasted(do), "address-pool=public" in str(do)) == ([], is_named)


@pytest.mark.parametrize(("policy", "effect"), [("Cluster", "hides"), ("Local", "keeps")])
def test_the_traffic_policy_is_shown(run, policy, effect):
    text = run([*OURS, *held("web", IP, externalTrafficPolicy=policy)], "explain", "web").text
    assert f"externalTrafficPolicy {policy} {effect} the client's address" in text


def test_connect_says_what_it_has_not_tried_and_who_else_answers(connect):
    assert "UDP" not in connect(OURS)[0].footer
    web = held("web", IP, {KEY: "k"}, ports=[{"port": 80}, *UDP])
    footer = connect([*OURS, *web, *held("git", IP, {KEY: "k"}, ports=SSH)])[0].footer
    assert "--connect cannot try UDP" in footer
    assert "the Services that share it" in footer
