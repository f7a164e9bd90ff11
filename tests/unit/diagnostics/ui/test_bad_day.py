"""The views when much is wrong at once."""

import re

import pytest
from tests.support.routing import bfd_object, peer_object
from tests.support.serving import HOSTILE
from tests.unit.diagnostics.explain.saved_objects import OURS, facts, pod
from tests.unit.diagnostics.ui import bad_day
from tests.unit.diagnostics.ui.bad_day import DEAD, FIRST, LAST, SHOP, move, session
from tests.unit.diagnostics.ui.saved_page import Saved

from ferrolb.diagnostics.ui.messages import Question, Selection
from ferrolb.diagnostics.ui.views import VIEWS

pytestmark = pytest.mark.rule("UI-1")

UP = session("router", "10.99.0.1")
SINCE = "since Jan 01 12:00:00"


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    return Saved(tmp_path_factory.mktemp("saved"), *bad_day.objects(), log=bad_day.log())


def test_the_summary_stands_before_the_findings(saved):
    summary = saved.text("status").partition("Findings by cause")[0]
    for part in (
        "44 of 53 Services are announced",
        "5 not announced",
        "2 of 3 ready",
        "2 of 6 reported",
    ):
        assert part in summary
    assert "CrashLoopBackOff" not in summary


def test_findings_with_one_code_are_one_entry_with_their_services(saved):
    entries = saved.reader.html(Question("status")).split("<li ")
    [invalid] = [one for one in entries if "is invalid" in one]
    assert all(f"broken-{number}" in invalid for number in (1, 2, 3))
    assert "(CrashLoopBackOff). 4 Services" in saved.text("status")


def names(saved, **selection):
    text = saved.text("services", "", 1, Selection(**selection))
    return [one.removeprefix("payment-gateway-frontend-") for one in re.findall(r"n/(\S+)", text)]


def test_a_service_has_its_pool_and_ports(saved):
    row = f"{SHOP}/dns announced 192.168.100.200 dns UDP/53, TCP/53 {FIRST}"
    assert row in saved.text("services")


@pytest.mark.parametrize(
    ("selection", "expected"),
    [
        ({"state": "silent"}, "idle 42 43 44 45"),
        ({"pool": "dns"}, "dns"),
        ({"port": "TCP/53"}, "dns"),
        ({"match": "2001:DB8"}, "idle mail"),
        ({"match": "frontend-4", "node": FIRST}, "4 40"),
        ({"state": "waiting", "pool": "dns"}, ""),
        ({"pool": "gone"}, ""),
    ],
)
def test_filters(saved, selection, expected):
    assert names(saved, **selection) == expected.split()


@pytest.mark.parametrize(
    ("sort", "first", "last"),
    [
        ("", "dns idle", "45 taken"),
        ("-nonsense", "dns idle", "45 taken"),
        ("-name", "taken 45", "idle dns"),
        ("address", "0 1 2", "dns mail idle late-1 late-2 outside taken"),
        ("-address", "idle mail dns 45", "1 0 late-1 late-2 outside taken"),
        ("state", "idle 42 43 44 45 late-1", "40 41"),
        ("port", "dns idle", "mail"),
        ("-pool", "idle mail", "dns late-1 late-2 outside taken"),
        ("-node", "1 3", "45 taken"),
    ],
)
def test_sorting_is_by_number_and_puts_empty_cells_last(saved, sort, first, last):
    text = " ".join(names(saved, sort=sort))
    assert (text[: len(first)], text[-len(last) :]) == (first, last)


def test_a_failover_is_one_entry_that_leads_to_all_its_moves(saved):
    text = saved.text("moves")
    assert text.count("moved because") == 2
    assert (
        f"03:14:07 24 Services moved because the speaker on {DEAD} was silent. "
        f"From {DEAD} To {FIRST} {LAST} Longest gap 0.42 s"
    ) in text
    [name] = re.findall(r'name=([^"]+)">All 24 moves', saved.reader.html(Question("moves")))
    assert saved.text("moves", name).count(SHOP) == 24
    assert "no longer in the logs" in saved.text("moves", "gone")
    assert saved.text("node", DEAD).count("moved because") == 1


@pytest.mark.parametrize(
    ("later", "entries"),
    [
        ([("03:00:09", ["a/y"], "n2", "n3"), ("03:00:18", ["a/z"], "n2", "n1")], ["3 Services"]),
        ([("03:00:11", ["a/y"], "n2", "n1")], ["1 Service"] * 2),
        ([("03:00:01", ["a/y"], "n3", "n1")], ["1 Service"] * 2),
        ([("03:00:01", ["a/y"], "n2", "n1", "maintenance")], ["1 Service"] * 2),
        (
            [("03:00:02", ["a/x"], "n1", "n2", ""), ("03:00:04", ["a/x"], "n2", "n1")],
            ["1 Service"] * 3,
        ),
        (
            [("04:00:00", ["a/y"], "n1", "n2", ""), ("04:00:00", ["a/z"], "n3", "n2", "")],
            ["2 Services", "1 Service"],
        ),
    ],
    ids=["slow", "later", "other node", "other cause", "flapping", "new node"],
)
def test_what_is_one_incident(tmp_path, later, entries):
    log = "".join(move(*one) for one in [("03:00:00", ["a/x"], "n2", "n1"), *later])
    text = Saved(tmp_path, *OURS, log=log).text("moves")
    assert re.findall(r"(\d+ Services?) moved", text) == entries


