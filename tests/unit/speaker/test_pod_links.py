"""A speaker answers on a Pod's link only while an advertisement names it."""

import asyncio
from ipaddress import ip_address

import pytest
from tests.fakes.memory_segment import replace_sockets_with_segment
from tests.fakes.pod_links import with_pod_links
from tests.fakes.virtual_time import run_virtual
from tests.support.cluster import advertisement, pool
from tests.support.fast_cluster import fast_cluster, served
from tests.support.frames import question_of_client

from ferrolb.protocols.arp_ndp import Reply

OF_POD = "lxc0123456789ab"
QUESTION = question_of_client(ip_address("10.0.0.1"))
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
def test_a_new_veth(monkeypatch, name, named_before, named_after, answers):
    replace_sockets_with_segment(monkeypatch)
    links = with_pod_links(monkeypatch)
    objects = (pool("a", "10.0.0.1/32"), advertisement(interfaces=named_before), *served("web"))

    async def main():
        async with fast_cluster(["n1"], objects) as cluster:
            cluster.start_speaker("n1")
            await asyncio.sleep(SETTLE_S)
            index = links[1].add(name)
            if named_after != named_before:
                cluster.apply(advertisement(interfaces=named_after))
            await asyncio.sleep(SETTLE_S)
            return cluster.network.frames[1].receive(index, QUESTION)

    assert isinstance(run_virtual(main()), Reply) == answers
