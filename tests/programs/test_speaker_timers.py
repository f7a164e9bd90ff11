"""How long a speaker waits, and how often it asks, while something is wrong."""

import asyncio
from collections import Counter
from ipaddress import ip_address
from itertools import count, pairwise
from types import SimpleNamespace

import pytest
from tests.fakes.memory_clients import Client
from tests.fakes.memory_hosts import GATEWAY_MAC, REQUEST
from tests.fakes.memory_sockets import Echoes
from tests.programs.cluster import (
    AT_ONCE_S,
    FAILOVER_S,
    ONE_SPEAKER,
    REPORT_S,
    RETURN_S,
    SPEAKERS,
    WARNING_S,
    in_virtual_time,
    running,
)
from tests.programs.objects import (
    BFD,
    BGP,
    IP,
    KEEPING,
    NO_GOSSIP,
    NO_PROBES,
    PING,
    POOL,
    SLOW_FAILOVER,
    WEB,
    assigned,
    condition,
    flags,
    joined,
    link,
    node,
    pod_ip,
    pods,
    service,
    spec,
)
from tests.programs.periods import period_s, times_of

from ferrolb.platform import clock
from ferrolb.platform.kube import UnreachableError
from ferrolb.platform.net import KUBELET_PORT
from ferrolb.protocols.arp_ndp import ArpPacket, encode_arp
from ferrolb.speaker.layer2.leftovers import LeftoverAddresses
from ferrolb.speaker.members.membership import Members


def recreate_service(cluster):
    again = {WEB: cluster.described_with({})[WEB]}
    cluster.server.events.clear()
    cluster.change({WEB: None})
    cluster.change(again)


@pytest.fixture
def noted_echoes(monkeypatch):
    send = Echoes.send

    def note(echoes, ip):
        echoes.host.note(f"echo {ip}")
        send(echoes, ip)

    monkeypatch.setattr(Echoes, "send", note)


@in_virtual_time
async def test_a_missing_speaker_is_dialled_every_five_seconds_and_reported_after_three(
    monkeypatch,
):
    joins = []
    monkeypatch.setattr(
        "ferrolb.platform.net.GossipDriver.join", lambda *_: joins.append(clock.now())
    )
    async with running(ONE_SPEAKER, node("n2"), NO_PROBES, for_s=0) as cluster:
        while "fact n1 node" not in await cluster.after(0.5):
            pass
        assert "fact n1 unreached" not in await cluster.after(2)
        assert "fact n1 unreached.node=n2" in await cluster.after(2)
        await asyncio.sleep(WARNING_S)
        assert period_s(joins) == 5


@in_virtual_time
async def test_a_speaker_that_may_not_list_pods_announces_nothing_and_keeps_trying():
    async with running(ONE_SPEAKER, SLOW_FAILOVER, for_s=0) as cluster:
        cluster["n1"].api.forbidden = {"pods"}
        assert (await cluster.after(60)).owners == []
        first, second, *_, before, last = times_of("list pods", cluster["n1"])
        assert second - first <= 0.2
        assert 15 / 2 <= last - before <= 15
        cluster["n1"].api.forbidden = {"get pods"}
        assert "status layer2 web n1" in await cluster.after(15 + REPORT_S)


@in_virtual_time
async def test_speakers_that_start_together_wait_a_second_for_an_unready_one():
    async with running(SPEAKERS, NO_PROBES, for_s=0) as cluster:
        cluster["n2"].has_healthy_proxy = False
        assert (await cluster.after(1 - AT_ONCE_S)).owners == []
        assert (await cluster.after(1)).owners == ["n1"]


@in_virtual_time
async def test_a_failed_node_that_returns_with_metallb_is_recorded_as_back(log, monkeypatch):
    """MetalLB's speaker sends no messages of its own, so only the gossip tells that it lives."""

    def states_of_n1():
        records = (line["record"] for line in log("info", "decision"))
        return [one["state"] for one in records if (one["by"], one.get("name")) == ("n2", "n1")]

    async with running(SPEAKERS, NO_PROBES, for_s=2 * REPORT_S) as cluster:
        cluster.unplug("n1")
        cluster.kill("n1")
        await asyncio.sleep(FAILOVER_S + 10)
        assert states_of_n1() == ["silent"]
        cluster.change(SLOW_FAILOVER)
        monkeypatch.setattr(Members, "send", lambda *_, **__: None)
        cluster["n1"].is_killed = False
        cluster.plug("n1")
        cluster.start("n1")
        await asyncio.sleep(REPORT_S)
        assert states_of_n1() == ["silent", "back"]


@in_virtual_time
async def test_another_key_is_reported_for_longer_than_the_minute_between_two_joins():
    async with running(ONE_SPEAKER, SLOW_FAILOVER, flags("gossip", secret=b"one")) as cluster:
        cluster.change(node("n2"), flags("gossip", secret=b"two"))
        cluster.start("n2")
        await asyncio.sleep(1)
        await cluster.stop("n2")
        assert "fact n1 gossip.hearsOtherKey" in await cluster.after(65)
        assert "fact n1 gossip.hearsOtherKey" not in await cluster.after(15)


