"""`ferrolb explain --from`: the faults that need no running program to be recognized."""

import json
import subprocess

import pytest
import yaml
from tests.support.cluster import advertisement, node, pool
from tests.support.explaining import explain
from tests.support.routing import bgp_ad, peer_object
from tests.support.saved import ask_saved
from tests.unit.diagnostics.explain.healthy_cluster import (
    HEALTHY,
    IP,
    NAMESPACE,
    THEN,
    announced,
    endpoints,
    event,
    facts,
    obj,
    pod,
    state,
    web,
)

from ferrolb.decisions.config import (
    ClaimantFacts,
    InterfaceFacts,
    KeptFacts,
    QuestionFacts,
    SessionFacts,
)
from ferrolb.diagnostics.report import advice
from ferrolb.model import EXCLUDE_LABEL

pytestmark = pytest.mark.rule("ASK-1")

IPS, SHARE = "metallb.io/loadBalancerIPs", "metallb.io/allow-shared-ip"
RANGES = "service.beta.kubernetes.io/load-balancer-source-ranges"
GOLD = [{"matchLabels": {"tier": "gold"}}]
HOSTILE = "x\x1b[2J\u202e\n'\"; touch made $(touch made) `touch made`"
METALLB = "quay.io/metallb/speaker:v0.15.2"


def session(*, subnet="10.99.0.0/24", **fields):
    return facts(
        interfaces=(InterfaceFacts(name="eth0", subnets=(subnet,)),),
        sessions=(
            SessionFacts(
                peer="router",
                address="10.99.0.1",
                my_asn=64512,
                since=THEN,
                is_up="failure" not in fields,
                **fields,
            ),
        ),
    )


NO_LAYER2 = advertisement(ipAddressPools=["other"])
BGP = (NO_LAYER2, bgp_ad(), peer_object(), announced(kind="ServiceBGPStatus"), session())
OF_METALLB = (pod("controller", image=METALLB), pod("speaker", image=METALLB), state("speaker-n1"))
DUAL = {"clusterIPs": ["10.96.0.9", "fd00::9"], "ipFamilyPolicy": "RequireDualStack"}
EXCLUDED = node("n1", **{EXCLUDE_LABEL: ""})
EXCLUDED_N2 = node("n2", **{EXCLUDE_LABEL: ""})
FULL = (pool("lan", f"{IP}/32"), web("holder"), web(ip=""))


@pytest.fixture
def ask(tmp_path):
    """Explain a healthy cluster in which some objects are added or replaced."""

    def run(words, *changes, without=()):
        items = [one for one in (*HEALTHY, *changes) if one["kind"] not in without]
        return ask_saved(
            tmp_path / "all.json", items, lambda: explain(*words.split(), f"--from={tmp_path}")
        )

    return run


