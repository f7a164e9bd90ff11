"""What a whole controller answers to the requests for its webhooks."""

import asyncio
import json

import pytest
from tests.programs.cluster import AT_ONCE_S, CONTROLLER, in_virtual_time, running
from tests.programs.controller.requests import OUTAGE, outage, pauses_between
from tests.programs.objects import (
    CALLED,
    IP,
    POOL,
    TWO_ADDRESSES,
    WEB,
    WEBHOOKS,
    annotated,
    empty_object,
    flags,
    spec,
)
from tests.support.webhook_caller import review

from ferrolb.controller.webhook import WebhookOptions, app
from ferrolb.platform import clock
from ferrolb.platform.kube import ForbiddenError

SERVED = flags("controller", webhooks=WebhookOptions()) | {WEBHOOKS: {"webhooks": [CALLED]}}
POOLS = "/validate-metallb-io-v1beta1-ipaddresspool"
FREE = "192.0.2.0/24"


def part(body, **more):
    return {"type": "http.request", "body": body, **more}


async def request(cluster, *messages, path=POOLS, method="POST"):
    """Send these ASGI messages and then nothing; return the status, and the JSON or text."""
    incoming, sent = asyncio.Queue(), asyncio.Queue()
    for message in messages:
        incoming.put_nowait(message)
    await cluster["c1"].webhooks({"path": path, "method": method}, incoming.get, sent.put)
    start, end = sent.get_nowait(), sent.get_nowait()
    assert (start["type"], end["type"]) == ("http.response.start", "http.response.body")
    headers = dict(start["headers"])
    assert int(headers[b"content-length"]) == len(end["body"])
    decode = {b"application/json": json.loads, b"text/plain": bytes.decode}
    return start["status"], decode[headers[b"content-type"]](end["body"])


async def admit(cluster, addresses, key="IPAddressPool new"):
    new = empty_object(key) | {"spec": {"addresses": [addresses]}}
    body = json.dumps(review(new, old=cluster.get(key))).encode()
    status, answer = await request(
        cluster,
        part(body[:1], more_body=True),
        part(body[1:], more_body=True),
        {"type": "http.request"},
    )
    assert status == 200
    return answer["response"]


@in_virtual_time
async def test_a_pool_is_compared_with_those_of_the_own_namespace():
    elsewhere = spec("IPAddressPool default/theirs", addresses=[FREE])
    async with running(CONTROLLER, SERVED, elsewhere) as cluster:
        assert (await admit(cluster, FREE))["allowed"]
        assert "overlaps" in (await admit(cluster, f"{IP}/32"))["status"]["message"]


@in_virtual_time
async def test_an_edit_that_divides_the_addresses_of_a_service_gets_a_warning():
    two = annotated(WEB, "address-count", "2")
    async with running(CONTROLLER, SERVED, TWO_ADDRESSES, two) as cluster:
        assert "default/web" in str((await admit(cluster, f"{IP}/32", POOL))["warnings"])
        assert "default/web" not in str(await admit(cluster, "10.0.0.0/24", POOL))


@in_virtual_time
async def test_a_peer_is_converted():
    peer = empty_object("BGPPeer r") | {"spec": {"myASN": 64500}}
    asked = {"uid": "u", "desiredAPIVersion": "metallb.io/v1beta1", "objects": [peer]}
    async with running(CONTROLLER, SERVED) as cluster:
        body = json.dumps({"request": asked}).encode()
        _, answer = await request(cluster, part(body), path="/convert")
        [converted] = answer["response"]["convertedObjects"]
        assert converted["apiVersion"] == "metallb.io/v1beta1"


@in_virtual_time
async def test_what_is_no_review_is_told_why():
    async with running(CONTROLLER, SERVED) as cluster:
        assert await request(cluster, path="/other") == (404, "Not Found")
        assert await request(cluster, method="GET") == (405, "Method Not Allowed")
        ended = {"type": "http.disconnect"}
        assert await request(cluster, ended) == (400, "the request ended early")
        began = clock.now()
        assert await request(cluster) == (408, "no body in 5 s")
        assert clock.now() - began == pytest.approx(5)
        for body, why in (
            (b"{", "not JSON"),
            (b'"\xff"', "not JSON"),
            (b"{}", "no AdmissionReview"),
        ):
            _, answer = await request(cluster, part(body))
            assert f"the body is {why}" in answer["response"]["status"]["message"]


@in_virtual_time
async def test_bodies_are_limited_singly_and_together():
    largest = part(bytes(app.MAX_BODY_BYTES), more_body=True)
    async with running(CONTROLLER, SERVED) as cluster:
        assert await request(cluster, largest, part(b" ")) == (413, f"more than {16 * 2**20} bytes")
        unfinished = asyncio.gather(*(request(cluster, largest) for _ in range(4)))
        await asyncio.sleep(AT_ONCE_S)
        assert await request(cluster, part(b" ")) == (503, "too many requests at once")
        assert {status for status, _ in await unfinished} == {408}
        assert (await admit(cluster, FREE))["allowed"]


@pytest.mark.parametrize(
    ("fault", "cause", "pauses_s"),
    [
        ({"error": outage()}, OUTAGE, {0.2}),
        ({"error": ForbiddenError("by a proxy", code=403)}, "by a proxy", {0.2}),
        ({"delay_s": 60}, "no answer in 4 s", set()),
    ],
)
@in_virtual_time
async def test_a_list_that_fails_for_four_seconds_refuses_the_object(
    fault, cause, pauses_s, disturb
):
    async with running(CONTROLLER, SERVED) as cluster:
        disturb(cluster, "list_page", "/ipaddresspools", **fault)
        cluster["c1"].api.requests.clear()
        began = clock.now()
        status = (await admit(cluster, FREE))["status"]
        assert status["message"] == f"{cause}\nfailed to get existing IPAddressPool objects"
        assert clock.now() - began == pytest.approx(4)
        assert set(pauses_between("list ipaddresspools", cluster)) == pauses_s


@in_virtual_time
async def test_a_kind_without_right_or_definition_has_no_objects():
    async with running(CONTROLLER, SERVED) as cluster:
        cluster["c1"].api.forbidden = {"ipaddresspools"}
        assert (await admit(cluster, f"{IP}/32"))["allowed"]
        cluster.server.undefined = {"ipaddresspools"}
        assert (await admit(cluster, f"{IP}/32"))["allowed"]


@in_virtual_time
async def test_validations_take_turns_and_one_that_lasts_over_four_seconds_admits(monkeypatch):
    async with running(CONTROLLER, SERVED) as cluster:
        monkeypatch.setattr(asyncio, "to_thread", lambda work: asyncio.sleep(3, work()))
        first, second = await asyncio.gather(admit(cluster, "none"), admit(cluster, "none"))
        assert not first["allowed"]
        assert second["allowed"]
        assert "in time" in second["warnings"][0]