@in_virtual_time
async def test_a_silent_api_server_counts_as_gone_after_three_seconds(monkeypatch):
    async def never(*_):
        await asyncio.Event().wait()

    lacking = "gauge n2 ferrolb_gossip_member_without_api"
    async with running(SPEAKERS, SLOW_FAILOVER) as cluster:
        cluster["n1"].api.cut()
        cluster["n1"].api.mend()
        await asyncio.sleep(REPORT_S)  # a test that succeeds delays the next for only a second
        monkeypatch.setattr(Client, "list_page", never)
        cluster["n1"].api.cut()
        assert lacking not in await cluster.after(3 - AT_ONCE_S)
        assert lacking in await cluster.after(2 * AT_ONCE_S)


@in_virtual_time
async def test_a_status_that_a_backup_brings_back_is_deleted_again():
    async with running(ONE_SPEAKER, NO_GOSSIP) as cluster:
        statuses = cluster.server.objects["servicel2statuses"]
        backup = dict(statuses)
        cluster["n1"].api.stall("servicel2statuses")
        cluster.change(pods())
        assert "status" not in await cluster.after(AT_ONCE_S)
        cluster["n1"].api.cut()
        cluster.server._history["servicel2statuses"].clear()
        statuses.update(backup)
        cluster["n1"].api.mend()
        assert "status" not in await cluster.after(2 * RETURN_S)


@in_virtual_time
async def test_lists_after_an_outage_are_spread_over_a_tenth_of_a_second_for_each_node():
    nodes = {f"Node spare{n}": {} for n in range(100)}
    async with running(ONE_SPEAKER, NO_GOSSIP, nodes) as cluster:
        api = cluster["n1"].api
        began = clock.now()
        api.cut()
        api.mend()
        await asyncio.sleep(60)
        last_s = max(at for at, made in api.requests if made.startswith("list")) - began
        assert 10 / 2 < last_s < 10 + RETURN_S


@in_virtual_time
async def test_a_recreated_service_without_a_router_has_ten_seconds_again():
    async with running(ONE_SPEAKER, BGP, NO_PROBES, for_s=0) as cluster:
        cluster.router.refuse("n1")
        assert "event Service web Warning notAnnounced" in await cluster.after(WARNING_S)
        recreate_service(cluster)
        assert "event" not in await cluster.after(10 - AT_ONCE_S)
        assert "event Service web Warning notAnnounced" in await cluster.after(REPORT_S)


@in_virtual_time
async def test_a_hung_bfd_process_does_not_use_up_the_pods_two_seconds():
    async with running(ONE_SPEAKER, BGP, BFD) as cluster:
        cluster["n1"].bfd.is_running = False
        ended = cluster.stop("n1")
        await asyncio.sleep(1.5)
        assert not ended.done()
        await asyncio.sleep(AT_ONCE_S)
        assert ended.done()


@in_virtual_time
async def test_a_broken_proxy_is_asked_again_after_a_second():
    async with running(ONE_SPEAKER, NO_PROBES) as cluster:
        cluster["n1"].has_healthy_proxy = False
        cluster.change(condition("n1", "Ready", "False"))
        await asyncio.sleep(30 + WARNING_S)  # until it cannot be a restart
        assert period_s(cluster["n1"].calls["has_healthy_proxy"]) == 1 + 0.25


@in_virtual_time
async def test_a_pod_without_a_route_gets_three_quick_echoes(noted_echoes):
    async with running(SPEAKERS, for_s=2 * REPORT_S) as cluster:
        cluster["n1"].has_pod_routes = False
        await asyncio.sleep(REPORT_S)
        first, _, third, *_ = cluster["n1"].calls[f"echo {pod_ip('n2')}"]
        assert third - first < 0.1


@in_virtual_time
async def test_a_node_with_connections_and_no_speaker_is_pinged_twice_a_second(noted_echoes):
    async with running(SPEAKERS, KEEPING, SLOW_FAILOVER) as cluster:
        await cluster.stop("n1")
        assert f"rule n2 pass {IP} to 10.0.9.1" in await cluster.after(WARNING_S)
        assert period_s(cluster["n2"].calls["echo 10.0.9.1"]) == 0.5


@in_virtual_time
async def test_slow_writes_delay_the_next_rules_for_half_a_second(monkeypatch):
    slow = SimpleNamespace(process_time=count().__next__)
    monkeypatch.setattr("ferrolb.speaker.kernel_rules.reconciler.time", slow)
    async with running(ONE_SPEAKER, NO_GOSSIP) as cluster:
        cluster.change(PING)
        await asyncio.sleep(AT_ONCE_S)
        cluster.change(pods())
        assert "rule n1 ping" in await cluster.after(AT_ONCE_S)
        assert "rule n1 ping" not in await cluster.after(AT_ONCE_S)


