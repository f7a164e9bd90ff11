"""Attempts to join a node that is off do not fill the log."""

from structlog.testing import CapturingLogger
from tests.support.gossip_network import address_of

from ferrolb.protocols.gossip import JoinFailed, JoinFailure, JoinSucceeded
from ferrolb.speaker.members.join_log import JoinLog

ONE, OTHER = address_of(1), address_of(2)


def test_each_outcome_is_logged_once_in_an_absence_even_if_they_alternate():
    lines = CapturingLogger()
    log = JoinLog(lines)

    def logged():
        lines.calls.clear()
        for peer in 3 * [ONE, OTHER]:
            log.on_outcome(JoinFailed(peer, JoinFailure.TIMEOUT))
            log.on_outcome(JoinFailed(peer, JoinFailure.CLOSED))
            log.on_outcome(JoinSucceeded(peer))
        return [call.kwargs["peer"] for call in lines.calls if call.method_name != "debug"]

    assert logged() == 3 * [str(ONE)] + 3 * [str(OTHER)]
    log.on_left(ONE)
    assert logged() == 3 * [str(ONE)]
    log.keep_only([ONE])
    assert logged() == 3 * [str(OTHER)]
