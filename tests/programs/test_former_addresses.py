"""For an hour, the answers say who has had an address, and why it was lost."""

import asyncio
from datetime import timedelta

import pytest
from tests.fakes.memory_api import MemoryApi
from tests.programs.asking import containers, explain, status, survey, text_of
from tests.programs.cluster import ALL, HOLD_S, in_virtual_time, running
from tests.programs.objects import IP, POOL, SECOND, WEB, annotated, joined, service, spec

from ferrolb.diagnostics.collect import Explainer
from ferrolb.model import parse_address

pytestmark = pytest.mark.rule("ASK-1")

REQUEST = "metallb.io/loadBalancerIPs"
OTHER = spec("IPAddressPool q", addresses=["10.0.1.1/32"])
UNASKED = annotated(WEB, REQUEST, None)
FOR_OTHERS = spec(POOL, serviceAllocation={"namespaces": ["pay"]})


@pytest.fixture(autouse=True)
def stored_events(monkeypatch):
    create = MemoryApi.create

    async def keeping(server, path, body):
        if path.endswith("/events"):
            server.put("events", body)
        return await create(server, path, body)

    monkeypatch.setattr(MemoryApi, "create", keeping)


async def about(cluster, ip, *, later_s=0):
    reader = survey(cluster)
    cluster.server.server_time += timedelta(seconds=later_s)
    return text_of(await Explainer(reader).address(parse_address(ip)))


async def change(cluster, *patches):
    for patch in patches:
        cluster.change(patch)
        await asyncio.sleep(HOLD_S)


@pytest.mark.parametrize(
    ("patch", "why"),
    [
        (spec(POOL, addresses=["10.0.2.0/30"]), "no pool had that address any more"),
        (FOR_OTHERS, "namespace"),
        (annotated(WEB, REQUEST, "10.0.1.1"), "the Service asked for other addresses"),
        ({WEB: None}, "the Service was deleted"),
    ],
)
@in_virtual_time
async def test_the_former_holder_is_named_with_the_cause(patch, why):
    async with running(ALL, containers(), annotated(WEB, REQUEST, IP)) as cluster:
        await change(cluster, joined(OTHER, UNASKED))
        assert "before" not in await about(cluster, IP)
        await change(cluster, patch)
        [line] = (each for each in (await about(cluster, IP)).splitlines() if "had" in each)
        assert f"default/web had {IP} until" in line
        assert why in line
        is_there = why != "the Service was deleted"
        assert (f"default/web from {IP} to 10.0." in text_of(await status(cluster))) is is_there
        assert (f"it had {IP} until" in text_of(await explain(cluster))) is is_there
        assert "default/web" not in await about(cluster, "10.0.3.1")
        assert "default/web had" not in await about(cluster, IP, later_s=3700)


@in_virtual_time
async def test_it_is_named_beside_the_new_holder():
    async with running(ALL, containers(), annotated(WEB, REQUEST, IP)) as cluster:
        chosen = spec(POOL, serviceAllocation={"serviceSelectors": [{"matchLabels": {"a": "b"}}]})
        newcomer = {SECOND: {"metadata": {"labels": {"a": "b"}}}}
        asking = joined(service("www"), newcomer, annotated(SECOND, REQUEST, IP))
        await change(cluster, joined(OTHER, UNASKED), chosen, asking)
        text = await about(cluster, IP)
        assert (text.startswith("default/www"), f"default/web had {IP}" in text) == (True, True)


@in_virtual_time
async def test_the_former_holder_is_named_although_another_service_has_its_address():
    async with running(ALL, containers(), annotated(WEB, REQUEST, IP)) as cluster:
        moved = joined(OTHER, annotated(WEB, REQUEST, "10.0.1.1"))
        await change(cluster, moved, joined(service("www"), annotated(SECOND, REQUEST, IP)))
        await cluster.stop("c1")
        cluster.start("c1")
        await change(cluster, {})
        assert f"default/web had {IP} until" in await about(cluster, IP)
        assert f"default/web from {IP} to 10.0.1.1" in text_of(await status(cluster))
