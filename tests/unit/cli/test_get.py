"""`ferrolb get` on saved clusters."""

import json
import re

import pytest
import yaml
from click.testing import CliRunner
from tests.fakes.memory_api import merge
from tests.support.cluster import node, pool
from tests.support.routing import peer_object
from tests.support.serving import save
from tests.unit.diagnostics.explain.saved_objects import OURS, facts, obj, served, waiting
from tests.unit.diagnostics.ui import bad_day
from tests.unit.diagnostics.ui.bad_day import DEAD, FIRST, LAST, SHOP

from ferrolb.cli.root import root

pytestmark = pytest.mark.rule("ASK-4")


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    namespaces = (obj("Namespace", name, "") for name in (SHOP, "empty", "metallb-system"))
    return save(tmp_path_factory.mktemp("get"), [*bad_day.objects(), *namespaces])


def get(saved, words):
    return CliRunner().invoke(root, ["get", *words.split(), f"--from={saved}"])


def table(saved, words):
    result = get(saved, words)
    assert result.exit_code == 0, result.output
    return [re.split(r"   +", line) for line in result.stdout.splitlines()]


def items(saved, words):
    return json.loads(get(saved, f"{words} -o json").stdout)["items"]


def test_every_service_has_a_row_in_numeric_order(saved):
    heading, *rows = table(saved, "services")
    assert heading == ["NAMESPACE", "NAME", "ADDRESSES", "PORTS", "POOL", "NODES", "STATE", "WHY"]
    assert rows[0] == [SHOP, "dns", "192.168.100.200", "UDP/53,TCP/53", "dns", FIRST, "announced"]
    assert rows[2][:-1] == [SHOP, "late-1", "<none>", "TCP/80", "<none>", "<none>", "pending"]
    assert [row[1] for row in rows[6:-1]] == [f"payment-gateway-frontend-{n}" for n in range(46)]
    assert rows[-2][-3:-1] == ["<none>", "not announced"]


def test_wide_and_json_have_the_cause(saved):
    [_, row] = table(saved, "svc late-1 -o wide")
    [item] = items(saved, "svc late-1")
    assert row[-1] == item["why"] == 'pool "dns" is full, and the Service asks for that pool'
    assert (item["addresses"], item["code"]) == ([], "noFreeAddress")


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("svc mail dns", "dns mail"),
        (f"service {SHOP}/mail", "mail"),
        ("Service/mail", "mail"),
        (f"-n {SHOP} svc mail", "mail"),
        ("svc mail -n empty -A", "mail"),
        ("svc --pool dns", "dns"),
        (f"svc --pool dns --node {LAST}", ""),
        (f"svc --node {DEAD}", ""),
        ("svc --pool broken-1", ""),
        ("ipaddresspools.metallb.io dns", "dns"),
        ("pools -n metallb-system routed", "routed"),
        (f"no {LAST}", LAST),
    ],
)
def test_names_and_filters(saved, words, expected):
    assert [item["name"] for item in items(saved, words)] == expected.split()


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("servcies", "Did you mean services?"),
        ("svc mial", '"mial". Did you mean mail?'),
        ("svc mail -n empty", 'no LoadBalancer Service in empty named "mail"'),
        ("svc -n emtpy", 'no namespace "emtpy". Did you mean empty?'),
        ("svc --pool dsn", 'no pool "dsn". Did you mean dns?'),
        (f"svc --node {LAST[1:]}", f"Did you mean {LAST}?"),
        ("svc --pool=", "--pool needs a name"),
        (f"sessions --node {LAST[1:]}", f"Did you mean {LAST}?"),
        ("sessions tor-c", 'no BGPPeer "tor-c"'),
        ("pools ruoted", "Did you mean routed?"),
        ("pools -n emtpy", "Did you mean empty?"),
        ("pools --lb-namespace empty", "--lb-namespace=metallb-system"),
        ("pools --node n1", "--node does not apply"),
        ("nodes n9", 'no node "n9"'),
    ],
)
def test_a_mistake_is_no_empty_list(saved, words, message):
    result = get(saved, words)
    assert (result.exit_code, result.stdout) == (2, "")
    assert message in result.stderr


def test_an_empty_list_and_gaps_are_told_on_standard_error(saved):
    result = get(saved, "svc -n empty")
    assert (result.exit_code, result.stdout) == (0, "")
    assert result.stderr.startswith("No resources found in empty namespace.\nNot known: the files")
    listed = yaml.safe_load(get(saved, "svc -n empty -o yaml").stdout)
    assert listed["items"] == []
    assert "the files have no events" in listed["unknown"]


def test_sessions_have_both_as_numbers_and_the_cause(saved):
    heading, *rows = table(saved, "sessions")
    assert heading == ["NODE", "PEER", "ADDRESS", "MYASN", "PEERASN", "STATE", "WHY"]
    assert rows[0] == [FIRST, "tor-a", "192.168.100.1", "64512", "64513", "up"]
    assert [row[5:] for row in rows[3:]] == [
        ["down", "the speaker is not running (CrashLoopBackOff)"],
        ["up", "BFD is down: the router sends no BFD packets"],
        ["down", "the router 192.168.100.2 expects another AS than 64512"],
    ]
    assert table(saved, f"sessions tor-a --node {FIRST} --no-headers") == rows[:1]


def test_a_dynamic_as_is_plain_text(tmp_path):
    peer = peer_object(dynamicASN="external")
    del peer["spec"]["peerASN"]
    listed = yaml.safe_load(get(save(tmp_path, [*OURS, peer]), "sessions -o yaml").stdout)
    assert {item["peerASN"] for item in listed["items"]} == {"external"}


