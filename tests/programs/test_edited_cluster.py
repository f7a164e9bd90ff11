"""What the commands say about IP families, leftover objects and sharers; the programs run."""

import asyncio

import pytest
from tests.programs import asking
from tests.programs.asking import survey, text_of
from tests.programs.cluster import bare, run_programs
from tests.programs.objects import (
    NO_GOSSIP,
    OWN,
    dual_stack,
)
from tests.programs.places import observe
from tests.support.cluster import advertisement, pool, service
from tests.support.file_edits import ROUTERS, Peer

from ferrolb.diagnostics.collect import Intent
from ferrolb.diagnostics.collect.checking import read_everything
from ferrolb.diagnostics.explain import Examination, cluster_status, explain_service
from ferrolb.diagnostics.explain.migration.losses import losses
from ferrolb.diagnostics.plan import Target
from ferrolb.model import ServiceKey

NODES = ("n1", "n2")
IP = "10.0.0.1"
FOUR = pool("lan", f"{IP}/32")
BOTH = pool("lan", f"{IP}/32", "fd00::1/128")
WEB = service("web", ipFamilyPolicy="PreferDualStack")
ROUTED = advertisement() | {"kind": "BGPAdvertisement"}
PEER = Peer("four", 4).written()
OPT_IN = "ferrolb.io/share-with-other-pods"

pytestmark = pytest.mark.usefixtures("memory_hosts")


def endpoints(name="web", on="n1"):
    labels = {"kubernetes.io/service-name": name}
    metadata = {"namespace": "default", "name": name, "labels": labels}
    content = {"addressType": "IPv4", "ports": [{"port": 8080}], "endpoints": [{"nodeName": on}]}
    return {"kind": "EndpointSlice", "metadata": metadata, **content}


class Settled:
    """Two nodes with these objects, once the programs have reported on them."""

    def __init__(self, *objects, has_gossip=False, deleting=(), applying=()):
        run_programs(self._run(objects, has_gossip, Intent(deleted=deleting, applied=applying)))

    async def _run(self, objects, has_gossip, intent):
        async with bare(NODES, {} if has_gossip else NO_GOSSIP) as cluster:
            for address in ROUTERS.values():
                cluster.add_router(address, asn=64512)
            cluster.change(*map(dual_stack, NODES))
            cluster.start("c1")
            cluster.deploy(*NODES)
            for obj in objects:
                await asyncio.sleep(0.1)
                cluster.apply(obj)
            await asyncio.sleep(14)
            self.places = observe(cluster)
            self.events = str(cluster.server.event_messages)
            self.decisions = await read_everything(survey(cluster))
            self.plan = text_of(await asking.plan(cluster, intent, output="text"))

    def explain(self, name="web"):
        return text_of(explain_service(Examination(self.decisions), ServiceKey("default", name)))

    def status(self):
        return text_of(cluster_status(self.decisions))


def test_explain_says_why_a_pool_for_ipv6_gives_no_second_address():
    said = Settled(FOUR, pool("six", "fd00::/120"), advertisement(), endpoints(), WEB).explain()
    cause = "no IPv6 address: both addresses must come from one pool"
    assert f'{cause}; move the range from "six" to "lan"' in said
    assert "no IPv6 endpoint" not in said


def test_explain_shows_each_session_and_the_family_without_endpoints():
    said = Settled(BOTH, ROUTED, PEER, Peer("six", 6).written(), endpoints(), WEB).explain()
    assert "no IPv6 endpoint, so fd00::1 does not answer" in said
    assert all(f"session with {router}" in said for router in ROUTERS.values())


def test_an_overwritten_annotation_does_not_hide_the_lack_of_endpoints():
    event = {
        "kind": "Event",
        "metadata": {"namespace": "default", "name": "overwritten"},
        "involvedObject": {"kind": "Service", "namespace": "default", "name": "web"},
        "source": {"component": "metallb-controller"},
        "type": "Warning",
        "reason": "StatusOverwritten",
        "message": "a tool writes the annotation metallb.io/ip-allocated-from-pool",
    }
    first, _, rest = Settled(FOUR, advertisement(), WEB, event).explain().partition("\n")
    assert "endpoint" in first
    assert event["message"] in rest


