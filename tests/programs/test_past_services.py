"""What `--at` says about Services that have ended, got another address, or moved together."""

import asyncio

import pytest
from tests.fakes.memory_api import merge
from tests.programs.cluster import SPEAKERS, bare, run_programs, running
from tests.programs.manifests import served
from tests.programs.night import NODES, Output, now, watched_night
from tests.programs.objects import (
    BGP,
    FAILBACK,
    MAINTENANCE,
    PEER,
    flags,
    link,
    spec,
)
from tests.programs.places import observe
from tests.support.cluster import advertisement, pool
from tests.support.past import ask, ask_status
from tests.support.work import slow_down_passes

CLUSTER_IP = {"spec": {"type": "ClusterIP"}, "status": {"loadBalancer": None, "conditions": None}}
APART_S = 120
"""So that the fault, its end and the question are in different minutes."""

pytestmark = pytest.mark.usefixtures("memory_hosts")


@pytest.mark.parametrize(
    ("name", "change", "code", "words"),
    [
        ("late", CLUSTER_IP, "notLoadBalancer", "stopped waiting for an address"),
        ("late", {"spec": {"loadBalancerClass": "a.org/b"}}, "otherClass", "stopped waiting"),
        ("late", CLUSTER_IP, "serviceDeleted", "was deleted"),
        ("only", CLUSTER_IP, "notLoadBalancer", "the type was no longer LoadBalancer"),
    ],
)
def test_the_end_is_recorded(name, change, code, words, tmp_path):
    """A Service that stops being our load balancer leaves no open fault behind."""
    output = Output()

    async def main():
        async with watched_night(output) as night:
            night.serve("late", pool="tiny")
            await asyncio.sleep(APART_S)
            stored = night.api.objects["services"]
            changed = merge(stored["shop", name], change)
            if code == "serviceDeleted":  # and created again, which a list shows as one change
                del stored["shop", name]
            night.api.put("services", changed)
            await asyncio.sleep(APART_S)
            return now()

    options = ("--from", tmp_path, "--at", f"{run_programs(main()):%H:%M} UTC")
    output.save(tmp_path)
    answer = ask(f"shop/{name}", *options)
    assert "Still unresolved" not in answer["verdict"]
    assert (answer["code"], words in answer["verdict"]) == (code, True), answer["verdict"]
    assert ask_status(*options)["exit"] == 0


def test_a_changed_address_is_not_taken_for_a_second_one(tmp_path):
    async def renumber_and_fail():
        async with watched_night(output) as night:
            night.serve("web", loadBalancerIP="10.0.0.77")
            await asyncio.sleep(90)
            before = night.owner("web")
            await night.power_off(before)
            at = now()
            await asyncio.sleep(10)
            assert night.address("web") == "10.0.0.77"
            after = night.owner("web")
        return at, f"moved from {before} to {after}, because the speaker on {before} was silent."

    output = Output()
    at, move = run_programs(renumber_and_fail())
    output.save(tmp_path)
    assert ask("shop/web", "--from", tmp_path, "--at", f"{at:%H:%M} UTC")["verdict"].endswith(move)


def test_each_service_is_told_why_it_has_moved(monkeypatch, tmp_path):
    # A pass that needs the CPU blocks the loop, so no others can have begun ahead of a takeover.
    monkeypatch.setattr("ferrolb.speaker.program.DEFAULT_WORKERS", 1)
    output = Output()
    services = (obj for number in range(60) for obj in served(f"s{number}"))

    async def main():
        async with bare(NODES, flags("gossip", failover_time_s=3)) as cluster:
            cluster.apply(pool("a", "10.0.0.0/24"), advertisement(), *services)
            cluster.start("c1")
            await asyncio.sleep(3)
            cluster.deploy(*NODES)
            await asyncio.sleep(100)
            lost = [name for name, seen in observe(cluster).items() if seen["layer2"] == "n1"]
            slow_down_passes(monkeypatch)
            cluster.power_off("n1")
            died_at = now()
            await asyncio.sleep(20)
            output.is_closed = True
        return lost, died_at

    lost, died_at = run_programs(main())
    output.save(tmp_path)
    assert len(lost) > 6
    moments = set()
    for name in lost:
        answer = ask(name, "--from", tmp_path, "--at", f"{died_at:%H:%M} UTC")
        assert answer["code"] == "speakerSilent", answer
        moments.add(answer["change"]["at"])
        assert any("no answer for 3." in cause["text"] for cause in answer["causes"]), answer
    assert len(moments) <= 2, "each successor has announced at one moment, whenever its passes came"