@pytest.mark.parametrize(
    ("code", "cause", "changes"),
    [
        ("notLoadBalancer", "not LoadBalancer", [web(ip="", type="NodePort")]),
        ("noClusterIP", "no cluster IP", [web(ip="", clusterIP="None")]),
        ("notEnoughClusterIPs", "dual stack", [web(ip="", ipFamilyPolicy="RequireDualStack")]),
        ("noAddressOfFamily", "IP family", [web(ip="", **DUAL)]),
        ("familyMismatch", "only an IPv4", [web(ip="", loadBalancerIP="2001:db8::1")]),
        ("badRequest", "prefix length", [web(ip="", annotations={IPS: f"{IP}/24"})]),
        ("badRequest", "both", [web(ip="", annotations={IPS: IP}, loadBalancerIP=IP)]),
        (
            "notInPool",
            "avoidBuggyIPs",
            [
                pool("lan", "192.0.2.0/24", avoidBuggyIPs=True),
                web(ip="", loadBalancerIP="192.0.2.0"),
            ],
        ),
        (
            "notRequested",
            "pool dmz",
            [
                pool("dmz", "10.1.0.0/24"),
                web(ip="", loadBalancerIP=IP, annotations={"metallb.io/address-pool": "dmz"}),
            ],
        ),
        (
            "addressInUse",
            "externalIPs",
            [web("old", "", externalIPs=[IP]), web(ip="", loadBalancerIP=IP)],
        ),
        ("addressInUse", "belongs to", [web("holder"), web(ip="", loadBalancerIP=IP)]),
        ("noFreeAddress", "is full", FULL),
        ("otherClass", 'only "ours"', [web(ip=""), pod("controller", "-lb-class", "ours")]),
        (
            "controllerNotRunning",
            "ImagePullBackOff",
            [web(ip=""), pod("controller", waiting="ImagePullBackOff")],
        ),
        ("notAssignedYet", "if this lasts", [web(ip="")]),
        ("StatusOverwritten", "k3s", [web(ip=""), event("StatusOverwritten", "by k3s")]),
        (
            "annotationIgnored",
            "write metallb.io/address-pool",
            [web(annotations={"metallb.io/adress-pool": "lan"})],
        ),
        ("poolInvalid", "ends before it starts", [pool("lan", "192.0.2.20-192.0.2.1")]),
        (
            "poolInvalid",
            'pool "lan" is invalid',
            [
                web(ip="", annotations={"metallb.io/address-pool": "lan"}),
                pool("spare", f"{IP}/32"),
                state(
                    "controller",
                    type="ferrolb.io/fieldsValid",
                    message=f"IPAddressPool {NAMESPACE}/lan spec.addresses[0]: overlaps",
                ),
            ],
        ),
        ("ipNotAllowed", "in no pool", [web(ip="10.0.0.1")]),
        ("noEndpoint", "app=web", [endpoints()]),
        ("speakerNotRunning", "CrashLoopBackOff", [pod("speaker", waiting="CrashLoopBackOff")]),
        (
            "sharedIPWithServiceSelector",
            "shared",
            [
                advertisement(
                    serviceSelectors=[
                        {"matchExpressions": [{"key": "a", "operator": "DoesNotExist"}]}
                    ]
                ),
                web(annotations={SHARE: "key"}),
            ],
        ),
        (
            "wrongNamespace",
            "L2Advertisement",
            [NO_LAYER2, obj("L2Advertisement", "lan", namespace="default")],
        ),
        ("wrongInterface", "eth0", [advertisement(interfaces=["eth1"])]),
        (
            "addressClaimed",
            "clients may reach either",
            [facts(claimants=(ClaimantFacts(address=IP, mac="00:00:5e:00:53:07", since=THEN),))],
        ),
        ("notAnnouncedYet", "does not report", [announced("")]),
        (
            "missingRight",
            "endpointslices",
            [
                announced(""),
                state(
                    "speaker-n1", reason="MissingRights", message="ClusterRole lacks endpointslices"
                ),
            ],
        ),
        ("rejected", "shutdown", [*BGP, session(failure="rejected", message="shutdown")]),
        (
            "notReached",
            "password",
            [*BGP, peer_object(passwordSecret={"name": "bgp"}), session(failure="notReached")],
        ),
        ("bfdDown", "no packets", [*BGP, session(bfd="down", bfd_fault="no packets")]),
        ("noGracefulRestart", "drops the routes", [*BGP, session(lacks_restart=True)]),
        ("notOnLayer2", "subnet 192.0.2.0/24", [*BGP, session(subnet="192.0.2.0/24")]),
        ("classDiffers", 'speakers the class "x"', [pod("controller", "-v"), facts(lb_class="x")]),
        ("externalIPNotAnnounced", "192.0.2.11 is only in", [web(externalIPs=["192.0.2.11"])]),
        ("familyNotCarried", "does not carry IPv4", [*BGP, session(missing_families=(4,))]),
        ("badSourceRanges", "10.0.0.1", [web(loadBalancerSourceRanges=["10.0.0.1"])]),
        ("badSourceRanges", "source-ranges", [web(annotations={RANGES: "10.0.0.0/8, lan"})]),
        ("addressClaimed", '"lo"', [facts(kept=(KeptFacts(address=IP, interface="lo"),))]),
        (
            "pinnedElsewhere",
            '"defualt" does not exist',
            [
                obj("Namespace", "other", api="v1", namespace=""),
                pool("a", "10.1.0.0/24", serviceAllocation={"namespaces": ["other"]}),
                pool("lan", f"{IP}/31", serviceAllocation={"namespaces": ["defualt"]}),
                web(ip=""),
            ],
        ),
        (
            "notAutoAssign",
            "autoAssign",
            [
                pool("a", "10.1.0.0/24", serviceAllocation={"namespaces": ["other"]}),
                pool("lan", f"{IP}/31", autoAssign=False),
                web(ip=""),
            ],
        ),
        (
            "wrongInterface",
            "eth0",
            [
                advertisement(interfaces=["eth1"]),
                facts(
                    interfaces=(
                        InterfaceFacts(name="eth0", subnets=("192.0.2.0/24",)),
                        InterfaceFacts(name="eth1", subnets=("10.1.0.0/24",)),
                    ),
                    questions=(QuestionFacts(address=IP, asked=1, answered=1),),
                ),
            ],
        ),
        ("noPeer", '"rooter"', [*BGP, bgp_ad(peers=["rooter"])]),
        ("notSelected", "nodeSelectors", [*BGP, bgp_ad(nodeSelectors=GOLD)]),
        ("noMatchingAdvertisement", "tier", [*BGP, bgp_ad(serviceSelectors=GOLD)]),
        ("invalidConfiguration", "fast", [*BGP, peer_object(bfdProfile="fast")]),
        ("invalidConfiguration", "nameless", [*BGP, bgp_ad(communities=["nameless"])]),
        ("familyNotCarried", "IPv4", [*BGP, peer_object(address="2001:db8::1")]),
        ("excludedByLabel", "exclude label", [*BGP, EXCLUDED]),
        ("noFreeAddress", "is full", [*OF_METALLB, *FULL]),
        ("poolInvalid", '"bad"', [*OF_METALLB, web(ip=""), pool("bad", "10.0.0.1")]),
        (
            "severalAnnouncers",
            "7946",
            [
                *OF_METALLB,
                node("n2"),
                pod("speaker", image=METALLB, on="n2"),
                announced("n2", name="second"),
            ],
        ),
    ],
)
def test_first_line_names_the_cause(ask, code, cause, changes):
    text, data = ask("default/web", *changes), ask("default/web -ojson", *changes)
    assert cause in text.first
    assert text.do
    status = int(not text.first.startswith("default/web is announced:"))
    assert (text.status, data.status, json.loads(data.text)["code"]) == (status, status, code)
    assert status or code in {"annotationIgnored", "bfdDown", "noGracefulRestart", "poolInvalid"}