@in_virtual_time
async def test_a_changed_arp_ignore_is_noticed_within_ten_seconds(monkeypatch):
    arp_ignore = 1
    monkeypatch.setitem(
        LeftoverAddresses.__init__.__kwdefaults__, "arp_ignore", lambda _: arp_ignore
    )
    ipvs = link("n1", "kube-ipvs0", f"{IP}/32", is_noarp=True)
    async with running(ONE_SPEAKER, NO_GOSSIP, ipvs) as cluster:
        assert "event * addressClaimed" not in await cluster.after(0)
        arp_ignore = 0
        assert "event * addressClaimed" in await cluster.after(10)


@in_virtual_time
async def test_a_new_service_learns_within_a_second_of_two_nics_on_a_segment():
    twin = link("n1", "eth1", "10.0.8.1/16", segment="eth0")
    async with running(ONE_SPEAKER, NO_GOSSIP, twin, for_s=WARNING_S) as cluster:
        for _ in range(2):
            recreate_service(cluster)
            sight = await cluster.after(1 + AT_ONCE_S)
            assert "event Service web * interfacesInOneSubnet" in sight
            assert "event Service web Normal nodeAssigned" in sight


@in_virtual_time
async def test_a_node_keeps_its_address_for_a_minute_by_default():
    async with running(SPEAKERS, NO_PROBES) as cluster:
        await cluster.stop("n1")
        assert (await cluster.after(60 - REPORT_S)).owners == []
        assert (await cluster.after(REPORT_S + AT_ONCE_S)).owners == ["n2"]


@in_virtual_time
async def test_a_failed_report_of_silent_nodes_is_repeated_ever_more_slowly(monkeypatch):
    tries = []

    def refuse(*_):
        tries.append(clock.now())
        raise UnreachableError("connection refused")

    monkeypatch.setattr("ferrolb.speaker.members.silence_reporter.connect", refuse)
    async with running(ONE_SPEAKER, flags("speaker", drops_dead_endpoints=True)):
        assert tries[1] - tries[0] <= 0.05 < tries[-1] - tries[-2]


@in_virtual_time
async def test_the_own_kubelet_is_checked_every_two_seconds():
    async with running(ONE_SPEAKER, NO_PROBES, for_s=2 * REPORT_S) as cluster:
        assert period_s(cluster["n1"].calls[f"connect 10.0.9.1:{KUBELET_PORT}"]) == 2


@in_virtual_time
async def test_many_probes_leave_in_bursts_of_16_with_pauses_of_two_milliseconds():
    ips = {f"s{number}": f"10.0.0.{number}" for number in range(10, 16)}
    more = [joined(service(name), assigned(f"Service default/{name}", ips[name])) for name in ips]
    more += [node("n3"), spec(POOL, addresses=["10.0.0.0/24"])]
    async with running((*SPEAKERS, "n3"), *more) as cluster:
        await asyncio.sleep(WARNING_S)
        cluster["n1"].passes_probes = False
        await asyncio.sleep(WARNING_S)
        calls = cluster["n2"].calls
    bursts = Counter(sorted(at for call in calls if call.startswith("probe") for at in calls[call]))
    assert max(bursts.values()) == 16
    assert min(later - at for at, later in pairwise(bursts)) == pytest.approx(0.002)


@in_virtual_time
async def test_a_claimant_is_looked_up_among_the_nodes_ten_times_a_second(monkeypatch):
    lookups = []

    def no_addresses(_mac):
        lookups.append(clock.now())
        return []

    monkeypatch.setattr("ferrolb.speaker.members.component.addresses_of", no_addresses)
    ip = ip_address(IP).packed
    claim = encode_arp(ArpPacket(b"\xff" * 6, GATEWAY_MAC, REQUEST, GATEWAY_MAC, ip, bytes(6), ip))
    async with running(ONE_SPEAKER, NO_PROBES) as cluster:
        for _ in range(100):
            cluster.network.carry("eth0", claim)
            await asyncio.sleep(0.01)
    assert 9 <= len(lookups) <= 10


@in_virtual_time
async def test_a_node_that_has_long_been_silent_is_pinged_twice_a_second(noted_echoes):
    async with running(SPEAKERS) as cluster:
        cluster.change(pods())
        cluster.power_off("n1")
        await asyncio.sleep(20)
        cluster["n2"].calls.clear()
        await asyncio.sleep(5)
        assert period_s(cluster["n2"].calls["echo 10.0.9.1"]) == 0.5
        cluster.change({"Node n1": None})
        await asyncio.sleep(REPORT_S)
        cluster["n2"].calls.clear()
        await asyncio.sleep(5)
        assert not cluster["n2"].calls["echo 10.0.9.1"]
