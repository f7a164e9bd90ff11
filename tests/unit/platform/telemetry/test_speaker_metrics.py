"""What a speaker's exposition says, as a scraper reads it."""

import re
from ipaddress import ip_address

import pytest
from tests.support.bgp_peers import node

from ferrolb.model import NodeName, ServiceKey
from ferrolb.platform.telemetry import SpeakerMetrics, follow_bgp, new_registry, render
from ferrolb.platform.telemetry.speaker_metrics import MIN_FORMER

WEB, MAIL = ServiceKey("shop", "web"), ServiceKey("shop", "mail")
V4, V6 = ip_address("192.0.2.1"), ip_address("2001:0db8:0::1")


# not the client library's parser: it appends `_total` to the name of each counter
_LINE = re.compile(r"(?P<name>\w+)(\{(?P<labels>.*)\})? (?P<value>\S+)")
_LABEL = re.compile(r'(\w+)="([^"]*)"')


class Exposition:
    def __init__(self):
        self.registry = new_registry()
        self.metrics = SpeakerMetrics(self.registry, node=NodeName("node-a"))

    @property
    def text(self):
        return render(self.registry)[0].decode()

    def series(self, name):
        """Return the values of one name, by labels."""
        found = {}
        for line in self.text.splitlines():
            match = _LINE.fullmatch(line)
            if match and match["name"] == name:
                labels = tuple(sorted(_LABEL.findall(match["labels"] or "")))
                assert labels not in found, line
                found[labels] = float(match["value"])
        return found

    def value(self, name, **labels):
        return self.series(name).get(tuple(sorted(labels.items())))


@pytest.fixture
def exposition():
    return Exposition()


@pytest.mark.rule("R-33")
def test_the_three_layer2_counters_have_no_suffix_and_are_counters(exposition):
    exposition.metrics.announced(WEB, "layer2", V4)
    exposition.metrics.request_received(V4)
    exposition.metrics.answered(V4)
    for _ in range(3):
        exposition.metrics.gratuitous_sent(V4)
    lines = exposition.text.splitlines()
    for name, count in (
        ("metallb_layer2_requests_received", 2),
        ("metallb_layer2_responses_sent", 1),
        ("metallb_layer2_gratuitous_sent", 3),
    ):
        assert f"# TYPE {name} counter" in lines
        assert f'{name}{{ip="192.0.2.1"}} {count}.0' in lines


def test_an_address_is_written_in_its_shortest_form(exposition):
    exposition.metrics.announced(WEB, "layer2", V6)
    assert exposition.value("metallb_layer2_requests_received", ip="2001:db8::1") == 0


@pytest.mark.rule("R-33")
def test_announced_metric_exists_while_announced(exposition):
    labels = {"service": "shop/web", "protocol": "layer2", "node": "node-a"}
    exposition.metrics.announced(WEB, "layer2", V4)
    exposition.metrics.announced(WEB, "layer2", V6)
    exposition.metrics.announced(WEB, "layer2", V4)
    assert exposition.value("metallb_speaker_announced", **labels, ip="192.0.2.1") == 1
    assert "# TYPE metallb_speaker_announced gauge" in exposition.text
    exposition.metrics.request_received(V4)
    exposition.metrics.not_announced(WEB, "layer2", V4)
    exposition.metrics.not_announced(WEB, "layer2", V4)
    assert exposition.value("metallb_speaker_announced", **labels, ip="192.0.2.1") is None
    assert exposition.value("metallb_speaker_announced", **labels, ip="2001:db8::1") == 1
    # the counters of a former owner stay
    assert exposition.value("metallb_layer2_requests_received", ip="192.0.2.1") == 1


@pytest.mark.rule("R-33")
def test_speaker_that_never_announced_has_no_announced_metric(exposition):
    exposition.metrics.not_announced(WEB, "layer2", V4)
    assert exposition.series("metallb_speaker_announced") == {}
    assert exposition.series("metallb_layer2_requests_received") == {}


def test_moves_are_counted_by_address_not_by_service(exposition):
    exposition.metrics.announced(WEB, "layer2", V4)
    exposition.metrics.announced(MAIL, "layer2", V4)
    exposition.metrics.not_announced(WEB, "layer2", V4)
    assert exposition.value("ferrolb_layer2_address_moves_total", ip="192.0.2.1") == 1
    exposition.metrics.not_announced(MAIL, "layer2", V4)
    exposition.metrics.announced(MAIL, "layer2", V4)
    assert exposition.value("ferrolb_layer2_address_moves_total", ip="192.0.2.1") == 3


