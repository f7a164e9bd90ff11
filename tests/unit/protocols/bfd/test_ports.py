"""How long a port stays free for the program that held it."""

import pytest

from ferrolb.protocols.bfd import PortHistory

pytestmark = pytest.mark.rule("BFD-4")


def test_a_port_is_reserved_for_five_minutes_after_it_was_last_held():
    history = PortHistory()
    history.on_held(3784, now=0)
    history.on_held(4784, now=0)
    history.on_held(3784, now=200)
    assert history.reserved(now=299) == {3784, 4784}
    assert history.reserved(now=499) == {3784}
    assert history.reserved(now=500) == set()


@pytest.mark.parametrize(("held_at", "reserved"), [(90, set()), (130, set()), (170, {3784})])
def test_only_a_program_that_outlasts_the_removal_of_frr_is_waited_for(held_at, reserved):
    history = PortHistory()
    history.frr_removed_at = 100
    history.on_held(3784, now=held_at)
    assert history.reserved(now=171) == reserved


def test_a_removed_frr_has_a_minute_to_exit():
    history = PortHistory()
    history.frr_removed_at = 0
    history.on_held(3784, now=60)
    history.on_held(4784, now=60.1)
    assert history.reserved(now=61) == {4784}
