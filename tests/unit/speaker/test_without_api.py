"""Which speaker reports another that lacks the API server, and when."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from ferrolb.decisions.election import MARK, PROTOCOL, Report, with_report
from ferrolb.platform.telemetry import new_registry
from ferrolb.speaker.facts.without_api import RECONNECTING_S, WARNING_S, SpeakersWithoutApi

WELL = with_report(MARK, Report(protocol=PROTOCOL))
CUT_OFF = with_report(MARK, Report(protocol=PROTOCOL, has_api=False))


class Speaker:
    """That of n2, with what its components share."""

    def __init__(self, **marks):
        self.node, self.time, self.reasons = "n2", 0.0, []
        self.registry, self.recorder = new_registry(), self
        self.watches = SimpleNamespace(nodes={("", name): Mock() for name in ("n1", "n2", "n3")})
        self.members = SimpleNamespace(of_working_peers=marks, report=Report())
        self.others = SpeakersWithoutApi(self, SimpleNamespace(metadata=self.members))
        self.others.report()

    def now(self):
        return self.time

    def keep_all(self, owner, events):
        self.reasons = [note.reason for _, note in events]
        return []

    def after(self, seconds):
        self.time += seconds
        return self.others.report()


def test_the_warning_begins_late_and_ends_at_once():
    speaker = Speaker(n3=CUT_OFF, without_a_node=CUT_OFF)
    assert (speaker.after(RECONNECTING_S - 1), speaker.reasons) == ((), [])
    assert (speaker.after(1), speaker.reasons) == (("n3",), [])
    assert (speaker.after(WARNING_S - RECONNECTING_S - 1), speaker.reasons) == (("n3",), [])
    assert (speaker.after(1), speaker.reasons) == (("n3",), ["speakerLacksAPI"])
    speaker.members.of_working_peers["n3"] = WELL
    assert (speaker.after(0), speaker.reasons) == ((), [])


@pytest.mark.parametrize(("n1", "reported"), [(WELL, ()), (CUT_OFF, ("n1", "n3")), (b"", ("n3",))])
def test_only_the_first_speaker_that_can_report_does(n1, reported):
    assert Speaker(n1=n1, n3=CUT_OFF).after(RECONNECTING_S) == reported


def test_an_outage_of_the_api_server_itself_is_not_blamed_on_the_last_to_return():
    speaker = Speaker(n3=CUT_OFF)
    speaker.members.report = Report(has_api=False)
    assert not speaker.after(600)
    speaker.members.report = Report()
    assert not speaker.after(2)
