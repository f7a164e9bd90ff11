"""`ferrolb plan` on saved objects: its input, its text and its exit status."""

import json

import pytest
from tests.fakes.memory_api import merge
from tests.support.cluster import advertisement, node, pool, service
from tests.unit.cli.planning import LAN, PEER, ROUTED, SHRUNK, THEN, YAML, Saved, served

from ferrolb.cli.plugin import complete
from ferrolb.decisions.config import ConnectionFacts, OvnFacts, ReplyFacts, SessionFacts

pytestmark = pytest.mark.rule("PLAN-2")


@pytest.fixture
def saved(tmp_path):
    return Saved(tmp_path)


def test_a_smaller_pool_lists_the_services_that_lose_their_address(saved):
    assert saved.plan(SHRUNK)[1].splitlines() == [
        "2 of 3 Services would lose their address 5 s after this change.",
        "  SERVICE        NOW          THEN         WHY",
        "  default/smtp   192.0.2.11   none         it asks for an address that no pool would have",
        "  default/web    192.0.2.10   192.0.2.33   no pool has 192.0.2.10 any more",
        "  not known: which speakers run: the files have no pods",
        "1 Service keeps address and node.",
    ]


def test_a_request_behind_its_rival_in_one_file_may_be_in_time(saved):
    request = service("asks", loadBalancerIP="192.0.2.12")
    text = saved.plan(service("any"), request, "-owide")[1]
    assert "default/any may take its address just before it: apply default/asks first" in text
    assert "whether the request of default/asks arrives in time" in text
    assert saved.plan(request, service("any"))[0] == 0
    assert "in time" not in saved.plan(service("asks", loadBalancerIP="192.0.2.10"), "-owide")[1]


@pytest.mark.parametrize("output", ["text", "wide", "json", "yaml"])
def test_the_exit_status_does_not_depend_on_the_format(saved, output):
    for status, *words in [
        (0, LAN),
        (0, service("new")),
        (0, "--drain=n1"),
        (0, SHRUNK, "--ignore=addressLost", "--ignore=addressChanged"),
        (1, SHRUNK),
        (1, "--drain=n1", "--fail-on=warning"),
        (1, "--drain=n1", "--drain=n2"),
        (1, "--delete=L2Advertisements.metallb.io/everything"),
        (1, service("new", loadBalancerIP="192.0.2.10")),
        (2,),
        (2, "--drain=n9"),
        (2, "--delete=pool/none"),
        (2, "--delete=deployment/web"),
        (2, "--delete=svc/"),
        (2, "-f", "missing.yaml"),
        (2, LAN, "--ignore=typo"),
    ]:
        assert saved.plan("-o", output, *words)[0] == status, words


@pytest.mark.parametrize(("change", "count"), [(SHRUNK, 20), ("--drain=n1", 9)])
def test_text_names_every_service_that_would_suffer(saved, change, count):
    saved.objects += [one for n in range(12, 30) for one in served(f"s{n}", f"192.0.2.{n}")]
    text, wide = (saved.plan(change, *output)[1] for output in ((), ("-owide",)))
    assert text.count("default/") == wide.count("default/") >= count


def test_good_news_is_cut_to_ten_lines(saved):
    new = [service(f"new{n}") for n in range(9)]
    lines = saved.plan(*new)[1].splitlines()
    assert len(lines) == 10
    assert " more: -o wide" in lines[-1]
    assert saved.plan(*new, "-owide")[1].count("\n  default/new") == 9


@pytest.mark.parametrize(
    "data",
    [
        YAML.replace("\n", "\r\n").encode("utf-8-sig"),
        YAML.encode("utf-16"),
        f"# pools\n---\n---\n{YAML}---\n",
        json.dumps({"kind": "List", "items": [SHRUNK | {"status": {"assignedIPv4": 3}}]}),
        json.dumps(advertisement()) + "\n" + json.dumps(SHRUNK),
    ],
    ids=["windows", "powershell", "helm", "list", "jq"],
)
def test_files_are_read_as_people_save_them(saved, data):
    assert saved.plan(stdin=data) == saved.plan(SHRUNK)


