"""No edit in one namespace changes the address of another's Service, unless the two share it."""

from random import Random

import pytest
from tests.support.builders import EPOCH, make_key
from tests.support.pool_rules import loaded, pool_object, several
from tests.support.world import World

ADDRESSES = [f"10.0.0.{number}" for number in range(1, 5)]
NAMES = [f"{team}/{name}" for team in ("blog", "mail", "shop") for name in "ab"]


def any_service(rng, name, now):
    return several(
        name,
        uid=str(now),
        age=-int(now),
        ports=rng.sample([80, 81, 82, 83], rng.choice([1, 1, 2])),
        sharing=rng.choice([None, "k", "k", "k", "other"]),
        local=rng.random() < 0.3,
        selector=rng.choice([{}, {"app": "web"}]),
        load_balancer=rng.random() < 0.9,
        **rng.choice(
            [
                {},
                {},
                {"ip": rng.choice(ADDRESSES)},
                {"count": 2},
                {"external": rng.choice(ADDRESSES)},
            ]
        ),
    )


def requested(service):
    return {service.load_balancer_ip, *map(str, service.external_ips)}


@pytest.mark.parametrize("seed", range(60))
def test_other_namespaces_keep_their_addresses(seed):
    rng = Random(seed)
    rules = rng.choice([{}, {"reuse_after": "1h"}, {"external_ips": "request"}])
    w = World(started=EPOCH).configure(loaded(pool_object("p", "10.0.0.1-10.0.0.4", **rules)))
    for _ in range(40):
        key = make_key(name := rng.choice(NAMES))
        before = {other: set(w.ips(str(other))) for other in w.services}
        if key in w.services and rng.random() < 0.3:
            own = requested(w.services[key])
            w.delete(name).wait(4.9)
            sharing = {other.namespace for other, ips in before.items() if ips & before[key]}
            strangers = [other for other in w.services if other.namespace not in sharing]
            for ip in before[key]:
                takers = [w.services[other] for other in strangers if ip in w.ips(str(other))]
                is_by_request = ip not in own and any(ip in requested(one) for one in takers)
                assert is_by_request or not takers
        else:
            w.apply(any_service(rng, name, w.now))
        (w.restart() if rng.random() < 0.1 else w).wait(6).wait(6)
        for other, ips in before.items():
            if other.namespace != key.namespace:
                assert ips - before.get(key, set()) <= set(w.ips(str(other))), (name, other)
