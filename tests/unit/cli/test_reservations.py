"""What the commands say about reservations, a new prefix and a former load balancer."""

import json

import pytest
import yaml
from click.testing import CliRunner
from tests.fakes.memory_api import merge
from tests.support.cluster import service
from tests.support.pool_rules import loaded, pool_object
from tests.support.saved import ask_saved
from tests.unit.diagnostics.explain.saved_objects import BARE, OURS, assigned, daemon, waiting

from ferrolb.cli.root import root

MARK = {"metallb.io/ip-allocated-from-pool": "lan"}
KUBE_VIP = "kube-vip.io/loadbalancerIPs"
FINALIZER = "service.kubernetes.io/load-balancer-cleanup"


def lan(reserve="", **rules):
    return pool_object("lan", "10.0.0.8/29", reserve=reserve, **rules)


def db(annotations=MARK, *, ip="10.0.0.9", finalizers=(), **spec):
    metadata = {"annotations": annotations, "finalizers": [*finalizers]}
    return merge(assigned("db", ip), {"metadata": metadata, "spec": spec})


@pytest.fixture
def run(tmp_path):
    """Return exit status, output and errors of a command; default/web has 10.0.0.8."""
    path = tmp_path / "all.json"

    def run(objects, *words, stdin=None, cluster=OURS):
        def ask():
            result = CliRunner().invoke(
                root, [*words, f"--from={path}"], input=stdin, catch_exceptions=False
            )
            return result.exit_code, result.stdout, result.stderr

        return ask_saved(path, [*cluster, lan(), *objects], ask)

    return run


def annotation(output):
    return yaml.safe_load(output)["metadata"]["annotations"]["ferrolb.io/reserve"]


def test_the_patch_keeps_lines_and_comments_and_is_stable(run):
    status, output, _ = run([lan("# Büro \r\nA/b=10.0.0.12")], "reservations")
    assert (status, annotation(output)) == (0, "# Büro\nA/b=10.0.0.12\ndefault/web = 10.0.0.8\n")
    assert "reserve: |\n" in output
    assert run([lan(annotation(output))], "reservations", "lan") == (0, output, "")


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        (lan("default/web = 10.0.0.9"), 'its line says "10.0.0.9"'),
        (lan("a/b = 10.0.0.8"), "reserved for a/b"),
        (db(loadBalancerIP="10.0.0.8"), 'request of "default/db" differs'),
        (lan("oops"), "line 1"),
        (lan(retired="true"), "retired"),
        (db(ip="10.7.0.1"), 'no valid pool has the addresses of "default/db"'),
    ],
)
def test_a_service_that_would_not_get_its_address_again_is_named(run, change, cause):
    status, _, errors = run([change], "reservations")
    assert status == 1
    assert cause in errors


def test_a_service_that_shares_a_reserved_address_gets_a_line(run):
    output = run([lan("default/web = 10.0.0.8"), db(ip="10.0.0.8")], "reservations")[1]
    assert [*map(str, loaded(lan(annotation(output))).reserved)] == ["default/web", "default/db"]


def test_an_unknown_pool_is_an_error(run):
    assert run([], "reservations", "wan") == (2, "", 'There is no pool "wan".\n')


@pytest.mark.parametrize(
    ("line", "words", "text"),
    [
        ("a/b = 10.0.0.12", "explain 10.0.0.12", "reserves it for a/b"),
        ("a/b = 10.0.0.12", "explain pool lan", "a/b = 10.0.0.12"),
        ("a/b = 10.0.0.13", "explain default/asks", 'is reserved for "a/b"'),
        ("default/new = 10.0.0.8", "explain default/new", "default/web is using that"),
        ("default/new = 10.0.0.8", "explain default/web", 'reserved for "default/new"'),
        ("default/web = 10.0.0.12", "explain default/web", "instead of the reserved"),
    ],
)
def test_answers_know_the_reservation(run, line, words, text):
    objects = [lan(line), waiting("new"), waiting("asks", loadBalancerIP="10.0.0.13")]
    assert text in run(objects, *words.split(), "-owide")[1]


def test_plan_shows_who_gets_a_reserved_address_and_who_is_in_the_way(run):
    change = yaml.safe_dump_all([lan("a/b = 10.0.0.8\ndefault/new = 10.0.0.14"), waiting("new")])
    output = run([], "plan", "-f-", "-owide", stdin=change)[1]
    assert '"a/b", but stays assigned to "default/web"' in output
    assert "10.0.0.14" in output


def test_plan_shows_the_addresses_under_a_new_prefix(run):
    old, new = (pool_object("lan", "10.0.0.8/29", f"{net}::/64") for net in ("fd0a", "fd0b"))
    objects = [old, db(ip="fd0a::53", clusterIP="fd96::1", ipFamilies=["IPv6"])]
    assert "fd0b::53" in run(objects, "plan", "-f-", stdin=json.dumps(new))[1]


