"""The records from which `ferrolb explain --at` tells why a Service had its address."""

import asyncio
import json
from zlib import crc32

import pytest
from tests.fakes.memory_api import merge
from tests.programs.cluster import CONTROLLER, REPORT_S, TAKEAWAY_S, in_virtual_time, running
from tests.programs.objects import (
    IP,
    POOL,
    SECOND,
    SECOND_IP,
    SHARING,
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
CHOSEN = {
    "reason": "chosen",
    "pool": "p",
    "services": [f"default/web {IP}"],
    "inputs": {"request": {"family": "ipv4"}, "pools": {"p": {"ranges": [RANGE]}}},
}
DELETED = {"reason": "serviceDeleted", "pool": "p", "services": [f"default/web {IP}"]}
ENDED = {"pool": "p", "before": [IP], "services": ["default/web"], "inputs": {"flags": "partial"}}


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
async def test_a_service_that_is_made_again_names_its_former_address(log):
    deleted, again = await decisions_after(log, {}, {WEB: None}, service("web"))
    assert deleted == DELETED
    assert again["inputs"]["former"] == [IP]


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
        "inputs": {
            "request": {"family": "ipv4", "pool": "q"},
            "pools": {"q": {"ranges": [SECOND_RANGE], "manual": True}},
        },
    }


@in_virtual_time
async def test_a_refusal_has_the_state_of_each_pool(log):
    pinned = spec(
        "IPAddressPool q",
        addresses=[f"{SECOND_IP}/32"],
        avoidBuggyIPs=True,
        serviceAllocation={"priority": 7, "namespaces": ["other"]},
    )
    [record] = await decisions_after(log, pinned, service("www"))
    assert record["text"].startswith("no available IPs")
    assert record["inputs"]["pools"] == {
        "p": {"ranges": [RANGE], "full": True},
        "q": {
            "ranges": [SECOND_RANGE],
            "avoidsBuggy": True,
            "pinned": True,
            "priority": 7,
            "reserved": True,
        },
    }


@in_virtual_time
async def test_a_request_for_a_held_address_has_the_terms_of_both_services(log):
    holder = joined(annotated(WEB, SHARING, "key"), annotated(WEB, "share-with-other-pods"))
    rival = service(
        "www", port=81, loadBalancerIP=IP, externalTrafficPolicy="Local", selector={"a": "b"}
    )
    [record] = await decisions_after(log, holder, rival)
    assert record["inputs"] == {
        "request": {
            "family": "ipv4",
            "ips": [IP],
            "ports": [["TCP", 81]],
            "backend": crc32(b"a=b"),
        },
        "holders": {
            "default/web": {
                "family": "ipv4",
                "ports": [["TCP", 80]],
                "sharing": crc32(b"key"),
                "otherPods": True,
            }
        },
        "pools": {"p": {"ranges": [RANGE]}},
    }


@in_virtual_time
async def test_a_dual_stack_request_has_its_policy_and_first_family(log):
    dual = service(
        "www",
        ipFamilyPolicy="PreferDualStack",
        clusterIPs=["fd96::1", "10.96.0.1"],
        ipFamilies=["IPv6", "IPv4"],
    )
    [record] = await decisions_after(log, TWO_ADDRESSES, dual)
    assert record["inputs"]["request"] == {
        "family": "dual",
        "policy": "PreferDualStack",
        "prefersIpv6": True,
    }


def ranges(count):
    return spec(POOL, addresses=[f"10.5.{number}.1/32" for number in range(count)])


def ports(count):
    return spec(WEB, ports=[{"port": 1 + number, "protocol": "TCP"} for number in range(count)])


@pytest.mark.parametrize(
    ("given", "wish", "flags"),
    [
        (ranges(8), {}, None),
        (ranges(9), {}, "partial"),
        (ports(64), spec(SECOND, loadBalancerIP=IP), None),
        (ports(65), spec(SECOND, loadBalancerIP=IP), "partial"),
        (ranges(3), annotated(SECOND, "address-count", "2"), "partial"),
        (annotated(POOL, "reuse-after", "1h"), {}, "partial"),
        ({}, annotated(SECOND, "metallb.io/loadBalancerIPs", "none"), "partial"),
        (ranges(2), assigned(SECOND, "fd00::1"), "partial"),
    ],
    ids=["8 ranges", "9 ranges", "64 ports", "65 ports", "several", "rules", "malformed", "IPv6"],
)
@in_virtual_time
async def test_a_record_says_if_it_has_too_little_for_a_replay(given, wish, flags, log):
    [record] = await decisions_after(log, given, joined(service("www"), wish))
    assert record["inputs"].get("flags") == flags


@in_virtual_time
async def test_the_loss_of_an_address_has_its_cause(log):
    [record] = await decisions_after(log, {}, spec(POOL, addresses=[f"{SECOND_IP}/32"]))
    assert record["text"] == f'"{IP}" is not allowed in config'