def test_a_backup_route_is_told_from_an_ordinary_one(tmp_path):
    async def restart_the_only_working_speaker():
        graceful = spec(PEER, enableGracefulRestart=True)
        async with running(SPEAKERS, BGP, graceful, MAINTENANCE, for_s=APART_S) as cluster:
            await cluster.stop("n2")
            moment = now()
            await asyncio.sleep(APART_S * 2)
            return moment

    output = Output()
    moment = run_programs(restart_the_only_working_speaker())
    output.save(tmp_path)
    answer = ask("default/web", "--from", tmp_path, "--at", f"{moment:%H:%M} UTC")
    codes = ("backupRoute", "advertised")
    on_n1 = [each for each in answer["changes"] if each["node"] == "n1" and each["code"] in codes]
    assert [change["code"] for change in on_n1[-2:]] == [*codes]
    assert 'as a backup route to BGPPeer "r" on n1, because the route of n2' in on_n1[-2]["text"]


def test_a_repaired_cable_is_not_taken_for_a_returning_speaker(tmp_path):
    async def pull_and_repair():
        async with running(SPEAKERS, FAILBACK, for_s=APART_S) as cluster:
            for has_carrier in (False, True):
                moment = now()
                cluster.change(link("n1", "eth0", has_carrier=has_carrier))
                await asyncio.sleep(APART_S)
            return moment

    output = Output()
    moment = run_programs(pull_and_repair())
    output.save(tmp_path)
    answer = ask("default/web", "--from", tmp_path, "--at", f"{moment:%H:%M} UTC")
    assert "moved from n2 to n1, because n1 answered again" in answer["verdict"]


@pytest.mark.parametrize("has_other_pool", [True, False])
def test_a_namespaces_label_is_not_taken_for_an_edit_of_its_pool(has_other_pool, tmp_path):
    def label(night, **labels):
        night.apply({"kind": "Namespace", "metadata": {"name": "shop", "labels": labels}})

    async def main():
        async with watched_night(output) as night:
            label(night, team="a")
            selecting = {"namespaceSelectors": [{"matchLabels": {"team": "a"}}]}
            night.apply(pool("own", "10.0.2.0/30", serviceAllocation=selecting))
            await asyncio.sleep(10)
            night.serve("late", pool="own")
            await asyncio.sleep(10)
            if has_other_pool:
                stored = night.api.objects["services"]["shop", "late"]
                unasked = {"metadata": {"annotations": {"metallb.io/address-pool": None}}}
                night.api.put("services", merge(stored, unasked))
            await asyncio.sleep(APART_S)
            label(night)
            at = now()
            await asyncio.sleep(APART_S)
            return at

    output = Output()
    options = ("--from", tmp_path, "--at", f"{run_programs(main()):%H:%M} UTC")
    output.save(tmp_path)
    verdict = ask("shop/late", *options)["verdict"]
    assert ("was changed" in verdict, "namespace" in verdict) == (False, True), verdict


def test_an_edit_of_a_pool_is_not_blamed_for_a_services_own_request(tmp_path):
    async def main():
        async with watched_night(output) as night:
            night.apply(pool("lan", "10.0.0.10-10.0.0.100"))
            await asyncio.sleep(1)
            night.serve("web", loadBalancerIP="10.0.0.100")
            at = now()
            await asyncio.sleep(APART_S)
            return at

    output = Output()
    options = ("--from", tmp_path, "--at", f"{run_programs(main()):%H:%M} UTC")
    output.save(tmp_path)
    assert "did not match its request" in str(ask("shop/web", *options))