@pytest.mark.parametrize(
    ("left", "code", "cure"),
    [
        (db({KUBE_VIP: "10.0.0.9"}), "leftoverRequest", "metallb.io/loadBalancerIPs=10.0.0.9"),
        (db({KUBE_VIP: "10.7.0.1"}), "leftoverRequest", "needs one pool with 10.7.0.1"),
        (db({KUBE_VIP: "0.0.0.0"}), "leftoverRequest", "request an address of a pool"),  # noqa: S104
        (
            db({"lbipam.cilium.io/ips": "10.0.0.10"}, loadBalancerIP="10.0.0.9"),
            "leftoverRequest",
            "ferrolb.io/addresses=10.0.0.9,10.0.0.10",
        ),
        (db({"projectcalico.org/loadBalancerIPs": '["10.0.0.9"]'}), "leftoverRequest", "=10.0.0.9"),
        (db({}, ip="10.0.0.8"), "sharingKeyMissing", "allow-shared-ip=10.0.0.8"),
        (db({"lbipam.cilium.io/sharing-key": "k"}), "sharingKeyMissing", "shared-ip=default/k"),
        (db(finalizers=[FINALIZER]), "leftoverFinalizer", FINALIZER),
    ],
)
def test_a_leftover_is_named_with_its_cure(run, left, code, cure):
    for part, *words in (("causes", "preflight"), ("findings", "explain", "default/db")):
        found = json.loads(run([left], *words, "-ojson")[1])[part]
        assert cure in " ".join(line for one in found if one["code"] == code for line in one["do"])


@pytest.mark.parametrize(
    "objects",
    [
        [db({KUBE_VIP: "10.0.0.8"}, ip="10.0.0.8", finalizers=[FINALIZER], loadBalancerClass="x")],
        [db({KUBE_VIP: "10.7.0.1"}, ip="10.7.0.1", finalizers=[FINALIZER])],
        [db(finalizers=[FINALIZER]), daemon(image="rancher/klipper-lb:v0.4")],
        [db(finalizers=["example.org/backup"])],
        [db({KUBE_VIP: "10.0.0.9"}, loadBalancerIP="10.0.0.9")],
        [db({KUBE_VIP: "10.0.0.9"}), lan("default/db = 10.0.0.9")],
    ],
)
def test_nothing_is_said_of_what_is_replaced_or_still_served(run, objects):
    codes = {one["code"] for one in json.loads(run(objects, "preflight", "-ojson")[1])["causes"]}
    assert codes <= {"otherLoadBalancer"}


KEY = {**MARK, "metallb.io/allow-shared-ip": "7f3a"}


def beside_db(ip, *, namespace="default", port=22, **spec):
    made = db(KEY, ip=ip, ports=[{"port": port}], **spec)
    return merge(made, {"metadata": {"name": "git", "namespace": namespace}})


@pytest.mark.parametrize("words", [("preflight", "-owide"), ("reservations", "lan")])
@pytest.mark.parametrize(("policy", "status"), [("Cluster", 0), ("Local", 1)])
@pytest.mark.parametrize("cluster", [OURS, BARE], ids=["installed", "before"])
def test_the_checks_name_a_shared_address_that_would_be_lost(run, cluster, words, policy, status):
    git = beside_db("10.0.0.9", externalTrafficPolicy=policy, selector={"app": "git"})
    found, *texts = run([db(KEY), git], *words, cluster=cluster)
    assert (found, "would lose" in "".join(texts)) == (status, bool(status))


@pytest.mark.parametrize(
    ("port", "why"), [(22, "request one address for both"), (80, "both use port TCP/80")]
)
def test_explain_says_why_one_key_has_two_addresses(run, port, why):
    objects = [db(KEY, ports=[{"port": 80}]), beside_db("10.0.0.10", port=port)]
    text = run(objects, "explain", "default/db", "-owide")[1]
    assert "default/git has the same sharing key" in text
    assert why in text
    assert "a Service gets the address that it has" not in text


@pytest.mark.parametrize("namespace", ["default", "shop"])
def test_advice_has_only_the_own_namespaces_key(run, namespace):
    typo = merge(waiting("typo"), {"spec": {"loadBalancerIP": "10.0.0.9"}})
    text = run(
        [typo, beside_db("10.0.0.9", namespace=namespace)], "explain", "default/typo", "-owide"
    )[1]
    assert ("7f3a" in text) == (namespace == "default")


def test_explain_names_a_bad_line_and_a_near_miss(run):
    objects = [lan("default/new = 10.0.0.x\ndefault/wbe = 10.0.0.12"), waiting("new")]
    assert "line 1" in run(objects, "explain", "default/new", "-owide")[1]
    assert "default/wbe" in run(objects, "explain", "default/web", "-owide")[1]


@pytest.mark.parametrize(("ip", "is_told"), [("10.0.0.9", True), ("10.7.0.1", False)])
def test_status_names_a_forgotten_class_with_a_pools_address(run, ip, is_told):
    assert ("--lb-class" in run([db({}, ip=ip, loadBalancerClass="x")], "status")[1]) == is_told


@pytest.mark.parametrize(
    ("spec", "words"),
    [
        ({}, "the first available address"),
        ({"loadBalancerClass": "x"}, "otherClass"),
        ({"ports": [{"name": "a", "port": 1}, {"name": "a", "port": 2}]}, "a name of its own"),
    ],
)
def test_what_plan_says_of_a_new_service(run, spec, words):
    assert words in run([], "plan", "-f-", "-ojson", stdin=json.dumps(service("new", **spec)))[1]


def test_the_patch_has_no_character_that_turns_the_text_round(run):
    assert "\u202e" not in annotation(run([lan("# a\u202eb")], "reservations")[1])
