"""`ferrolb status` and `ferrolb get services` raise no false alarm in a week, and miss no fault."""

import pytest
from tests.support.repetitions import amount
from tests.support.weeks import answers, parse_story
from tests.support.weeks.outcome import Fault

from ferrolb.speaker.members.component import OtherSpeakers

CLUSTER = (
    "week metal n1 n2 n3; app a l2 Cluster 10.0.0.10 n2 n3; app b bgp Local 10.7.0.1 n1 n2; day; "
)
DAYS = {
    "maintenance": "at 0 maintenance a for 3",
    "cable": "at 0 cable a for 10",
    "update": "at 0 update a for 3",
    "reboot": "at 0 reboot n1 for 6",
}


@pytest.mark.parametrize("day", DAYS.values(), ids=list(DAYS))
def test_ordinary_day_passes(day):
    assert answers.faults_of(parse_story(CLUSTER + day)) == {}


WEEKS = {
    "a short cut": "week virtual n1 n2 n3; app a l2 Cluster 10.0.0.109 n2; "
    "app b bgp Local 10.7.0.86 n2; day; at 0 cut a for 2",
    "a graceful restart": "week production-metal n1 n2; app b bgp Local 10.7.0.89 n2; day; "
    "at 0 update n2 for 3",
    "maintenance during a graceful restart": "week production n1 n2; "
    "app b bgp Local 10.7.0.65 n1; day; at 0 update n1 for 6; at 3 maintenance n1 for 12",
    "probes through a node that has just died": "week production n1 n2 n3 favourite=n3; "
    "app a l2 Local 10.0.0.16 n1 n2 n3; app b bgp Cluster 10.7.0.98 n2 n3; day; at 0 off n1 for 8",
    "probes through a node that has just returned": "week operator-metal n1 n2 n3; "
    "app a l2 Pair 10.0.0.112 n1 n3; app b bgp Local 10.7.0.92 n1 n2 n3; day; at 1 cut n3 for 20",
    "an owner without the API server": "week production n1 n2 n3; "
    "app c l2 Local 10.1.0.96 n1 n2 n3; day; at 0 patch all for 6; at 14 api n3 for 20",
    "a reporter that reboots": "week defaults n1 n2; app a l2 Local 10.0.0.112 n1 n2 pre-stop=3; "
    "day; at 0 api a for 3; at 2 patch n1 for 6",
    "a reporter that dies": "week metal n1 n2; app a l2 Cluster 10.0.0.13 n1 n2 pre-stop=3; day; "
    "at 0 cable n2 for 10; at 3 rough-patch n1 for 15",
    "a reporter that hangs": "week production n1 n2; app a l2 Local 10.0.0.64 n1 n2 daemon-set; "
    "day; at 0 off n2 for 8; at 7 pause n1 for 12",
    "a pause of a node that is no longer pinged": "week defaults n1 n2 n3 n4; "
    "app a l2 Local 10.0.0.22 n1 n2; app b bgp Local 10.7.0.35 n2 daemon-set pre-stop=3; "
    "app c bgp Local 10.7.0.87 n1; day; at 0 maintenance n4 for 12; at 0 maintenance n3 for 12; "
    "at 0 maintenance n2 for 12; at 3 suspend b for 1",
    "a speaker that returns just before the API server leaves": "week operator n1 n2 n3 "
    "router=no-ping; app a l2 Local 10.0.0.115 n2 n3 daemon-set; "
    "app c bgp Local 10.7.0.120 n2 daemon-set; day; at 0 update c for 6; at 8 api all for 20",
    "sessions that return just before the API server leaves": "week production n1 n2 n3 n4 "
    "router=no-ping,password,admin-down; app a l2 Local 10.0.0.67 n2 pre-stop=3; "
    "app b bgp Local 10.7.0.35 n1 n3; day; at 0 recreate b for 0; at 2 switch all for 3; "
    "at 2.5 pause b for 1; at 7.5 api all for 3; at 9.5 reboot b for 15",
}


@pytest.mark.parametrize("week", WEEKS.values(), ids=list(WEEKS))
def test_served_service_is_not_blamed(week):
    assert answers.faults_of(parse_story(week)) == {}


def test_death_during_an_outage_of_the_api_server_is_reported():
    week = "week virtual n1 n2 n3; app a l2 Cluster 10.0.0.79 n1 n3; day; "
    assert answers.faults_of(parse_story(week + "at 0 api all for 25; at 12 off n2 for 30")) == {}


RETURNS = {
    "boots": "week virtual n1 n2 n3; app c l2 Cluster 10.0.0.45 n2 n3; day; "
    "at 2 off n3 for 45; at 7 off n2 for 20",
    "is repaired": "week defaults-virtual n1 n2 n3 n4 unreachable=n4 router=password,admin-down; "
    "app a l2 Cluster 10.1.0.19 n1 n2 n3 n4 daemon-set pre-stop=3; "
    "app b bgp Local 10.7.0.65 n1 n2 n3 n4 pre-stop=3; "
    "day; at 0 cut b for 20; at 5 patch n3 for 15",
    "wakes": "week production n1 n2 n3 router=admin-down; app a l2 Cluster 10.0.0.82 n2 n3; "
    "app c bgp Local 10.7.0.48 n2; day; at 0 pause n2 for 12; at 0.5 off n3 for 45",
}


@pytest.mark.parametrize("week", RETURNS.values(), ids=list(RETURNS))
def test_dead_node_stays_reported_when_another_one_returns(week):
    assert answers.faults_of(parse_story(week)) == {}


@pytest.mark.parametrize("seed", range(amount(1, long=100)))
def test_generated_week_passes(seed):
    assert answers.faults_of(answers.story_at(seed)) == {}


def test_judge_finds_a_late_alarm(monkeypatch):
    monkeypatch.setattr(OtherSpeakers, "silent_nodes", lambda _: set())
    assert Fault.GREEN_HEADLINE in answers.faults_of(parse_story(CLUSTER + DAYS["cable"]))


def test_judge_finds_a_false_alarm(monkeypatch):
    monkeypatch.setattr("ferrolb.diagnostics.explain.remarks._HARMLESS", ())
    assert Fault.BLAMED_SERVICE in answers.faults_of(parse_story(CLUSTER + DAYS["update"]))