@pytest.mark.parametrize(
    ("lan", "phrases"), [(FOUR, ["would move"]), (BOTH, ["in part", "(only IPv4)", "fd00::1: no"])]
)
def test_plan_says_what_bgp_still_announces_without_layer_2(lan, phrases):
    deleting = [Target("L2Advertisement", OWN, "everything")]
    said = Settled(lan, advertisement(), ROUTED, PEER, endpoints(), WEB, deleting=deleting).plan
    assert all(phrase in said for phrase in phrases), said


@pytest.mark.parametrize("selecting", [advertisement(), ROUTED])
def test_plan_warns_that_without_its_last_name_an_advertisement_selects_every_pool(selecting):
    named = selecting | {"spec": {"ipAddressPools": ["lan"]}}
    emptied = selecting | {"spec": {"ipAddressPools": []}}
    assert "advertises every pool" in Settled(FOUR, PEER, named, applying=[emptied]).plan
    assert "every pool" not in Settled(FOUR, PEER, emptied, applying=[emptied]).plan


@pytest.mark.parametrize("valid", [advertisement(), ROUTED])
def test_explain_names_the_invalid_advertisement_that_takes_on_no_new_pool(valid):
    typo = {"matchExpressions": [{"key": "rack", "operator": "typo"}]}
    invalid = valid | {"spec": {"ipAddressPools": ["other"], "nodeSelectors": [typo]}}
    site = Settled(PEER, valid, invalid, FOUR, endpoints(), WEB)
    assert site.places["default/web"] == {"addresses": [IP], "layer2": None, "bgp": {}}
    assert "invalid" in site.explain().splitlines()[0]


def test_status_joins_the_lines_of_an_error():
    said = Settled(FOUR, ROUTED | {"spec": {"communities": ["1.2"]}}).status()
    assert '1.2; invalid community "1.2"' in said


@pytest.mark.parametrize(
    ("kind", "old", "new"),
    [
        ("BGPAdvertisement", {"localPref": 1}, {"localPref": 2}),
        ("Community", *[{"communities": [{"name": "a", "value": "1:1"}]}] * 2),
    ],
)
def test_status_names_the_object_that_a_renamed_one_conflicts_with(kind, old, new):
    objects = (advertisement("old", **old), advertisement("new", **new))
    said = Settled(FOUR, *(obj | {"kind": kind} for obj in objects)).status()
    assert 'delete "old" if no longer needed' in said


def sharers(annotations, web_policy="Cluster"):
    yield from (FOUR, advertisement(), ROUTED, PEER, endpoints(), endpoints("mail", on="n2"))
    for name, port, policy in (("web", 80, web_policy), ("mail", 25, "Local")):
        yield service(
            name,
            annotations={"metallb.io/allow-shared-ip": "site", **annotations},
            ports=[{"port": port}],
            externalTrafficPolicy=policy,
            ipFamilyPolicy="SingleStack",
        )


@pytest.mark.parametrize("asked", [{}, {"metallb.io/loadBalancerIPs": IP}])
def test_explain_offers_the_opt_in_and_the_event_does_not(asked):
    site = Settled(*sharers(asked), has_gossip=True)
    assert site.explain("mail").count(f"{OPT_IN}=true") == 2
    assert OPT_IN not in site.events


def test_without_gossip_the_way_to_share_is_the_policy_cluster():
    said = Settled(*sharers({})).explain("mail")
    assert (OPT_IN in said, '"externalTrafficPolicy":"Cluster"' in said) == (False, True)


@pytest.mark.parametrize(("web_policy", "elected"), [("Cluster", "n2"), ("Local", "n1")])
def test_sharers_get_a_node_that_suits_all_or_else_the_oldest(web_policy, elected):
    site = Settled(*sharers({OPT_IN: "true"}, web_policy), has_gossip=True)
    place = {"addresses": [IP], "layer2": elected, "bgp": {elected: ["four"]}}
    assert site.places == {"default/web": place, "default/mail": place}
    assert ("Pod affinity" in site.events) == (web_policy == "Local")
    assert "jointly" not in site.events + site.explain()
    assert "default/mail, default/web share" in next(losses(site.decisions)).text


def test_sharers_are_warned_without_gossip():
    site = Settled(*sharers({OPT_IN: "true"}))
    assert "cannot elect a node jointly" in site.events
    assert "cannot elect a node jointly" in site.explain("mail")
