"""`status -n` shows a team's Services, and the problems that concern them."""

import asyncio

import pytest
from tests.programs.asking import containers, status, survey, text_of
from tests.programs.cluster import ALL, HOLD_S, in_virtual_time, running
from tests.programs.objects import LAYER2, OWN, annotated, joined, labelled, service, spec

from ferrolb.diagnostics.collect import CollectError
from ferrolb.diagnostics.report import Severity

pytestmark = pytest.mark.rule("ASK-30")

CART = "Service shop/cart"
SHOP = joined(
    {"Namespace shop": {}},
    spec("IPAddressPool q", addresses=["10.0.1.0/29"], autoAssign=False),
    {key.replace("default/", "shop/"): fields for key, fields in service("cart").items()},
    annotated(CART, "metallb.io/address-pool", "q"),
    containers(),
)
OTHERS_FAULTS = joined(service("waiting"), spec("IPAddressPool bad", addresses=["nonsense"]))


@in_virtual_time
async def test_the_faults_of_other_teams_are_left_out():
    async with running(ALL, SHOP, for_s=HOLD_S) as cluster:
        cluster.change(OTHERS_FAULTS)
        await asyncio.sleep(HOLD_S)
        answer = await status(cluster, namespace="shop")
        assert (answer.severity, answer.details["findings"]) == (Severity.OK, [])
        assert answer.details["services"]["health"] == {"shop/cart": "ok"}
        assert [pool["name"] for pool in answer.details["pools"]] == ["q"]
        whole = await status(cluster)
        assert whole.severity is Severity.ERROR
        assert await status(cluster, namespace=OWN) == whole


@pytest.mark.parametrize(
    ("fault", "code"),
    [
        (spec(LAYER2, ipAddressPools=["p"]), "noAdvertisement"),
        (spec("IPAddressPool q", addresses=["nonsense"]), "poolInvalid"),
        (
            {f"Pod {name}": {"status": {"phase": "Failed"}} for name in ("n1", "n2")},
            "speakerNotRunning",
        ),
    ],
)
@in_virtual_time
async def test_a_fault_that_concerns_the_team_is_shown(fault, code):
    async with running(ALL, SHOP, for_s=HOLD_S) as cluster:
        cluster.change(OTHERS_FAULTS, fault)
        await asyncio.sleep(HOLD_S)
        answer = await status(cluster, namespace="shop")
        assert [finding["code"] for finding in answer.details["findings"]] == [code]
        assert "default/" not in text_of(answer)


@in_virtual_time
async def test_a_mistyped_namespace_is_not_taken_for_a_healthy_one():
    async with running(ALL, SHOP) as cluster:
        with pytest.raises(CollectError, match="shop"):
            await status(cluster, namespace="shpo")


@in_virtual_time
async def test_the_installation_is_told_from_a_team_with_a_controller_of_its_own():
    other = labelled("Pod shop/other", "component", "controller")
    async with running(ALL, SHOP, other) as cluster:
        found = [await survey(cluster).has_installation_in(name) for name in (OWN, "shop")]
        assert found == [True, False]
