"""What a change costs a whole speaker and a whole controller, counted in lines and calls."""

import asyncio
from contextlib import asynccontextmanager
from functools import cache

import pytest
from tests.fakes.memory_api import merge
from tests.fakes.memory_hosts import HOST
from tests.programs.cluster import bare, in_virtual_time, run_programs
from tests.programs.manifests import FROM_POOL
from tests.programs.objects import (
    NO_GOSSIP,
    SLOW_FAILOVER,
    condition,
    flags,
)
from tests.programs.places import answering, observe
from tests.support.announcing import match
from tests.support.cluster import advertisement, node, pool, service
from tests.support.work import counting

from ferrolb.model import MAINTENANCE_ANNOTATION
from ferrolb.speaker.layer2.services import ServiceAnnouncer

SETTLE_S = 15
DECIDING = "ServiceAnnouncer.reconcile"
REPEATED = (
    DECIDING,
    "View.__post_init__",
    "ConfigurationReviewer._find",
    "UnannouncedWarner._update",
    "Engine.converge",
)
"""What goes through all Nodes, or is done for each Service."""

POOL = pool("p", "10.0.0.0/20")

pytestmark = pytest.mark.usefixtures("memory_hosts")


def worker(name, **labels):
    return node(name, **{"zone": "a", "rack": "1", **labels})


def endpoints(name, *nodes):
    labels = {"kubernetes.io/service-name": name}
    return {
        "kind": "EndpointSlice",
        "metadata": {"namespace": "default", "name": name, "labels": labels},
        "ports": [{"port": 8080}],
        "endpoints": [{"nodeName": one} for one in nodes],
    }


def fill(cluster, *, nodes, services, policy="Cluster", homes=("n1",)):
    """Only n1 is to get a speaker. Advertisements select by `zone`, and nothing by `rack`."""
    cluster.apply(POOL)
    cluster.apply(advertisement(nodeSelectors=[match(zone="a")]))
    for number in range(nodes):
        cluster.apply(worker(f"n{number}"))
    for number in range(services):
        one = service(f"s{number}", annotations={FROM_POOL: "p"}, externalTrafficPolicy=policy)
        status = {"loadBalancer": {"ingress": [{"ip": f"10.0.1.{number}"}]}}
        spec = {"clusterIPs": ["10.96.0.1"]}
        cluster.server.put("services", merge(one, {"spec": spec, "status": status}))
        cluster.apply(endpoints(f"s{number}", *homes))


@asynccontextmanager
async def running(*, has_gossip=True, has_controller=True, heeds_cordons=None, **objects):
    cordons = flags("speaker", cordon_is_maintenance=heeds_cordons)
    async with bare(("n1", "n2"), SLOW_FAILOVER if has_gossip else NO_GOSSIP, cordons) as cluster:
        fill(cluster, **objects)
        if has_controller:
            cluster.start("c1")
        cluster.deploy("n1")
        await asyncio.sleep(SETTLE_S)
        yield cluster


def work_of(*changes, nodes=5, services=3, **options):
    """Return the work for the last of these objects."""

    async def main():
        async with running(nodes=nodes, services=services, **options) as cluster:
            for one in changes[:-1]:
                cluster.apply(one)
                await asyncio.sleep(SETTLE_S)
            with counting() as work:
                cluster.apply(changes[-1])
                await asyncio.sleep(SETTLE_S + 0.25)  # not at the moment of a periodic task
        return work

    return run_programs(main())


def repeated(work):
    return {name: work.calls[name] for name in REPEATED if work.calls[name]}


IRRELEVANT = {
    "label": worker("n2", rack="2"),
    "annotation": merge(worker("n2"), {"metadata": {"annotations": {"example.com/turn": "2"}}}),
    "cordon": worker("n2") | {"spec": {"unschedulable": True}},
    "heartbeat": worker("n2"),
    "other endpoints": endpoints("inner", "n2"),
    "same endpoints": endpoints("s0", "n1"),
    "pool's annotation": merge(POOL, {"metadata": {"annotations": {"example.com/turn": "2"}}}),
}


@pytest.mark.parametrize("has_gossip", [True, False])
@pytest.mark.parametrize("change", IRRELEVANT)
def test_irrelevant_change_repeats_nothing(change, has_gossip):
    heeds_cordons = False if change == "cordon" else None
    work = work_of(IRRELEVANT[change], has_gossip=has_gossip, heeds_cordons=heeds_cordons)
    assert repeated(work) == {}


def test_endpoints_of_a_headless_service_never_reach_the_speaker():
    plain = endpoints("inner", "n2")
    headless = merge(plain, {"metadata": {"labels": {"service.kubernetes.io/headless": ""}}})
    decoded = [
        work_of(one, has_controller=False).calls["decode_endpoint_slice"]
        for one in (plain, headless)
    ]
    assert decoded == [1, 0]


def test_relevant_change_repeats_each_thing_that_is_counted():
    assert repeated(work_of(pool("p", "10.0.0.0/19"))).keys() == set(REPEATED)


def test_unused_label_costs_the_same_among_any_number_of_nodes():
    few, many = (work_of(IRRELEVANT["label"], nodes=count).lines for count in (5, 500))
    assert many < few + 500


def test_unused_label_of_the_own_node_decides_no_service_again():
    assert work_of(worker("n1", rack="2")).calls[DECIDING] == 0


@pytest.mark.parametrize(("has_gossip", "passes"), [(True, 0), (False, 3)])
def test_readiness_counts_only_without_gossip(has_gossip, passes):
    async def main():
        async with running(nodes=5, services=3, has_gossip=has_gossip) as cluster:
            with counting() as work:
                cluster.change(condition("n1", "Ready", "Unknown"))
                await asyncio.sleep(SETTLE_S)
        return work

    assert run_programs(main()).calls[DECIDING] == passes


