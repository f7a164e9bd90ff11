"""The records from which `ferrolb explain --at` tells why a Service had its address."""

import asyncio
import json

import pytest
from tests.fakes.memory_api import merge
from tests.programs.cluster import CONTROLLER, REPORT_S, TAKEAWAY_S, in_virtual_time, running
from tests.programs.objects import (
    IP,
    POOL,
    SECOND_IP,
    TWO_ADDRESSES,
    WEB,
    annotated,
    assigned,
    joined,
    labelled,
    service,
    spec,
    status,
)

RANGE = f"{IP}-{IP}"
SECOND_RANGE = f"{SECOND_IP}-{SECOND_IP}"
NO_STATUS = status(WEB, loadBalancer=None)
CHOSEN = {"reason": "chosen", "pool": "p", "services": [f"default/web {IP}"]}
DELETED = {"reason": "serviceDeleted", "pool": "p", "services": [f"default/web {IP}"]}
ENDED = {"pool": "p", "before": [IP], "services": ["default/web"]}


def records(log, kind):
    return [
        merge(json.loads(json.dumps(line["record"])), dict.fromkeys(("v", "by", "ago", "kind")))
        for line in log("info", "decision")
        if line["record"]["kind"] == kind
    ]


async def decisions_after(log, given, *patches):
    async with running(CONTROLLER, given) as cluster:
        log.lines.clear()
        for patch in patches:
            cluster.change(patch)
            await asyncio.sleep(TAKEAWAY_S + REPORT_S)
    return records(log, "address")


@in_virtual_time
async def test_the_start_and_each_change_of_a_pool_are_recorded(log):
    unchanged = spec("IPAddressPool a", addresses=["10.7.0.0/30"])
    uneven = spec(POOL, addresses=["10.5.0.1-10.5.0.9"])
    invalid = spec(POOL, addresses=["none"])
    async with running(CONTROLLER, unchanged, {WEB: None}) as cluster:
        for patch in (TWO_ADDRESSES, invalid, labelled(POOL), {POOL: None}, uneven):
            cluster.change(patch)
            await asyncio.sleep(REPORT_S)
    assert records(log, "controller") == [{"state": "standby"}, {"state": "started"}]
    assert records(log, "pool") == [
        {"name": "p", "state": "changed", "text": f"{RANGE}, {SECOND_RANGE}"},
        {"name": "p", "state": "invalid"},
        {"name": "p", "state": "deleted"},
        {"name": "p", "state": "created", "text": "10.5.0.1-10.5.0.9"},
    ]


@pytest.mark.parametrize(
    ("given", "patch", "expected"),
    [
        ({WEB: None}, service("web"), [CHOSEN]),
        ({}, labelled(WEB), []),
        ({}, annotated(WEB, "metallb.io/ip-allocated-from-pool", None), []),
        ({POOL: None}, {WEB: None}, [{"reason": "serviceDeleted", "services": ["default/web"]}]),
        (spec(WEB, type="ClusterIP"), {WEB: None}, []),
        (joined(spec(WEB, loadBalancerClass="a/b"), assigned(WEB, IP, pool=None)), {WEB: None}, []),
        (
            {},
            joined(NO_STATUS, spec(WEB, type="NodePort")),
            [ENDED | {"reason": "notLoadBalancer"}],
        ),
        (
            {},
            joined(NO_STATUS, spec(WEB, loadBalancerClass="a/b")),
            [ENDED | {"reason": "otherClass"}],
        ),
    ],
    ids=["new", "kept", "repaired", "waited", "internal", "foreign", "type", "class"],
)
@in_virtual_time
async def test_only_news_about_our_addresses_are_recorded(given, patch, expected, log):
    assert await decisions_after(log, given, patch) == expected


@in_virtual_time
async def test_a_service_that_is_made_again_has_two_records(log):
    assert await decisions_after(log, {}, {WEB: None}, service("web")) == [DELETED, CHOSEN]


@in_virtual_time
async def test_a_move_names_what_was_before(log):
    other = spec("IPAddressPool q", addresses=[f"{SECOND_IP}/32"], autoAssign=False)
    [record] = await decisions_after(log, other, annotated(WEB, "metallb.io/address-pool", "q"))
    assert record == {
        "reason": "chosen",
        "pool": "q",
        "from": "p",
        "before": [IP],
        "services": [f"default/web {SECOND_IP}"],
    }


@in_virtual_time
async def test_a_refusal_names_only_the_pools_that_are_full(log):
    pinned = spec(
        "IPAddressPool q",
        addresses=[f"{SECOND_IP}/32"],
        serviceAllocation={"namespaces": ["other"]},
    )
    [record] = await decisions_after(log, pinned, service("www"))
    assert record["text"].startswith("no available IPs")
    assert record["inputs"] == {"flags": "partial", "pools": {"p": {"full": True}}}


@in_virtual_time
async def test_a_request_for_a_held_address_names_the_holder(log):
    [record] = await decisions_after(log, {}, service("www", loadBalancerIP=IP))
    assert record["inputs"] == {
        "flags": "partial",
        "request": {"ips": [IP]},
        "holders": {"default/web": {}},
    }


@in_virtual_time
async def test_the_loss_of_an_address_has_its_cause(log):
    [record] = await decisions_after(log, {}, spec(POOL, addresses=[f"{SECOND_IP}/32"]))
    assert record["text"] == f'"{IP}" is not allowed in config'
