"""The views of `ferrolb ui` on saved clusters."""

import json

import pytest
from tests.support.checking import ask
from tests.support.cluster import node, pool
from tests.unit.diagnostics.explain.annotated_objects import annotated
from tests.unit.diagnostics.explain.saved_objects import (
    FULL,
    OURS,
    assigned,
    obj,
    pod,
    served,
    waiting,
)
from tests.unit.diagnostics.ui.bad_day import rollout
from tests.unit.diagnostics.ui.saved_page import Saved

from ferrolb.diagnostics.ui.search import search
from ferrolb.model import EXCLUDE_LABEL

pytestmark = pytest.mark.rule("UI-1")


def labelled(one):
    """Add the labels by which `explain` selects status objects."""
    if one["kind"] != "ServiceL2Status":
        return one
    values = {"node": "n1", "service-namespace": "default", "service-name": one["metadata"]["name"]}
    labels = {f"metallb.io/{key}": value for key, value in values.items()}
    return one | {"metadata": one["metadata"] | {"labels": labels}}


def announced(node, first, last):
    return obj(
        "Event",
        node,
        "default",
        reason="nodeAssigned",
        message=f'announcing from node "{node}"',
        involvedObject={"kind": "Service", "namespace": "default", "name": "web"},
        firstTimestamp=f"2026-01-01T{first}:00Z",
        lastTimestamp=f"2026-01-01T{last}:00Z",
    )


def test_the_first_view_counts_the_announced_services(tmp_path):
    assert Saved(tmp_path, *FULL).text("status").startswith("All 2 Services are announced")
    assert Saved(tmp_path, *FULL, waiting("late")).text("status").startswith("2 of 3 Services")


@pytest.mark.parametrize(
    "subject",
    [
        "status",
        "service default/late",
        "service default/web",
        "address 10.0.0.8",
        "pool lan",
        "node n1",
        "node gone",
    ],
)
def test_views_have_the_words_of_the_commands(tmp_path, subject):
    saved, words = Saved(tmp_path, *map(labelled, FULL), waiting("late")), subject.split()
    command = ["explain", *words] if words[1:] else words
    answer = json.loads(ask(*command, "-ojson", f"--from={saved.path}").text)
    remedies = [one for one in answer["do"] if not one.startswith("ferrolb explain")]
    for line in (answer["verdict"], *remedies):
        assert line.removeprefix("# ") in saved.text(*words)


@pytest.mark.parametrize(
    ("addresses", "used", "rows"),
    [
        ("10.1.0.3-10.1.0.20", ["10.1.0.5"], "10.1.0.3-10.1.0.4 2 free 10.1.0.6-10.1.0.20 15 free"),
        ("10.1.0.4/31", ["10.1.0.5"] * 2, "10.1.0.4 free 10.1.0.5 shared default/s0 default/s1"),
        ("10.0.0.2/31", [], '10.0.0.3 free 10.0.0.2 reserved an address of Node "n2"'),
        ("10.1.0.0/24", [], "10.1.0.1-10.1.0.254 254 free 10.1.0.0 reserved left out by"),
        ("11.0.0.0/8", [], f"{254 * 65536:,} free without .0 and .255"),
        ("fd00::/64", ["fd00::", "fd00::9"], "2⁶⁴ \N{MINUS SIGN} 2 free 2 assigned"),
        ("mistake", ["10.1.0.5"], "10.1.0.5 frozen default/s0"),
    ],
)
def test_a_pool_lists_each_use(tmp_path, addresses, used, rows):
    services = [assigned(f"s{number}", ip) for number, ip in enumerate(used)]
    for one in services:
        one["metadata"]["annotations"] = {"metallb.io/ip-allocated-from-pool": "p"}
    saved = Saved(tmp_path, *OURS, pool("p", addresses, avoidBuggyIPs=True), *services)
    assert rows in saved.text("pool", "p")


def test_a_reserved_address_names_its_service(tmp_path):
    made = pool("p", "10.1.0.4/31")
    made["metadata"]["annotations"] = {"ferrolb.io/reserve": "dns/pihole = 10.1.0.5"}
    assert "10.1.0.5 reserved kept for dns/pihole" in Saved(tmp_path, *OURS, made).text("pool", "p")


