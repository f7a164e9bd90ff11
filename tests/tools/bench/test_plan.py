from dataclasses import replace

import pytest
from bench.cases import Plan
from bench.figures import SERVER, Case
from bench.ratios import COMPARED
from bench.servers import Server

LATENCY = {Case.CREATE_TO_ADDRESS, Case.CREATE_AFTER_DELETE}
PROGRAMS = {
    Case.BARE_CLIENT,
    Case.CONTROLLER_FROM_NOTHING,
    Case.CONTROLLER_RESTART,
    Case.CONTROLLER_TAKEOVER,
}


def steps(**changes):
    plan = Plan(**{"cases": frozenset(Case), "servers": (Server.DEV,), **changes})
    return [(step.services, set(step.cases)) for step in plan.steps()]


def test_everything_is_measured_three_times_but_the_largest_once():
    assert steps() == [
        *[(10, LATENCY)] * 3,
        *[(2_000, PROGRAMS)] * 3,
        (10_000, LATENCY | PROGRAMS | SERVER),
    ]


def test_with_a_real_server_ours_is_only_measured_by_itself():
    assert steps(servers=(Server.DEV, Server.REAL)) == [(10_000, SERVER), *steps()]
    both = Plan(cases=frozenset(Case)).steps()
    assert [step.server for step in both] == [Server.DEV] + [Server.REAL] * 7


def test_servers_are_measured_with_the_most_services_only():
    assert steps(cases=SERVER, services=(30, 20), runs=1) == [(30, set(SERVER))]


def test_sizes_without_a_case_are_left_out():
    only = frozenset({Case.CONTROLLER_RESTART})
    assert steps(cases=only, runs=1) == [(2_000, set(only)), (10_000, set(only))]
    assert steps(cases=frozenset(LATENCY), runs=1) == [(10, LATENCY), (10_000, LATENCY)]


@pytest.mark.parametrize("case", Case)
def test_each_case_has_a_step_that_measures_no_other(case):
    found = Plan(cases=frozenset({case})).all_steps()
    assert found
    assert all(getattr(step, "cases", None) == {case} or case in step.title for step in found)


@pytest.mark.parametrize("case", sorted({case for case, _, _ in COMPARED}))
def test_each_compared_case_is_repeated_with_metallb_right_after(case):
    alone, both = (Plan(cases=frozenset({case}), has_metallb=one) for one in (False, True))
    if case in (Case.LARGE_CLUSTER, Case.PODS_REST):  # both run in one lab
        assert both.all_steps() == alone.all_steps()
    else:
        assert both.all_steps()[::2] == alone.all_steps()
        assert both.all_steps()[1::2] == [
            replace(step, is_metallb=True) for step in alone.all_steps()
        ]