def test_a_directory_is_read_like_kubectl_reads_it(saved, tmp_path):
    (tmp_path / "new/below").mkdir(parents=True)
    (tmp_path / "new/README.md").write_text("{")
    (tmp_path / "new/a.json").write_text(json.dumps(LAN))
    (tmp_path / "new/below/b.yml").write_text(YAML)
    assert saved.codes(f"-f{tmp_path}/new") == {}
    assert saved.plan(f"-f{tmp_path}/new", "-R") == saved.plan(SHRUNK)


@pytest.mark.parametrize(
    ("written", "status", "cause"),
    [
        (pool("lan", "192.0.2.0/33"), 1, "prefix length is 33"),
        (pool("other", "192.0.2.0/24"), 1, "IPAddressPool/other would be invalid"),
        (merge(SHRUNK, {"spec": {"autoassign": False}}), 1, "did you mean autoAssign?"),
        (merge(SHRUNK, {"metadata": {"namespace": None}}), 1, "not in the namespace"),
        (SHRUNK | {"apiVersion": "metallb.io/v1"}, 1, "must be metallb.io/v1beta1"),
        (SHRUNK | {"kind": "IpAddressPool"}, 2, "needs kind IPAddressPool"),
        (SHRUNK | {"kind": "IPAdressPool"}, 2, "unknown kind"),
        (pool("Spare", "198.51.100.0/24"), 1, "a name consists of"),
        (service("new", ports=[{"port": "80"}]), 1, "spec.ports[0].port"),
        (SHRUNK | {"metadata": []}, 2, "has no metadata.name"),
        ({"apiVersion": "kustomize.config.k8s.io/v1beta1", "kind": "Kustomization"}, 2, "with -k"),
        (service("web", type="Loadbalancer"), 1, "spec.type must be"),
        (service("web", loadBalancerClass="a.io/b"), 1, "cannot be changed"),
        (service("new", ipFamilyPolicy="RequireDualStack"), 1, "family IPv6"),
        (service("new", annotations={"metallb.io/allow-shared-ip": True}), 1, "in quotes"),
        (service("new\x1b[2J"), 1, r"new\x1b[2J would be refused"),
        (advertisement("more", ipAddressPools=["lna"]), 0, "may not do what you expect"),
    ],
)
def test_a_mistake_is_named_and_changes_no_service(saved, written, status, cause):
    found, text = saved.plan(written)
    assert (found, cause in text.splitlines()[0], "SERVICE" in text) == (status, True, False), text


def test_a_replaced_pool_changes_nothing(saved):
    assert saved.codes("--delete=pool/lan", pool("new", "192.0.2.0/24")) == {}


def test_a_deleted_namespace_or_node_takes_its_services_along(saved):
    assert list(saved.codes("--delete=ns/default").values()) == ["addressReleased"] * 3
    assert saved.codes("--delete=node/n1") == saved.codes("--drain=n1") != {}


def test_with_webhooks_the_order_of_the_objects_matters(saved):
    split = pool("low", "192.0.2.10/31"), SHRUNK
    assert saved.plan(*split)[0] == 0
    path = "/validate-metallb-io-v1beta1-ipaddresspool"
    saved.objects.append(
        node("hooks")
        | {
            "apiVersion": "admissionregistration.k8s.io/v1",
            "kind": "ValidatingWebhookConfiguration",
            "webhooks": [{"clientConfig": {"service": {"path": path}}}],
        }
    )
    assert saved.codes(*split) == saved.codes(SHRUNK)
    assert saved.plan(*reversed(split))[0] == 0


def test_draining_the_only_node_with_a_working_session_is_a_loss(saved):
    saved.drop("L2Advertisement")
    saved.objects += [ROUTED, PEER]
    assert "192.0.2.10 from n2 to BGPPeer router" in saved.plan("--drain=n1")[1]
    down = SessionFacts(peer="router", address="192.0.2.1", my_asn=1, is_up=False, since=THEN)
    saved.report("n2", sessions=(down,))
    assert set(saved.codes("--drain=n1").values()) == {"announcementLost"}


@pytest.mark.parametrize("kind", ["Node", "EndpointSlice", "Service"])
def test_a_plan_that_may_be_incomplete_does_not_succeed(saved, kind):
    saved.drop(kind)
    status, text = saved.plan("--delete=l2advertisement/everything")
    assert (status, f"no {kind.lower()}s" in text.splitlines()[0]) == (2, True)