def test_what_routers_are_told_is_no_move_on_the_segment(exposition):
    exposition.metrics.announced(WEB, "bgp", V4)
    assert len(exposition.series("metallb_speaker_announced")) == 1
    assert exposition.series("ferrolb_layer2_address_moves_total") == {}
    exposition.metrics.not_announced(WEB, "bgp", V4)
    assert exposition.series("metallb_speaker_announced") == {}


def test_claims_drops_gossip_and_send_errors_are_shown(exposition):
    exposition.metrics.announced(WEB, "layer2", V4)
    exposition.metrics.claimed(V4)
    exposition.metrics.frame_dropped("notAnnounced")
    exposition.metrics.frame_dropped("notAnnounced")
    exposition.metrics.frame_dropped("malformed")
    assert exposition.value("ferrolb_gossip_members") == 0
    exposition.metrics.follow_gossip(members=lambda: 3, drops=lambda: {"badKey": 7})
    exposition.metrics.send_errors.inc()
    assert exposition.value("ferrolb_layer2_claims_total", ip="192.0.2.1") == 1
    assert exposition.value("ferrolb_layer2_dropped_total", reason="notAnnounced") == 2
    assert exposition.value("ferrolb_layer2_dropped_total", reason="malformed") == 1
    assert exposition.value("ferrolb_gossip_dropped_total", reason="badKey") == 7
    assert exposition.value("ferrolb_gossip_members") == 3
    assert exposition.value("ferrolb_layer2_send_errors_total") == 1


def test_addresses_given_up_are_kept_to_a_limit_the_oldest_goes_first(exposition):
    first, count = ip_address("10.0.0.0"), MIN_FORMER + 10
    for number in range(count):
        exposition.metrics.announced(WEB, "layer2", first + number)
        exposition.metrics.not_announced(WEB, "layer2", first + number)
    exposition.metrics.announced(WEB, "layer2", first + (count - 1))
    found = {dict(labels)["ip"] for labels in exposition.series("metallb_layer2_responses_sent")}
    assert found == {str(first + number) for number in range(10, count)}


def test_addresses_that_leave_together_all_keep_their_counters(exposition):
    ips = [ip_address("10.0.0.0") + number for number in range(3 * MIN_FORMER)]
    for change in (exposition.metrics.announced, exposition.metrics.not_announced):
        for ip in ips:
            change(WEB, "layer2", ip)
    assert len(exposition.series("metallb_layer2_responses_sent")) == len(ips)


def test_strange_addresses_are_bounded_too(exposition):
    first = ip_address("2001:db8::")
    for number in range(MIN_FORMER + 10):
        exposition.metrics.request_received(first + number)
    assert len(exposition.series("metallb_layer2_requests_received")) == MIN_FORMER


def test_an_address_announced_again_is_no_former_one(exposition):
    exposition.metrics.announced(WEB, "layer2", V4)
    exposition.metrics.request_received(V4)
    exposition.metrics.not_announced(WEB, "layer2", V4)
    exposition.metrics.announced(WEB, "layer2", V4)
    first = ip_address("10.0.0.0")
    for number in range(MIN_FORMER):
        exposition.metrics.request_received(first + number)
    assert exposition.value("metallb_layer2_requests_received", ip="192.0.2.1") == 1


@pytest.mark.rule("B-83")
def test_routers_that_do_not_answer_are_counted():
    silent, exposition = node(), Exposition()
    silent.start(now=0.0)
    follow_bgp(exposition.registry, lambda: [("192.0.2.1:179", silent)])
    assert exposition.series("metallb_bgp_session_up") == {(("peer", "192.0.2.1:179"),): 0.0}
    silent.on_deadline(now=5.0)
    assert exposition.series("ferrolb_bgp_unanswered_total") == {(("peer", "192.0.2.1:179"),): 1.0}


def test_probes_are_requests_but_no_questions_of_clients():
    exposition = Exposition()
    metrics = exposition.metrics
    metrics.announced(WEB, "layer2", V4)
    metrics.answered(V4)
    metrics.probed(V4)
    assert not [*metrics.questions()]
    metrics.answered(V4)
    assert [*metrics.questions()] == [(str(V4), 1, 1)]
    assert [*exposition.series("metallb_layer2_requests_received").values()] == [2]
