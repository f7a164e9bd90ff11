"""The rank of a server that cannot be checked."""

from ferrolb.vip.server import Check, Checks, LastChecks, Server


def states(*checks):
    """Return the state after each check; they are half a second apart."""
    machine, found = Checks(), []
    for number, check in enumerate(checks):
        machine.on_check(check, now=number / 2)
        found.append(machine.state)
    return found


def test_a_starting_server_that_refuses_for_a_moment_replaces_none():
    assert {*states(Check.DOWN, *[Check.UNCHECKED] * 4)}.isdisjoint(Server.DOWN.successors)


def test_one_late_answer_moves_nothing_among_unchecked_servers_and_a_hang_does():
    before = [Check.UNCHECKED] * 60
    for state in states(*before, Check.LATE, Check.UNCHECKED):
        assert Server.UNCHECKED not in state.successors
    assert Server.UNCHECKED in states(*before, *[Check.LATE] * 21)[-1].successors


def test_a_restart_beside_an_unchecked_server_is_no_shutdown():
    last = LastChecks(Server.UNCHECKED, now=0)
    last.on_check(Check.UNCHECKED, now=1)
    assert (last.stays, last.is_ending) == (True, False)