@pytest.mark.parametrize(
    "changes",
    [
        (),
        BGP,
        OF_METALLB,
        (*BGP, *OF_METALLB),
        (
            *OF_METALLB,
            announced(""),
            event("nodeAssigned", 'announcing from node "n1" with protocol "layer2"'),
        ),
        (*BGP, advertisement(nodeSelectors=GOLD)),
        (EXCLUDED, pod("speaker", "--ignore-exclude-lb")),
        (
            web(loadBalancerClass="ours"),
            pod("controller", "--lb-class=ours"),
            facts(lb_class="ours"),
        ),
        (web(externalIPs=[IP, "198.51.100.1"]),),
        (*BGP, advertisement(), session(subnet="192.0.2.0/24", bfd="down")),
        (facts(interfaces=(), questions=(QuestionFacts(address=IP, asked=1, answered=1),)),),
        (facts(pod="an-earlier-pod", lacks_strict_arp=True),),
        (pool("bad", "10.0.0.1"), event("addressClaimed", "another host, long ago")),
    ],
)
def test_no_false_alarm(ask, changes):
    output = ask("default/web", *changes)
    assert output.status == 0, output.text


@pytest.mark.parametrize(
    ("words", "status", "first", "changes"),
    [
        ("SVC Web -n default", 0, "default/web is announced", ()),
        (IP, 0, "default/web is announced", ()),
        ("192.0.2.11", 1, "does not announce", [web(externalIPs=["192.0.2.11"])]),
        ("router", 1, "without BFD", [*BGP, session(bfd="down", bfd_fault="no packets")]),
        ("n1", 1, "graceful restart", [*BGP, session(lacks_restart=True)]),
        ("lan", 1, "nodes' subnet", [*BGP, session(subnet="192.0.2.0/24")]),
        (IP, 1, "belongs to default/web", [web("late", "", loadBalancerIP=IP)]),
        ("ip 192.0.2.11", 0, "it is free", ()),
        ("10.96.0.9", 0, "clusterIP", ()),
        ("2001:DB8::1", 2, "in no pool", ()),
        ("192.0.2.300", 2, "not an address", ()),
        ("lan", 0, "1 of 2", ()),
        ("lan", 1, "full", FULL),
        ("lan", 1, "exclude label", [EXCLUDED]),
        ("lan", 1, "no BGPPeer", [NO_LAYER2, bgp_ad()]),
        ("lan", 2, "a service and a pool", [web("lan")]),
        ("n1", 0, "1 Service on layer 2", ()),
        ("n1", 1, "exclude label", [EXCLUDED]),
        ("n1", 1, "strictARP", [facts(lacks_strict_arp=True)]),
        ("n1", 1, "no BGPPeer", [advertisement(nodeSelectors=GOLD), bgp_ad()]),
        ("n2", 1, "no Pod", [node("n2")]),
        ("router", 0, "up on 1 node", BGP),
        ("router", 1, "expects another AS", [*BGP, session(failure="wrongOwnAS")]),
        ("router", 1, "match no node", [peer_object(nodeSelectors=GOLD)]),
        ("router", 2, "not known", [*BGP, *OF_METALLB]),
        ("web", 2, "not known", [*OF_METALLB, announced("")]),
        ("web", 2, "another load balancer", [web(loadBalancerClass="theirs")]),
        ("web --lb-namespace=metalb", 2, "try --lb-namespace=metallb-system", ()),
        ("a/../b", 2, "not a name", ()),
        *(
            (f"{kind} nothing", 2, "There is no", ())
            for kind in ("", "service", "pool", "node", "peer")
        ),
    ],
)
def test_other_subjects(ask, words, status, first, changes):
    output = ask(words, *changes)
    assert first in output.first
    assert output.status == status


