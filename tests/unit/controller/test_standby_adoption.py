"""Whatever a standby has seen, it leads like a controller that has only just started."""

import asyncio
import random
from dataclasses import replace

import msgspec
import pytest
from tests.support.builders import make_pool
from tests.support.cluster import service

from ferrolb.controller.standby_adoption import StandbyAdoption
from ferrolb.decisions.assign import Engine
from ferrolb.model import PoolRules, PoolSet
from ferrolb.platform.kube import Cache, ObjectKey, ServiceObject, decode_service, service_from

pytestmark = pytest.mark.anyio


def pools(name="lan", cidr="10.0.0.0/24"):
    pool = replace(make_pool(name, cidr), rules=PoolRules(reuse_after_s=60))
    return PoolSet(pools={pool.name: pool})


def new_engine(configured):
    engine = Engine(namespace="metallb-system", takeaway_delay_s=5)
    engine.set_pools(configured)
    return engine


def showing(name, host, annotations=None, **spec):
    obj = service(name)
    obj["spec"] |= {"clusterIP": "10.96.0.9", **spec}
    obj["metadata"] |= {"namespace": "default", "uid": name, "annotations": annotations or {}}
    obj["status"] = {"loadBalancer": {"ingress": [{"ip": f"10.0.0.{host}"}] if host else []}}
    return decode_service(msgspec.json.encode(obj))


def random_service(name, chance):
    annotations = {
        "metallb.io/allow-shared-ip": "key",
        "metallb.io/address-pool": "lan",
        "metallb.io/ip-allocated-from-pool": "lan",
        "metallb.io/loadBalancerIPs": f"10.0.0.{chance.randrange(5)}",
    }
    unusual = [{"type": "ClusterIP"}, {"loadBalancerClass": "other"}, {"externalIPs": ["10.0.0.0"]}]
    return showing(
        name,
        chance.randrange(5),
        {key: value for key, value in annotations.items() if chance.random() < 0.3},
        ports=[{"port": chance.choice([80, 81])}],
        **(chance.choice(unusual) if chance.random() < 0.3 else {}),
    )


def decided(engine, listed, now):
    """Leave out texts: they name an address's other users in the order in which those were seen."""
    outcome = engine.converge(listed, now=now)
    reasons = [event.reason for event in outcome.events]
    return replace(outcome, events=reasons, reported=(), verdict=outcome.verdict.reason)


async def test_a_takeover_decides_like_a_fresh_start():
    for seed in range(150):
        chance, cache, configured = random.Random(seed), Cache[ServiceObject](), pools()
        warm = new_engine(configured)
        adoption = StandbyAdoption(cache, warm)
        for _ in range(20):
            name, dice = chance.choice("abcde"), chance.random()
            if dice < 0.1:
                cidr = f"10.0.0.0/{chance.choice([29, 30, 31])}"
                configured = pools(chance.choice(["lan", "dmz"]), cidr)
                adoption.invalidate(warm.set_pools(configured))
            elif dice < 0.3:
                cache.remove(ObjectKey("default", name), "")
            else:
                cache.put(random_service(name, chance))
            if chance.random() < 0.7:
                await adoption.adopt_changed()
        adoption.finish()
        cold, services = new_engine(configured), [*map(service_from, cache.values())]
        cold.adopt(services)
        assert (warm.usage(), warm.history.reuse_delay.entries()) == (cold.usage(), ()), seed
        for now in (0, 9):
            for listed in services:
                assert decided(warm, listed, now) == decided(cold, listed, now), seed


def standby_of_200():
    cache, engine = Cache[ServiceObject](), new_engine(pools())
    adoption = StandbyAdoption(cache, engine)
    for host in range(1, 201):
        cache.put(showing(f"s{host}", host))
    return cache, engine, adoption


async def test_a_takeover_adopts_only_what_its_list_has_changed():
    cache, engine, adoption = standby_of_200()
    await adoption.adopt_changed()
    cache.forget_versions()
    for host in range(1, 202):
        cache.put(showing(f"s{host}", host))
    assert adoption.finish() == 1
    assert engine.usage()["lan"].assigned == 201


async def test_the_standbys_work_ends_with_the_takeover():
    cache, engine, adoption = standby_of_200()
    running = asyncio.create_task(adoption.adopt_changed())
    await asyncio.sleep(0)
    assert 0 < adoption.finish() < 200
    cache.put(showing("s1", 0))
    await running
    await adoption.adopt_changed()
    assert engine.usage()["lan"].assigned == 200
