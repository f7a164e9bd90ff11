"""One verdict in `explain`, `status` and the web page.

`tests/integration/test_three_views.py` compares them in the situations of this whole folder.
"""

import asyncio
import json

import click
import pytest
from tests.fakes.memory_api import merge
from tests.support.cluster import pool
from tests.support.serving import save, text_of
from tests.support.three_views import three_views
from tests.unit.diagnostics.explain.backends import HTTP, backend, policy, web
from tests.unit.diagnostics.explain.doubtful_services import SILENT_PODS, WRONG_NUMBER
from tests.unit.diagnostics.explain.request_steps import COMMANDS, DB, NO_OVERLAY, SLICE, SOUND, WEB
from tests.unit.diagnostics.explain.saved_objects import OURS, facts, served

from ferrolb.diagnostics.collect.checking import MAX_NAMESPACES
from ferrolb.diagnostics.collect.files import FileSource
from ferrolb.diagnostics.explain import MAX_EXPLAINED

pytestmark = pytest.mark.rule("ASK-1", "ASK-30", "UI-1")


ONLY_CLIENTS = policy({"from": [{"ipBlock": {"cidr": "192.0.2.0/24"}}]})
# the fault is about the one address 0.0.0.0, and so not about the Service's
FAILS_OTHERS = {"port": 7946, "mark": "ferrolb/1 #3 +report +serve *reported:pods:eth0:0.1:"}


@pytest.fixture
def views(tmp_path):
    return lambda *objects: asyncio.run(three_views(FileSource(save(tmp_path, [*objects]))))


@pytest.mark.parametrize(
    ("objects", "verdict", "code", "exit_status", "picture"),
    [
        ([*SILENT_PODS, *WRONG_NUMBER], "in doubt", "probesUnanswered", 0, "Pods fails"),
        ([*OURS, *WRONG_NUMBER], "in doubt", "targetPortNotDeclared", 0, "Pods in doubt"),
        (NO_OVERLAY, "in doubt", "probesUnanswered", 0, "Node fails"),
        ([*SILENT_PODS, web("www"), backend(HTTP)], "failing", "noTargetPort", 1, "Pods fails"),
    ],
)
def test_each_view_begins_with_the_verdict(views, objects, verdict, code, exit_status, picture):
    seen = views(*objects)
    for answer in (seen.explained, seen.status):
        assert answer.verdict.startswith(f"default/web is {verdict}: ")
        assert (answer.code, answer.exit_status()) == (code, exit_status)
        assert "in doubt:" not in str(answer.causes)
    assert any(f"0 served, 1 {verdict}" in cause.text for cause in seen.status.causes)
    assert text_of(seen.html("status")).startswith(f"The only Service is {verdict}")
    assert "icon ok" not in seen.html("status").partition("</h1>")[0]
    assert seen.explained.verdict in text_of(seen.html("service"))
    assert picture in text_of(seen.html("service"))


@pytest.mark.parametrize("words", COMMANDS)
def test_a_doubt_is_yellow_until_it_is_ignored(run, words):
    for more, colour in (([], "yellow"), (["--ignore=targetPortNotDeclared"], "green")):
        output = run([*OURS, *WRONG_NUMBER], *words, "--color=always", *more)
        assert output.first.startswith(click.style("", fg=colour, reset=False))
        assert output.status == 0


@pytest.mark.parametrize(
    ("objects", "cause", "remedy"),
    [
        (WRONG_NUMBER, "port 9999 of its Pods, which declare only TCP/8080", "kubectl patch"),
        ([web(8080), backend(HTTP), policy()], 'NetworkPolicy "limit"', "ipBlock"),
    ],
)
def test_the_likely_remedy_precedes_the_capture(run, views, objects, cause, remedy):
    printed = run([*SILENT_PODS, *objects], "explain", "default/web").text
    for text in (printed, text_of(views(*SILENT_PODS, *objects).html("service"))):
        assert text.index(cause) < text.index(remedy) < text.index("tcpdump")


def test_an_undeclared_port_that_answers_is_no_doubt(views, connect):
    probes = views(*SOUND, *WRONG_NUMBER)
    for answer in (probes.explained, probes.status, *connect([*OURS, *WRONG_NUMBER])):
        assert (answer.code, answer.tone) == ("works", "ok")
    assert "kubectl" not in str(views(*NO_OVERLAY, *WRONG_NUMBER).explained.do)


@pytest.mark.parametrize(("ranges", "health"), [([], "failing"), (["192.0.2.0/24"], "inDoubt")])
def test_a_failed_connection_counts_if_the_client_is_admitted(connect, ranges, health):
    limited = merge(web(80), {"spec": {"loadBalancerSourceRanges": ranges}})
    explained, status = connect([*SOUND, limited], "no answer")
    assert explained.details["health"] == health
    assert status.details["services"]["health"] == {"default/web": health}


@pytest.mark.parametrize(("node", "health"), [("n1", "inDoubt"), ("n2", "ok")])
def test_an_announcing_node_that_fails_other_addresses_is_a_doubt(run, node, health):
    output = run([*OURS, facts(node, gossip=FAILS_OTHERS)], "explain", "default/web", "-ojson")
    answer = json.loads(output.text)
    assert (answer["health"], output.status) == (health, 0)
    assert ("does not serve" in answer["verdict"]) is (node == "n1")


@pytest.mark.parametrize(
    ("traffic_policy", "target", "first"),
    [
        ("Local", 8080, "No fault found"),
        ("Local", 9999, "default/web is in doubt"),
        ("Cluster", 8080, "default/web is in doubt"),
    ],
)
def test_silent_probes_are_a_lower_line_only_for_local(run, traffic_policy, target, first):
    lane = {"version": 4, "pools": ["lan"], "node": "n1", "path": "local", "silent": [WEB]}
    service = merge(web(target), {"spec": {"externalTrafficPolicy": traffic_policy}})
    output = run([*OURS, service, backend(HTTP), ONLY_CLIENTS, facts("n2", lanes=[lane])], "status")
    assert output.first.startswith(first)
    assert "probes through n1 get no answer" in output.text


def test_services_of_one_namespace_are_judged_by_their_own_pods(views):
    db = [*served("db", DB[0]), backend({"containerPort": 80}, name="db-1", app="db")]
    health = views(*OURS, *db, backend(HTTP)).status.details["services"]["health"]
    assert health == {"default/db": "ok", "default/web": "inDoubt"}


def test_the_picture_of_a_service_without_endpoints_marks_the_pods(views):
    text = text_of(views(*OURS, SLICE | {"endpoints": []}).html("service"))
    assert "ARP or route fails 10.0.0.8 Node not known Pods fails none is ready" in text


@pytest.mark.parametrize(
    ("others", "gap"),
    [
        (MAX_NAMESPACES, "the Pods of 1 Service"),
        (MAX_EXPLAINED, f"the state of {MAX_EXPLAINED + 1} Services"),
    ],
)
def test_a_view_says_what_it_has_not_read(views, others, gap):
    def tenant(number):
        objects = served(f"s{number}", f"10.2.{number // 256}.{number % 256}")
        return json.loads(json.dumps(objects).replace("default", f"before-default-{number}"))

    tenants = (made for number in range(others) for made in tenant(number))
    seen = views(*OURS, *WRONG_NUMBER, pool("big", "10.2.0.0/23"), *tenants)
    assert seen.explained.details["health"] == "inDoubt"
    assert gap in str(seen.status.unknown)
    assert gap in text_of(seen.html("services"))
    assert "its Pods, which ferrolb explain reads" in text_of(seen.html("service"))