def test_large_lists_have_pages_and_large_strips_have_runs(tmp_path):
    many = (one for n in range(450) for one in served(f"s{n:03}", f"10.1.{n // 256}.{n % 256}"))
    saved = Saved(tmp_path, *OURS, pool("big", "10.1.0.0/16"), *many)
    counts = [saved.text("services", "", page).count("default/") for page in (-1, 2, 3, 99)]
    assert counts == [200, 200, 51, 51]
    assert "450 assigned 65,086 free" in saved.text("pools")


def test_excluded_addresses_are_not_shown_as_free(tmp_path):
    lan = annotated(pool("lan", "10.0.0.8/29"), exclude="10.0.0.0-10.0.0.9, 10.0.0.9, 10.0.0.15/32")
    assert "5 free 1 assigned 2 reserved" in Saved(tmp_path, *OURS, lan).text("pools")


def test_a_crashed_speaker_is_not_shown_as_announcing(tmp_path):
    assert "10.0.0.8" in Saved(tmp_path, *OURS).text("nodes")
    text = Saved(tmp_path, *OURS, pod("speaker", "n1", waiting="CrashLoopBackOff")).text("nodes")
    assert "CrashLoopBackOff" in text
    assert "10.0.0.8" not in text


@pytest.mark.parametrize(
    ("view", "text"),
    [
        ("status", "n2 answers on its behalf for 1 Service"),
        ("status", "Carried by former nodes 1200 connections on n3"),
        ("nodes", "n2 stands in for it, for 1 Service"),
        ("nodes", "n2 may announce stands in for n1"),
        ("nodes", "n3 in maintenance still carries 1200 connections"),
        ("node n1", "n2 answers on its behalf for 1 Service"),
        ("node n2", "stands in for n1"),
        ("node n3", "1200 connections on n3"),
    ],
)
def test_stand_ins_and_carried_connections_are_shown(tmp_path, view, text):
    assert text in Saved(tmp_path, *rollout()).text(*view.split())


def test_an_excluded_node_shows_what_it_still_carries(tmp_path):
    text = Saved(tmp_path, *rollout(), node("n3", **{EXCLUDE_LABEL: ""})).text("node", "n3")
    assert "announces nothing" in text
    assert "1200 connections on n3" in text


@pytest.mark.parametrize("times", [("03:14", "03:40"), ("01:00", "03:14")], ids=["new", "back"])
def test_without_logs_events_show_the_last_move(tmp_path, times):
    saved = Saved(tmp_path, *OURS, announced("n1", *times), announced("n2", "02:00", "02:00"))
    assert "Jan 01 03:14:00 1 Service moved for a cause that is not known" in saved.text("moves")
    row = "Jan 01 03:14:00 default/web 10.0.0.8 n2 n1 not known not known"
    assert row in saved.text("service", "default/web")


@pytest.mark.parametrize(
    ("text", "names"),
    [
        ("  WEB ", ["default/web", "default/cobweb"]),
        ("n1", ["n1", "default/web"]),
        ("web n1", ["default/web"]),
        ("[FD00:0::01]", ["fd00::1", "default/cobweb"]),
        ("http://[fd00::1]:80/x", ["fd00::1", "default/cobweb"]),
        ("FD00::0001 cob", ["default/cobweb"]),
        ("10.0.0.8:443", ["10.0.0.8", "default/web"]),
        ("10.0.0.8/32", ["10.0.0.8", "default/web"]),
        ("10.0.0.9", ["10.0.0.9"]),
        ("10.0.0.2", ["10.0.0.2", "n2"]),
        ("80/TCP", ["default/cobweb", "default/web"]),
        ("udp/80", []),
        ("lan", ["lan", "default/web"]),
        (".*", []),
    ],
)
def test_search(tmp_path, text, names):
    saved = Saved(tmp_path, *OURS, assigned("cobweb", "fd00::1"))
    assert [one.name for one in search(saved.entries, text)] == names
