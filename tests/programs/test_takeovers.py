"""A node with many addresses dies, and the passes of the other speakers are slow."""

import asyncio
import tomllib
from pathlib import Path

import pytest
from tests.fakes.memory_hosts import ARP, REQUEST, read_arp
from tests.fakes.memory_sockets import GroupMemberships
from tests.programs.cluster import FAILOVER_S, REPORT_S, in_virtual_time, running
from tests.programs.objects import (
    BGP,
    LAYER2,
    NO_PROBES,
    POOL,
    SELECTED,
    assigned,
    flags,
    joined,
    labelled,
    node,
    pods,
    service,
    spec,
)
from tests.programs.places import announcers
from tests.support.work import SLOW_PASS_S, counting, slow_down_passes

from ferrolb.platform import clock

CEILINGS = tomllib.loads((Path(__file__).parents[1] / "ceilings.toml").read_text())
SPEAKERS = ("n1", "n2", "n3")
SERVICES = 75
"""One slow pass for each of those that move takes over a second."""

MANY = joined(
    node("n3"),
    spec(POOL, addresses=["10.0.0.0/23"]),
    *(
        joined(
            service(f"s{number}"),
            pods("n2", "n3", of=f"s{number}"),
            assigned(f"Service default/s{number}", f"10.0.1.{number}"),
        )
        for number in range(SERVICES)
    ),
)
ALSO_ROUTED = BGP | {LAYER2: {"spec": {}}}


@pytest.mark.parametrize(
    ("failover_s", "also"),
    [(0.3, {}), (3, {}), (10, {}), (10, ALSO_ROUTED)],
    ids=["pings first", "suspicion first", "the gossip's verdict first", "with BGP"],
)
@in_virtual_time
async def test_the_frames_do_not_wait_for_the_passes(failover_s, also, monkeypatch):
    timing = flags("gossip", failover_time_s=failover_s)
    async with running(SPEAKERS, MANY, also, timing, for_s=8) as cluster:
        lost = {ip for ip, names in announcers(cluster).items() if "n1" in names}
        slow_down_passes(monkeypatch)
        cluster.unplug("n1")
        died_at = clock.now()
        sight = await cluster.after(failover_s + 2 * SERVICES * SLOW_PASS_S + REPORT_S)
        moves = announcers(cluster, since=died_at)
        assert len(lost) > 20
        assert {len(moves[ip]) for ip in lost} == {1}
        assert max(at for ip in lost for at in moves[ip].values()) < failover_s + 1

        counts = sight.matching("count n* ferrolb_layer2_failover_seconds_count()=")
        assert sum(int(line.split("=")[1]) for line in counts) == len(lost)
        assert len(sight.matching("status layer2 * n2", "status layer2 * n3")) == SERVICES + 1


@in_virtual_time
async def test_no_address_is_announced_twice_before_all_are_announced_once(monkeypatch):
    monkeypatch.setattr("ferrolb.decisions.failover.batches.PIECE", 1)
    async with running(SPEAKERS, MANY, NO_PROBES, for_s=8) as cluster:
        slow_down_passes(monkeypatch)
        cluster.unplug("n1")
        sent = len(cluster.network.frames)
        await asyncio.sleep(FAILOVER_S + 5)
        frames = (frame for _, name, frame in cluster.network.frames[sent:] if name == "n2")
        requests = [read_arp(frame) for frame in frames if frame[12:14] == ARP]
        ips = [
            source for kind, _, source, target in requests if (kind, source) == (REQUEST, target)
        ]
        firsts = [*dict.fromkeys(ips)]
        assert len(ips) > len(firsts) > 10
        assert ips[: len(firsts)] == firsts


@in_virtual_time
async def test_the_gossips_later_verdict_decides_no_moved_address_again():
    timing = flags("gossip", failover_time_s=0.3)
    async with running(
        SPEAKERS, node("n3"), dual_stack_on_n1(30), NO_PROBES, timing, for_s=20
    ) as cluster:
        before = passes_in(await cluster.after(0))
        cluster.unplug("n1")
        after = passes_in(await cluster.after(15))
    for old, new in zip(before, after, strict=True):
        assert 1 <= (new - old) / 30 <= CEILINGS["quick_death"]["passes"]


def passes_in(sight):
    lines = [
        sight.matching(f"count {name} metallb_k8s_client_updates_total()=*")
        for name in ("n2", "n3")
    ]
    return [int(line.split("=")[1]) for [line] in lines]


def dual_stack_on_n1(count):
    preferred = [{"weight": 1, "preference": SELECTED[0]}]
    services = (
        joined(
            service(
                f"s{n}", ipFamilyPolicy="RequireDualStack", clusterIPs=["10.96.0.1", "fd96::1"]
            ),
            assigned(f"Service default/s{n}", f"10.0.1.{n}", f"fd00::{n}"),
        )
        for n in range(count)
    )
    return joined(
        spec(POOL, addresses=["10.0.0.0/23", "fd00::/112"]),
        spec(LAYER2, preferredNodeSelectors=preferred),
        labelled("Node n1"),
        *services,
    )


@in_virtual_time
async def test_no_cost_grows_faster_than_the_addresses(monkeypatch):
    timing = flags("gossip", failover_time_s=0.3)  # or the pings would dilute the growth
    compared = []

    def compare(memberships, wanted, *, among=None, sync=GroupMemberships.sync):
        compared.extend(wanted if among is None else among)
        return sync(memberships, wanted)

    async def lines_for(count):
        compared.clear()
        async with running(
            SPEAKERS[:2], dual_stack_on_n1(count), NO_PROBES, timing, for_s=8
        ) as cluster:
            cluster.unplug("n1")
            died_at = clock.now()
            with counting() as work:
                await asyncio.sleep(1)
            assert len(announcers(cluster, since=died_at)) > count
            return work.lines

    monkeypatch.setattr(GroupMemberships, "sync", compare)
    few, many = await lines_for(12), await lines_for(120)
    assert many / few <= CEILINGS["many"]["growth"]
    assert 1 <= len(compared) / 120 <= CEILINGS["many"]["multicast_groups"]