@pytest.mark.parametrize(
    ("line", "offered"),
    [
        ("plan --drain ", "n1 n2 :4"),
        ("plan --delete ipa", "ipaddresspool/ :6"),
        ("plan --delete pool/", "pool/lan :4"),
        ("plan --delete svc/default/w", "svc/default/web :4"),
        ("plan -f ", ":0"),
        ("explain p", "peer pool :4"),
        ("explain default/k", "default/kept :4"),
        ("explain -n default svc ", "kept smtp web :4"),
        ("explain ip 192.0.2.4", "192.0.2.40 :4"),
        ("explain node n1 ", ":4"),
        ("explain -n def", "default :4"),
        ("status --lb-namespace ", "default :4"),
        ("status --ignore poolNearlyF", "poolNearlyFull :4"),
        ("explain --ignore probesUnans", "probesUnanswered :4"),
        ("plan --ignore poolNearlyF", ":4"),
        ("plan --ignore ruleB", "ruleBroken :4"),
        ("plan --from=missing --drain ", ":4"),
    ],
)
def test_names_are_completed(saved, monkeypatch, capsys, line, offered):
    saved.objects.append(node("n3 $x"))
    command, *words = line.split(" ")
    monkeypatch.setattr("sys.argv", ["", command, saved.option(), *words])
    complete()
    assert capsys.readouterr().out.split() == offered.split()


def test_a_pool_of_a_second_installation_is_not_reported_as_harmless(saved):
    labels = {"app": "metallb", "component": "controller"}
    for namespace in ("metallb-system", "edge"):
        metadata = {"name": "controller", "namespace": namespace, "labels": labels}
        saved.objects.append({"apiVersion": "v1", "kind": "Pod", "metadata": metadata})
    saved.objects.append(LAN | {"metadata": {"name": "lan", "namespace": "edge"}})
    status, text = saved.plan("--delete=pool/edge/lan")
    assert (status, "--lb-namespace=edge" in text) == (2, True)
    assert saved.plan("--drain=n1", "--lb-namespace=misspelt")[0] == 2


def test_a_drain_says_how_to_end_the_maintenance(saved):
    assert "kubectl annotate node n2 ferrolb.io/maintenance-" in saved.plan("--drain=n2")[1]


@pytest.mark.parametrize("is_routed", [False, True])
@pytest.mark.parametrize(
    ("of_n2", "change", "fate", "text"),
    [
        (ConnectionFacts(), "--drain=n1", "kept", "are kept while"),
        (ConnectionFacts(), "--delete=node/n1", "broken", "n1 would be removed"),
        (None, "--drain=n1", "broken", "n2 runs without --keep-connections"),
        (ConnectionFacts(obstacle="it lacks x"), "--drain=n1", "broken", "on n2, it lacks x"),
        (ConnectionFacts(nodes_elsewhere=("n1",)), "--drain=n1", "broken", "does not reach n1"),
        (ConnectionFacts(nodes_elsewhere=("n7",)), "--drain=n1", "kept", "are kept while"),
        (ConnectionFacts(overloaded=("10.0.0.1",)), "--drain=n1", "unknown", "too many"),
        (ConnectionFacts(), "--drain=n1", "unknown", "have seen no connection"),
        ("silent", "--drain=n1", "unknown", "no report from n2"),
    ],
)
def test_a_move_says_what_happens_to_open_connections(saved, is_routed, of_n2, change, fate, text):
    if is_routed:
        saved.drop("L2Advertisement")
        saved.objects += [ROUTED, PEER]
    saved.report("n1", connections=ConnectionFacts(has_seen_traffic="seen no" not in text))
    if of_n2 != "silent":
        saved.report("n2", connections=of_n2)
    output = saved.plan(change)[1]
    assert text in output
    assert ("configurationstate/speaker-n1 --for=condition" in output) == (fate == "kept")
    changes = json.loads(saved.plan(change, "-ojson")[1])["changes"]
    assert {one["connections"] for one in changes} == {fate}


def test_a_move_suggests_keep_connections_only_where_it_works(saved):
    saved.report("n1", replies=ReplyFacts(ovn=OvnFacts(bridge="br-ex")))
    assert "n1 runs without --keep-connections" in saved.plan("--drain=n1")[1]
    saved.report("n1", replies=ReplyFacts(proxy_obstacle="eBPF"))
    assert "cannot be kept with the service proxy of n1" in saved.plan("--drain=n1")[1]
