"""A speaker answers on a Pod's link only while an advertisement names it."""

import asyncio

import pytest
from tests.programs.cluster import bare, in_virtual_time
from tests.programs.manifests import served
from tests.programs.objects import (
    IP,
    link,
)
from tests.support.cluster import advertisement, pool

OF_POD = "lxc0123456789ab"
SETTLE_S = 15


@pytest.mark.parametrize(
    ("name", "named_before", "named_after", "answers"),
    [
        (OF_POD, [], [], False),
        (OF_POD, [OF_POD], [OF_POD], True),
        (OF_POD, [], [OF_POD], True),
        (OF_POD, [OF_POD], [], False),
        ("eth7", [], [], True),
        ("eth7", ["eth7"], ["eth7"], True),
    ],
)
@in_virtual_time
async def test_a_new_veth(name, named_before, named_after, answers):
    async with bare(["n1"]) as cluster:
        cluster.apply(pool("a", f"{IP}/32"), advertisement(interfaces=named_before), *served("web"))
        cluster.start("c1")
        cluster.deploy("n1")
        await asyncio.sleep(SETTLE_S)
        cluster.change(link("n1", name, kind="veth"))
        if named_after != named_before:
            cluster.apply(advertisement(interfaces=named_after))
        assert (f"answer {IP} by n1 {name}" in await cluster.after(SETTLE_S)) == answers