@pytest.mark.parametrize(
    ("cost", "changes"),
    [
        ("replace the address", [web(annotations={"metallb.io/address-pool": "lam"})]),
        ("client addresses", [web(externalTrafficPolicy="Local"), node("n2"), endpoints("n2")]),
        ("one family", [web(ip="", **DUAL)]),
        ("exposes", [web(ip="", type="NodePort")]),
        ("gives up the address", [web(ip="", loadBalancerIP="10.0.0.1")]),
        (
            "gives up the pool",
            [
                *FULL,
                pool("b", "10.1.0.0/24"),
                web(ip="", annotations={"metallb.io/address-pool": "lan"}),
            ],
        ),
        (
            "opens the reserved pool",
            [web(ip=""), pool("lan", f"{IP}/31", serviceAllocation={"namespaces": ["edge"]})],
        ),
        ("share its address", [web("holder", ports=[{"port": 81}]), web(ip="", loadBalancerIP=IP)]),
        (
            "every Service of its pools",
            [
                advertisement(
                    serviceSelectors=[
                        {"matchExpressions": [{"key": "a", "operator": "DoesNotExist"}]}
                    ]
                ),
                web(annotations={SHARE: "key"}),
            ],
        ),
        ("routers that the advertisement leaves out", [*BGP, bgp_ad(peers=["elsewhere"])]),
    ],
)
def test_command_that_costs_something_is_commented_out(ask, cost, changes):
    do = ask("default/web", *changes, pod("speaker", on="n2"), EXCLUDED_N2).do
    assert cost in do
    assert "# kubectl" in do
    assert {line.split()[0] for line in do.splitlines()} == {"#"}


