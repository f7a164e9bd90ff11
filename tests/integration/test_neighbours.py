"""Our programs with the flags, rights and CRDs of each release of MetalLB and OpenShift."""

import json
import shlex
import shutil
from dataclasses import replace

import pytest
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.frr_k8s_cluster import endpoints, left_by_metallb
from tests.support.neighbour_node import POD_IPS, ROUTER_IP, NeighbourNode
from tests.support.neighbours import BY_NAME, METALLB, NEIGHBOURS, OPENSHIFT
from tests.support.netns import new_world
from tests.support.prometheus import lasting_alerts
from tests.support.routing import bgp_ad, peer_object

from ferrolb.model.rbac import dead_endpoints_manifest

pytestmark = pytest.mark.skipif(
    not (shutil.which("bird") and shutil.which("promtool")), reason="needs bird2 and prometheus"
)

V4, V6 = "198.18.0.16", "fd00:18::10"
LAN = "10.0.0.128"
STATUS_KINDS = {
    "configurationstates": "ConfigurationState",
    "servicebgpstatuses": "ServiceBGPStatus",
    "servicel2statuses": "ServiceL2Status",
}


@pytest.fixture
def node(row, tmp_path):
    with new_world() as world:
        made = NeighbourNode(row, world, tmp_path)
        made.install()
        yield made
        print(*made.logs(), sep="\n")  # noqa: T201 - shown if the test fails


def ipv6_endpoints(name):
    found = endpoints(name) | {"addressType": "IPv6"}
    found["metadata"]["name"] += "-ipv6"
    found["endpoints"][0]["addresses"] = ["fd00:244::5"]
    return found


def serve(node, **of_peer):
    """Start the programs with a Service on layer 2, and a dual-stack one behind an IPv4 peer."""
    if node.row.needs_additions:
        node.add_additions()
    if "bgppeers.dualStackAddressFamily" not in node.row.missing:
        of_peer.setdefault("dualStackAddressFamily", True)
    node.create(
        pool("lan", f"{LAN}/28"),
        pool("far", f"{V4}/28", f"{V6}/124"),
        advertisement(ipAddressPools=["lan"]),
        bgp_ad(ipAddressPools=["far"]),
        peer_object(address=ROUTER_IP, **of_peer),
        service("near", loadBalancerIP=LAN),
        service("far", ipFamilyPolicy="RequireDualStack"),
        endpoints("near"),
        endpoints("far"),
        ipv6_endpoints("far"),
    )
    node.start()
    wait_until("the IPv4 route is sent", lambda: V4 in node.routes())
    node.world.run("arping", "-f", "-w60", "-Ieth0", LAN, at="router")


def scrape(node, program):
    """Return the metrics, which must be open to no more clients than under MetalLB."""
    place = f"{POD_IPS[program]}:{node.row.port}/metrics"
    if node.row.probe_port:
        assert node.get(f"https://{place}")[0] == 401
        status, text = node.get(f"https://{place}", "--oauth2-bearer", node.token("prometheus"))
    elif program == "speaker" and "--host=localhost" in node.row.speaker_flags:
        assert node.get(f"http://{place}")[0] == 0
        status, text = node.get(f"http://localhost:{node.row.port}/metrics")
    else:
        status, text = node.get(f"http://{place}")
    assert status == 200
    return text


def silent_services(node):
    lines = (line for program in POD_IPS for line in scrape(node, program).splitlines())
    gauge = (line for line in lines if line.startswith("ferrolb_services_silent"))
    return [line for line in gauge if not line.endswith(" 0.0")]


def alerts(node, folder):
    """Return those that would fire if the present metrics lasted."""
    return lasting_alerts(folder, {program: scrape(node, program) for program in POD_IPS})


def errors(node):
    return [line for line in node.logs() if json.loads(line)["level"] == "error"]


def with_distinct_installation():
    """Of releases that differ only in fields of their CRDs, return the first: it lacks the most."""
    distinct = {}
    for row in NEIGHBOURS:
        kinds = frozenset(name for name in row.missing if "." not in name)
        distinct.setdefault(replace(row, name="", version="", missing=kinds), row)
    return [*distinct.values()]


@pytest.mark.rule("C-9", "C-26", "C-29")
@pytest.mark.parametrize("row", with_distinct_installation(), ids=str)
def test_sound_installation_serves_without_alert_or_error(node, row, tmp_path):
    serve(node)
    wait_until("the IPv6 route is sent", lambda: V6 in node.routes())
    status = json.loads(node.ferrolb("status", "-ojson"))
    assert status["severity"] in {"ok", "unknown"}, status
    advice = "".join(line for line in status["unknown"] if "ferrolb migrate additions" in line)
    for plural, kind in STATUS_KINDS.items():
        assert (kind in advice) == (plural in row.missing and not row.needs_additions)
    # This gauge counts a route that is still on its way, and is updated a second after a change.
    wait_until("no Service counts as silent", lambda: not silent_services(node))
    assert alerts(node, tmp_path) == set()
    assert errors(node) == []