def test_pools_have_their_usage_and_invalid_ones_are_listed(saved):
    rows = {row[0]: row[1:] for row in table(saved, "pools")}
    assert rows["NAME"][:4] == ["ADDRESSES", "ASSIGNED", "AVAILABLE", "STATE"]
    assert rows["dns"][:4] == ["192.168.100.200/32", "1", "0", "full"]
    assert rows["office-network-frankfurt"][1:4] == ["46,2", "4,14", "valid"]
    assert rows["broken-1"][:4] == ["mistake", "<unknown>", "<unknown>", "invalid"]


@pytest.fixture
def teams(tmp_path):
    def ruled(name, addresses, annotations, **spec):
        return merge(pool(name, addresses, **spec), {"metadata": {"annotations": annotations}})

    objects = [
        *OURS,
        *(obj("Namespace", name, "") for name in ("default", "pay", "metallb-system")),
        ruled("lan", "10.0.0.8/29", {"ferrolb.io/retired": "true"}),
        ruled("pay", "10.0.1.0/29", {}, serviceAllocation={"namespaces": ["pay"]}),
        ruled("games", "10.0.2.0/29", {"ferrolb.io/max-per-namespace": "2"}, autoAssign=False),
        *served("db", "10.0.2.1"),
    ]
    return save(tmp_path, objects)


def test_a_namespace_gets_the_pools_that_it_may_use_with_its_quota(teams):
    def rows(words):
        return {row[0]: row[4:8] for row in table(teams, words)}

    assert (
        rows("pools")
        == rows("pools -n metallb-system")
        == {
            "NAME": ["STATE", "AUTOASSIGN", "QUOTA", "NAMESPACES"],
            "games": ["valid", "false", "2", "<all>"],
            "lan": ["retired", "true", "<none>", "<all>"],
            "pay": ["valid", "true", "<none>", "pay"],
        }
    )
    assert [*rows("pools -n pay")] == ["NAME", "games", "pay"]
    assert [*rows("pools -n default")] == ["NAME", "games", "lan"]
    assert [rows(f"pools -n {name}")["games"][2] for name in ("pay", "default")] == ["0/2", "1/2"]


def test_a_namespace_gets_the_nodes_with_its_own_services(teams):
    counts = [len(items(teams, f"nodes -n {name}")[0]["services"]) for name in ("default", "pay")]
    assert counts == [2, 0]


def test_other_commands_take_a_teams_namespace_too(teams):
    def ask(words):
        return CliRunner().invoke(root, [*words.split(), f"--from={teams}"]).output

    assert ask("preflight -n pay") == ask("preflight")
    assert "default/db = 10.0.2.1" in ask("reservations -n default")
    assert "default/" not in ask("reservations -n pay")
    assert ask("reservations -n metallb-system") == ask("reservations")
    assert "1 IPv4 addresses assigned, and it is retired" in ask("explain pool lan")


@pytest.mark.parametrize(("written", "meant"), [("payments", "pay"), ("gmaes", "games")])
def test_a_short_form_is_nearer_than_a_name_with_some_common_letters(teams, written, meant):
    assert f"Did you mean {meant}?" in get(teams, f"pools {written}").stderr


@pytest.mark.parametrize(
    ("kind", "meant"),
    [
        ("Servce", "Service"),
        ("metallb.io/v1beta1/IpAddressPool", "IPAddressPool"),
        ("ServiceAccount", None),
        ("metallb.io/v1beta1/MetalLB", None),
    ],
)
def test_a_saved_object_with_a_misspelt_kind_is_named(tmp_path, kind, meant):
    text = get(save(tmp_path, [*OURS, obj(kind, "odd")]), "services").stderr
    assert (f"which may mean {meant}" in text) if meant else ("unknown kind" not in text)


def test_nodes_have_their_services_and_the_answer_of_explain(saved):
    assert [row[2:4] for row in table(saved, "nodes")] == [
        ["SERVICES", "STATE"],
        ["23", "may announce"],
        ["0", "cannot announce"],
        ["21", "failing"],
    ]
    explained = CliRunner().invoke(root, ["explain", "node", DEAD, f"--from={saved}"])
    assert items(saved, f"node {DEAD}")[0]["why"] == explained.stdout.splitlines()[0]


def test_a_large_cluster_is_listed_whole_with_the_cause_of_a_fault(tmp_path):
    many = (one for n in range(310) for one in served(f"s{n}", f"10.0.{n // 200 + 1}.{n % 200}"))
    lost = waiting("lost", loadBalancerIP="192.0.2.1")
    path = save(tmp_path, [*OURS, pool("many", "10.0.1.0-10.0.2.255"), *many, lost])
    [first, *rest] = items(path, "services")
    assert (first["name"], first["code"]) == ("lost", "notInPool")
    assert [(item["nodes"], item["state"]) for item in rest] == [(["n1"], "announced")] * 311


def test_a_namespace_of_a_large_cluster_is_examined_as_by_status(tmp_path):
    many = (one for n in range(310) for one in served(f"s{n}", f"10.0.{n // 200 + 1}.{n % 200}"))
    idle = bad_day.load_balancer("idle", "10.0.2.200", "n1", endpoint="")
    path = save(tmp_path, [*OURS, pool("many", "10.0.1.0-10.0.2.255"), *many, *idle])
    assert [item["code"] for item in items(path, f"services -n {SHOP}")] == ["noEndpoint"]


def test_text_from_the_cluster_cannot_steer_the_terminal(tmp_path):
    path = save(tmp_path, [*OURS, node("n3\x1b[2J"), facts(version="1\n2")])
    assert [row[:2] for row in table(path, "nodes")[1::2]] == [
        ["n1", r"1\n2"],
        [r"n3\x1b[2J", "<none>"],
    ]