def test_missing_bfd_is_named_beside_another_nodes_fault(ask):
    dead = (node("n2"), pod("speaker", on="n2", waiting="CrashLoopBackOff"))
    output = ask("router", *BGP, *dead, session(bfd="down", bfd_fault="no packets"))
    assert "CrashLoopBackOff" in output.first
    assert "without BFD" in output.text


def test_nothing_is_said_to_work_that_was_not_tried(ask):
    text = ask("default/web").text
    assert "works" not in text
    assert "Not checked: whether its ports answer" in text


def test_layer2_is_advised_for_a_pool_in_the_nodes_subnet_also_beside_a_bgp_peer(ask):
    assert "L2Advertisement" in ask("web", peer_object(), without=["L2Advertisement"]).do
    routed = ask("web", peer_object(), session(), without=["L2Advertisement"])
    assert "BGPAdvertisement" in routed.do


def test_crashing_speaker_beside_running_sidecars(ask):
    speaker = pod("speaker", image=METALLB)
    speaker["status"]["containerStatuses"] = [
        {"name": "frr", "state": {"running": {}}},
        {"name": "speaker", "state": {"waiting": {"reason": "CrashLoopBackOff"}}},
    ]
    assert "not running (CrashLoopBackOff)" in ask("web", *OF_METALLB, speaker).first


@pytest.mark.parametrize(
    ("status", "cause", "change"),
    [
        (0, "is announced", facts()),
        (1, "CrashLoopBackOff", pod("speaker", waiting="CrashLoopBackOff")),
        (1, "strictARP", facts(lacks_strict_arp=True)),
    ],
)
def test_reader_who_cannot_see_nodes(ask, status, cause, change):
    output = ask("default/web", change, without=["Node"])
    assert cause in output.first
    assert output.status == status


def with_condition(made, status, reason):
    condition = {"type": "ferrolb.io/addressAssigned", "status": status, "reason": reason}
    return made | {"status": {"conditions": [condition | {"message": reason}]}}


def test_tenant_sees_the_refusal_of_a_service_with_a_class(ask):
    waiting = with_condition(web(ip="", loadBalancerClass="ours"), "False", "noFreeAddress")
    assert "is full" in ask("web", waiting, without=["Pod", "ConfigurationState"]).first


def test_conditions_left_behind_after_a_return_to_metallb(ask):
    left = (facts(pod="an-earlier-pod"), with_condition(web(ip=""), "True", "assigned"))
    assert '"bad" is invalid' in ask("web", *OF_METALLB, *left, pool("bad", "10.0.0.1")).first


def test_first_line_does_not_assume_that_sessions_are_up(ask):
    assert "not known" in ask("web", *BGP, *OF_METALLB).first
    assert "not known" not in ask("web", *BGP).first


def test_bgp_event_is_no_evidence_of_layer2(ask):
    routed = event("nodeAssigned", 'announcing from node "n1" with protocol "bgp"')
    assert ask("web", *OF_METALLB, announced(""), routed).status == 2


def test_invalid_advertisement_of_another_pool_is_not_blamed(ask):
    broken = bgp_ad(ipAddressPools=["other"], communities=["nameless"])
    assert 'no advertisement selects pool "lan"' in ask("web", NO_LAYER2, broken).first


def test_objects_of_a_second_installation_are_not_misplaced(ask):
    second = pod("controller", "--lb-class=edge")
    second["metadata"]["namespace"] = "edge"
    theirs = obj("L2Advertisement", "theirs", namespace="edge")
    assert "selects another pool" in ask("web", NO_LAYER2, second, theirs).first


@pytest.mark.parametrize(
    "change",
    [
        pool("lan", "192.0.2.200-192.0.2.25"),
        pool("lan", "192.0.2.240 255.255.255.0"),
        web(ip="", type="ClusterIP", clusterIP="None"),
    ],
)
def test_no_command_where_it_would_fail_or_take_addresses_of_other_hosts(ask, change):
    assert [line.split()[0] for line in ask("web", change).do.splitlines()] == ["#"]