def test_an_incident_counts_the_services_that_no_node_took(tmp_path):
    log = move("03:00:00", ["a/x"], "n2", "n1") + move(
        "03:00:00", ["a/y"], "n2", "", reason="noNode"
    )
    text = Saved(tmp_path, *OURS, log=log).text("moves")
    assert "1 Service moved, 1 Service lost its node because the speaker on n2 was silent." in text


def test_sessions_are_nodes_by_routers_with_faults_first(saved):
    text = saved.text("sessions")
    assert "Node tor-a 192.168.100.1 tor-b 192.168.100.2" in text
    stopped = "BGP down the speaker is not running (CrashLoopBackOff)"
    assert f"{DEAD} {stopped} {stopped} {LAST} BGP up" in text
    why = "the router 192.168.100.2 expects another AS than 64512"
    assert f"BGP down {SINCE} {why} {FIRST} BGP up" in text
    assert "set remote-as 64512" in text


@pytest.mark.parametrize(
    ("changed", "cell"),
    [
        (facts(sessions=[UP]), f"BGP up {SINCE}"),
        (
            facts(sessions=[UP | {"isUp": False, "failure": "rejected", "message": "Cease"}]),
            f"BGP down {SINCE} the router 10.99.0.1 rejects the session: Cease",
        ),
        (facts(sessions=[UP | {"isUp": False, "hasRival": True}]), f"BGP down {SINCE} another"),
        (facts(), "BGP not started"),
        (facts(isFrrK8S=True), "BGP not known frr-k8s"),
        (facts(truncated=["sessions"]), "BGP not known"),
        (facts(pod="a-former-pod", sessions=[UP]), "BGP not known"),
        (pod("speaker", "n1", waiting="Error"), "BGP down the speaker is not running (Error)"),
    ],
)
def test_a_session_is_up_only_if_a_running_speaker_says_so(tmp_path, changed, cell):
    saved = Saved(tmp_path, *OURS, peer_object(), facts(sessions=[UP]), changed)
    assert f"n1 {cell}" in saved.text("sessions")


@pytest.mark.parametrize(
    ("profile", "reported", "cell"),
    [
        ("fast", {"bfd": "up"}, "BFD up n2"),
        ("fast", {"bfd": "down", "bfdFault": "no answer"}, "BFD down no answer n2"),
        ("fast", {}, "BFD not known n2"),
        ("", {}, "n2"),
    ],
)
def test_bfd_stands_below_its_bgp_session(tmp_path, profile, reported, cell):
    reports = (facts(at, sessions=[UP | reported]) for at in ("n1", "n2"))
    saved = Saved(tmp_path, *OURS, bfd_object(), peer_object(bfdProfile=profile), *reports)
    assert f"n1 BGP up {SINCE} {cell}" in saved.text("sessions")


def test_no_view_says_that_something_works(tmp_path):
    reports = (facts(at, sessions=[UP]) for at in ("n1", "n2"))
    saved = Saved(tmp_path, *OURS, peer_object(), *reports)
    names = {"service": "default/web", "address": "10.0.0.8", "pool": "lan", "node": "n1"}
    assert "is announced" in saved.text("service", "default/web")
    for view in VIEWS:
        assert not re.search(r"\b(works|served)\b", saved.text(view, names.get(view, ""))), view


@pytest.mark.rule("UI-2")
@pytest.mark.parametrize("view", ["status", "services", "sessions", "moves"])
def test_users_text_stays_text_beside_an_address(tmp_path, view):
    text = f"10.0.0.1 {HOSTILE}"
    down = UP | {"isUp": False, "failure": "rejected", "message": text, "bfd": "down"}
    objects = (*OURS, peer_object(), facts(sessions=[down | {"bfdFault": text}]))
    saved = Saved(tmp_path, *objects, log=move("03:00:00", ["a/x"], text, "n1"))
    html = saved.reader.html(Question(view, selection=Selection(*[text] * 6)))
    assert "&lt;img src=x" in html
    assert "<img" not in html


def test_a_router_that_selects_no_node_is_explained(tmp_path):
    assert "There is no BGPPeer" in Saved(tmp_path, *OURS).text("sessions")
    peer = peer_object(nodeSelectors=[{"matchLabels": {"rack": "z"}}])
    assert "match no node" in Saved(tmp_path, *OURS, peer).text("sessions")