@pytest.mark.parametrize("row", [BY_NAME["openshift-4.12"]], ids=str)
def test_controller_that_may_not_update_secrets_assigns_after_a_restart(node):
    serve(node)
    node.restart("controller")
    node.create(service("later", loadBalancerIP="198.18.0.20"), endpoints("later"))
    wait_until("the new route is sent", lambda: "198.18.0.20" in node.routes())


@pytest.mark.long
@pytest.mark.parametrize("row", [BY_NAME["openshift-4.14-4.15"]], ids=str)
def test_additions_take_effect_without_a_restart(node):
    serve(node)
    node.add_additions()

    def sees_all():
        status = json.loads(node.ferrolb("status", "-ojson"))
        return (status["code"], status["unknown"]) == ("works", [])

    wait_until("status sees everything", sees_all, deadline_s=150)  # the programs poll each minute
    assert errors(node) == []


def without(row, resource):
    rights = {grant for grant in row.rights if not grant.resource.startswith(resource)}
    return replace(row, name=f"without-{resource}", rights=rights)


@pytest.mark.parametrize(
    "row",
    [
        without(BY_NAME["metallb-0.15.2"], "ipaddresspools/status"),
        without(BY_NAME["metallb-0.14"], "servicel2statuses"),
    ],
    ids=str,
)
def test_role_that_lacks_a_right_of_its_release_raises_the_alert(node, row, tmp_path):
    serve(node)
    wait_until("the alert fires", lambda: alerts(node, tmp_path) == {"FerroLBWritesFail"})
    assert row.name.removeprefix("without-") in errors(node)[0]


@pytest.mark.parametrize(
    ("row", "of_peer", "remedy"),
    [
        (BY_NAME["metallb-0.14"], {"disableMP": True}, "disableMP"),
        (replace(BY_NAME["metallb-0.14"], bgp_type="native"), {}, "add a BGPPeer"),
    ],
    ids=["disableMP", "native"],
)
def test_single_family_session_gets_a_remedy_that_the_older_crd_has(node, of_peer, remedy):
    serve(node, **of_peer)
    text = node.ferrolb("explain", "service", "default/far", "-owide")
    assert remedy in text
    assert "dualStackAddressFamily" not in text
    assert V6 not in node.routes()


@pytest.mark.parametrize("row", [replace(BY_NAME["openshift-4.20"], bgp_type="frr")], ids=str)
def test_mode_frr_ignores_a_leftover_frr_configuration_and_sends_one_family(node, tmp_path):
    _, left = left_by_metallb("n1")
    left["metadata"]["namespace"] = "openshift-frr-k8s"
    left["spec"]["bgp"]["routers"][0]["neighbors"][0]["address"] = ROUTER_IP
    node.create(left)
    serve(node, dualStackAddressFamily=False)
    assert V6 not in node.routes()

    # a file omits the default, which must not look like an older CRD
    file = tmp_path / "peer.json"
    file.write_text(json.dumps(peer_object("renamed", ROUTER_IP)))
    plan = node.ferrolb("plan", f"-f{file}", "--delete=bgppeer/router", "-ojson")
    assert json.loads(plan)["restartedSessions"] == [], plan


def with_distinct_access():
    """Return a row for each way in which the programs may know and read their Pods and states."""
    resources = {"pods", "configurationstates"}
    distinct = {}
    for row in (*OPENSHIFT, *METALLB):
        rights = frozenset(grant for grant in row.rights if grant.resource in resources)
        distinct.setdefault((row.knows_pod, rights), row)
    return [*distinct.values()]


@pytest.mark.parametrize("row", with_distinct_access(), ids=str)
def test_annotations_of_the_pods_stand_for_flags(node, row):
    label = "ferrolb.io/drop-dead-endpoints=true"
    node.kubectl("annotate", "-n=metallb-system", "pods", "--all", label)
    node.kubectl("annotate", "-n=metallb-system", "pod/speaker", "ferrolb.io/failover-time=5s")
    if "controller" not in row.knows_pod:
        node.add_additions()  # they give speakers no right to Pods
    serve(node)
    wait_until(
        "the time", lambda: "5 s, from the annotation" in node.ferrolb("explain", "node", "n1")
    )

    def findings():
        return {
            each["code"]: each for each in json.loads(node.ferrolb("status", "-ojson"))["findings"]
        }

    on_n1 = {"endpoints": [{"addresses": ["10.244.0.5"], "nodeName": "n1"}]}  # it has the speaker
    node.kubectl("patch", "endpointslice/near", "--type=merge", "-p", json.dumps(on_n1))
    node.kubectl("label", "service/near", label)
    [remedy] = wait_until("a missing RoleBinding", lambda: findings().get("mayNotMarkPods"))["do"]
    assert findings().keys() == {"mayNotMarkPods", "singleController"}
    node.kubectl("apply", "-f-", stdin=dead_endpoints_manifest())
    node.kubectl(
        "apply", "-f-", stdin=node.kubectl(*shlex.split(remedy)[1:], "--dry-run=client", "-ojson")
    )
    node.kubectl("label", "service/far", label)  # which has the rights reviewed at once
    wait_until("the remedy works", lambda: "mayNotMarkPods" not in findings())
