"""Each remedy of `ferrolb explain` helps, and harms nobody more than it says.

`FERROLB_TRIAL_SEED` names the first seed, and the long profile runs more.
"""

import os

import pytest
from tests.programs.cluster import CONTROLLER, REPORT_S, in_virtual_time, running
from tests.programs.objects import IP, SHARING, WEB, annotated, service, spec
from tests.programs.remedies.judge import follow_remedies
from tests.programs.remedies.layouts import MISTAKES
from tests.support.repetitions import amount

pytestmark = pytest.mark.rule("ASK-3")

FIRST_SEED = int(os.environ.get("FERROLB_TRIAL_SEED") or 0)
SEEDS = range(FIRST_SEED, FIRST_SEED + amount(len(MISTAKES), long=500))


@pytest.mark.parametrize("seed", SEEDS)
@in_virtual_time
async def test_a_remedy_helps_with_the_side_effects_that_it_names(seed):
    codes = await follow_remedies(seed)
    if seed < len(MISTAKES):
        assert codes, "this kind of mistake no longer leads to a command"


@pytest.mark.parametrize("prefix", ["metallb.io", "metallb.universe.tf"])
@pytest.mark.parametrize(("marked", "is_told"), [("other", True), ("p", False), ("gone", False)])
@in_virtual_time
async def test_a_pool_in_the_mark_gets_a_warning_if_another_answers(prefix, marked, is_told):
    other = spec("IPAddressPool other", addresses=["10.7.0.0/30"], autoAssign=False)
    mark = annotated(WEB, f"{prefix}/ip-allocated-from-pool", marked)
    async with running(CONTROLLER, other, mark) as cluster:
        sight = await cluster.after(0)
        assert f"address web {IP} from p" in sight
        assert (f"event * Warning * metallb.io/address-pool: {marked}" in sight) is is_told


@in_virtual_time
async def test_the_event_says_that_namespaces_can_share_and_hides_the_key():
    [theirs, _] = service("web", port=81, loadBalancerIP=IP).values()
    async with running(CONTROLLER, annotated(WEB, SHARING, "secret")) as cluster:
        cluster.change({"Service team/new": theirs})
        [event] = (await cluster.after(REPORT_S)).matching("event Service new Warning")
        assert "can't change sharing key" in event
        assert (SHARING in event, "secret" in event) == (True, False)