@pytest.mark.parametrize(
    ("remedy", "changes"),
    [
        ("edit -n metallb-system ipaddresspool/lan --context=other", FULL),
        ("# kubectl --context=other patch", [web(ip="", loadBalancerIP="10.0.0.1")]),
        ("start the speakers with", [*OF_METALLB, EXCLUDED]),
        ("tier= --overwrite", [advertisement(serviceSelectors=[{"matchLabels": {"tier": ""}}])]),
    ],
)
def test_remedy_fits_the_cluster(ask, remedy, changes):
    assert remedy in ask("web --context=other", *changes).do


def test_counters_and_engine_agree_on_a_full_pool(ask):
    counted = FULL[0] | {"status": {"assignedIPv4": 1, "availableIPv4": 0}}
    assert ask("web", counted, web(ip="")) == ask("web", *FULL)


def test_only_wide_output_exceeds_ten_lines(ask):
    pools = [pool(f"p{one}", f"10.{one}.0.0/24", autoAssign=False) for one in range(30)]
    assert "more: -o wide shows all" in ask("web", *FULL, *pools).text
    assert "p29" in ask("web -owide", *FULL, *pools).text


@pytest.mark.rule("ASK-2")
@pytest.mark.parametrize("output", ["text", "wide", "json", "yaml"])
def test_text_from_the_cluster_is_escaped(ask, output):
    text = ask(f"web -o{output}", *BGP, session(failure="rejected", message=HOSTILE)).text
    assert "touch" in text
    assert text.replace("\n", "").isprintable()


@pytest.mark.rule("ASK-2")
@pytest.mark.parametrize("key", [HOSTILE, HOSTILE.partition("\n")[2]])
def test_text_from_the_cluster_is_quoted_in_commands(ask, tmp_path, key):
    holder = web("holder", annotations={SHARE: key}, ports=[{"port": 81}])
    do = ask("web --context=other", holder, web(ip="", loadBalancerIP=IP)).do
    script = f'kubectl() {{ printf "%s\\0" "$@"; }}\n{do}\n{advice(key)}'
    words = subprocess.check_output(["bash", "-ec", script], cwd=tmp_path).decode().split("\0")
    assert {"--context=other", f"{SHARE}={key}"} <= set(words)
    assert not (tmp_path / "made").exists()


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_must_gather_of_an_installation_in_another_namespace(tmp_path, encoding):
    folder = tmp_path / "namespaces" / "edge"
    folder.mkdir(parents=True)
    (folder / "all.YAML").write_text(
        yaml.safe_dump_all(HEALTHY).replace(NAMESPACE, "edge"), encoding
    )
    (folder / "cut.yaml").write_text("a: [")
    output = explain("web", f"--from={tmp_path}", "-owide")
    assert output.status == 0
    assert "cut.yaml is not valid" in output.text


@pytest.mark.rule("ASK-2")
@pytest.mark.parametrize(
    "content",
    [b"", b"\xff\x00", b"[" * 100_000, b"a: &a [*a]", b"kind: Pod\nmetadata: {name: a}"],
    ids=len,
)
def test_useless_files_give_a_sentence(tmp_path, content):
    (tmp_path / "a.yaml").write_bytes(content)
    output = explain("default/web", f"--from={tmp_path}")
    assert (output.status, output.text.count("\n")) == (2, 1)


THREE_NODES = [
    one
    for name in ("n1", "n2", "n3")
    for one in (node(name, **{"kubernetes.io/hostname": name}), pod("speaker", on=name))
]


@pytest.mark.parametrize(
    ("for_all", "changes"),
    [
        ('["n1","n2","n3"]', [advertisement(nodeSelectors=GOLD)]),
        ('["n1","n2","n3"]', [*BGP, bgp_ad(nodeSelectors=GOLD)]),
        ('["n1","n2","n3"]', [*BGP, peer_object(nodeSelectors=GOLD)]),
        ("nodes --all", [node(one, **{EXCLUDE_LABEL: ""}) for one in ("n1", "n2", "n3")]),
    ],
)
def test_a_pasted_remedy_admits_every_node(ask, for_all, changes):
    lines = ask("web", *THREE_NODES, *changes).do.splitlines()
    [pasted] = [line for line in lines if line.split()[0] != "#"]
    assert for_all in pasted