@pytest.mark.parametrize(("has_gossip", "passes"), [(True, 0), (False, 3)])
@pytest.mark.parametrize("change", [worker("n9"), worker("n2", zone="b")], ids=["new", "label"])
def test_node_without_a_speaker_counts_only_without_gossip(change, has_gossip, passes):
    assert work_of(change, has_gossip=has_gossip).calls[DECIDING] == passes


def test_node_whose_speaker_has_left_still_counts():
    """Another node may be answering in its name."""

    async def main():
        async with running(nodes=5, services=3) as cluster:
            cluster.deploy("n2")
            await asyncio.sleep(SETTLE_S)
            cluster.stop("n2")
            await asyncio.sleep(SETTLE_S)
            with counting() as work:
                cluster.apply(worker("n2", zone="b"))
                await asyncio.sleep(SETTLE_S)
        return work

    assert run_programs(main()).calls[DECIDING] >= 3


def test_label_counts_while_a_selector_uses_it():
    by_rack = advertisement(nodeSelectors=[match(rack="1")])
    work = work_of(by_rack, worker("n1", rack="2"))
    assert work.calls[DECIDING] == 3
    assert work.calls["ConfigurationReviewer._find"]
    assert (
        repeated(work_of(by_rack, worker("n2", rack="3"), worker("n2", rack="3", zone="b"))) == {}
    )


@pytest.mark.parametrize("selecting", ["BGPPeer", "BGPAdvertisement"])
@in_virtual_time
async def test_node_in_maintenance_withdraws_its_routes_once_a_label_selects_another(selecting):
    specs = {"BGPPeer": {"myASN": 1, "peerASN": 1, "peerAddress": "10.9.0.1"}}
    leaving = {"metadata": {"annotations": {MAINTENANCE_ANNOTATION: "true"}}}
    async with running(nodes=3, services=1) as cluster:
        cluster.add_router("10.9.0.1", asn=1)
        for kind in ("BGPPeer", "BGPAdvertisement"):
            selectors = [match(uplink="yes")] if kind == selecting else []
            one = advertisement(**specs.get(kind, {}), nodeSelectors=selectors)
            cluster.apply(one | {"kind": kind})
        cluster.apply(merge(worker("n1", uplink="yes"), leaving))
        cluster.deploy("n2")
        for labels, announcing in (({}, "n1"), ({"uplink": "yes"}, "n2"), ({}, "n1")):
            cluster.apply(worker("n2", **labels))
            await asyncio.sleep(SETTLE_S)
            assert list(observe(cluster)["default/s0"]["bgp"]) == [announcing]


@pytest.mark.parametrize(
    "options",
    [
        {},
        {"policy": "Local", "has_gossip": False},
        {"policy": "Local", "homes": ["n2"]},
        {"homes": []},
    ],
    ids=["cluster", "local", "local without a speaker", "no endpoints"],
)
def test_start_costs_the_sum_of_nodes_and_services_not_their_product(options):
    """The election itself hashes each candidate's name for each Service; here there is one."""

    @cache
    def lines(nodes, services):
        async def main():
            async with running(nodes=nodes, services=services, **options):
                pass

        with counting() as work:
            run_programs(main())
        return work.lines

    lines(5, 1)  # loads what is imported late
    more_nodes = [lines(200, services) - lines(20, services) for services in (2, 20)]
    assert more_nodes[1] < 1.05 * more_nodes[0]
    assert lines(200, 20) < 10 * lines(20, 2)


def test_selector_for_each_node_costs_the_sum_not_the_product():
    def lines(count):
        async def main():
            async with running(nodes=2, services=1) as cluster:
                with counting() as work:
                    for number in range(count):
                        cluster.apply(worker(f"w{number}", host=f"w{number}"))
                    selectors = [match(host=f"w{number}") for number in range(count)]
                    cluster.apply(advertisement(nodeSelectors=selectors))
                    await asyncio.sleep(SETTLE_S)
            return work.lines

        return run_programs(main())

    assert lines(200) < 10 * lines(20)


@pytest.mark.parametrize(("nodes", "most"), [(100, 16), (3500, 1)])
def test_fewer_passes_run_without_a_break_among_many_speakers(nodes, most):
    async def main():
        async with running(nodes=nodes, services=20, has_gossip=False, has_controller=False) as c:
            c.apply(worker("n2", zone="b"))
            at_once = []
            for _ in range(200):
                with counting() as work:
                    await asyncio.sleep(0)
                at_once.append(work.calls[DECIDING])
        return max(at_once)

    assert run_programs(main()) == most


@pytest.mark.rule("L1")
def test_a_claimed_address_is_given_up_before_the_backlog_is_worked(monkeypatch):
    """n1 needs 1.3 s for all Services; n2 is elected for some of ten, and claims them at once."""
    reconcile, ips = ServiceAnnouncer.reconcile, [f"10.0.1.{number}" for number in range(10)]

    async def slowly(services, key):
        await asyncio.sleep(0.1 if HOST.get().name == "n1" else 0)
        return await reconcile(services, key)

    async def main():
        async with running(nodes=2, services=200, policy="Local", has_controller=False) as cluster:
            cluster.apply(worker("n2", zone="b"))
            for number in range(len(ips)):
                cluster.apply(endpoints(f"s{number}", "n1", "n2"))
            cluster.deploy("n2")
            await asyncio.sleep(SETTLE_S)
            monkeypatch.setattr(ServiceAnnouncer, "reconcile", slowly)
            cluster.apply(worker("n2"))
            await asyncio.sleep(0.4)
            return {tuple(answering(cluster, ip)) for ip in ips}

    assert run_programs(main()) == {("n1",), ("n2",)}