def test_a_pool_is_not_added_to_the_advertisement_of_other_pools(ask):
    theirs = [
        pool("other", "10.1.0.0/24"),
        advertisement(ipAddressPools=["other"], nodeSelectors=GOLD),
    ]
    assert "kubectl create" in ask("web", *theirs).do
    assert "kubectl patch" in ask("web", advertisement(ipAddressPools=["lam"])).do


@pytest.mark.parametrize("moment", [web(), web(ip=""), web(ip="10.0.0.1")])
def test_a_rival_is_named_whoever_wrote_last_and_until_it_has_stopped(ask, moment):
    warning = event("StatusOverwritten", '"k3s" writes the status')
    output = ask("web -ojson", moment, warning)
    assert (output.status, json.loads(output.text)["code"]) == (1, "StatusOverwritten")
    assert (
        "k3s\\" not in ask("web -ojson", moment, warning, event("StatusSettled", "", "00:15")).text
    )


def test_the_writer_of_a_foreign_address_is_named(ask):
    theirs = web(ip="10.0.0.1")
    fields = {"f:status": {"f:loadBalancer": {"f:ingress": {}}}}
    theirs["metadata"]["managedFields"] = [{"manager": "kube-vip", "fieldsV1": fields}]
    assert '"kube-vip" wrote it' in ask("default/web", theirs).first
    assert '"kube-vip" wrote it' in ask("default/web", theirs, pool("bad", "10.9.9.9")).first


@pytest.mark.parametrize(
    "limited",
    [web(loadBalancerSourceRanges=["10.0.0.0/8"]), web(annotations={RANGES: " 10.0.0.0/8"})],
)
def test_source_ranges_are_a_remark(ask, limited):
    output = ask("web", limited)
    assert (output.status, "admits only clients in 10.0.0.0/8" in output.text) == (0, True)


def warning_about(kind, name, reason, message):
    about = {"kind": kind, "name": name, "namespace": NAMESPACE}
    return obj(
        "Event",
        reason,
        api="v1",
        type="Warning",
        reason=reason,
        message=message,
        involvedObject=about,
    )


@pytest.mark.parametrize(
    ("cause", "status", "events"),
    [
        (
            "OOMKilled, exit code 137",
            {
                "state": {"waiting": {"reason": "CrashLoopBackOff", "message": "back-off 5m"}},
                "lastState": {"terminated": {"reason": "OOMKilled", "exitCode": 137}},
            },
            [],
        ),
        (
            "port 7946 is in use",
            {
                "state": {
                    "terminated": {"exitCode": 1, "message": "starting\nport 7946 is in use\n"}
                }
            },
            [],
        ),
        (
            'secret "key" not found',
            {
                "state": {
                    "waiting": {
                        "reason": "CreateContainerConfigError",
                        "message": 'secret "key" not found',
                    }
                }
            },
            [],
        ),
        (
            "no such volume",
            {"state": {"waiting": {"reason": "ContainerCreating"}}},
            [warning_about("Pod", "speaker-n1", "FailedMount", "no such volume")],
        ),
    ],
)
def test_what_the_kubelet_recorded_is_the_cause(ask, cause, status, events):
    speaker = pod("speaker")
    speaker["status"]["containerStatuses"] = [{"name": "speaker", **status}]
    assert cause in ask("web", speaker, *events).first


@pytest.mark.parametrize("name", ["a", "z"])
@pytest.mark.parametrize(("component", "ip"), [("controller", ""), ("speaker", IP)])
def test_a_pod_that_has_ended_hides_no_fault_of_the_present_one(ask, component, ip, name):
    ended = pod(component) | {"status": {"phase": "Failed"}}
    ended["metadata"]["name"] = name
    present = pod(component, waiting="ImagePullBackOff")
    assert "ImagePullBackOff" in ask("web", web(ip=ip), ended, present).first


def test_why_a_speaker_has_no_pod(ask):
    refused = warning_about("DaemonSet", "speaker", "FailedCreate", "exceeded quota")
    assert "exceeded quota" in ask("n2", node("n2"), refused).first
