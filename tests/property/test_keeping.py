"""Through any edits and restarts, a Service keeps each address that it may still have."""

from random import Random

import pytest
from tests.support.builders import make_key, make_pools
from tests.support.pool_rules import ruled_pool, several
from tests.support.repetitions import examples
from tests.support.world import World

from ferrolb.model import IPFamilyPolicy

pytestmark = pytest.mark.rule("A2")

SINGLE, PREFER, REQUIRE = IPFamilyPolicy
KEY = make_key("svc")
BLOCKS = [
    [f"{base}{2 * at + n}" for n in (0, 1)] for base in ("10.0.0.1", "fd00::1") for at in range(3)
]
RULES = ({}, {}, {}, {"retired": "yes"}, {"exclude": "?"}, {"reuse_after": "?"})


def draw_pools(random):
    """Return the addresses by pool, in the order in which they are given, and the rules."""
    ranges = {}
    for block in random.sample(BLOCKS, random.choice((5, 6))):
        ranges.setdefault(random.choice("aaab"), []).extend(block)
    return ranges, random.choice(RULES)


def may_keep(had, ranges, *, rules, count, policy, pin):
    """Return for each pool what the manual lets the Service keep in it."""
    parts = []
    for addresses in ranges.values():
        if pin and pin not in addresses:
            continue
        legal = sorted((ip for ip in had if ip in addresses), key=lambda ip: ip != pin)
        four = [ip for ip in legal if "." in ip][:count]
        six = [ip for ip in legal if ":" in ip and policy is not SINGLE][:count]
        can_add = len({":" in ip for ip in addresses}) == 2 and set(rules) <= {"reuse_after"}
        if policy is not REQUIRE or (four and six) or can_add:
            parts.append({*four, *six})
    return parts or [set()]


@pytest.mark.parametrize("seed", range(examples(20)))
def test_an_edit_costs_only_what_it_rules_out(seed):
    random, w = Random(seed), World().set_pools()
    (ranges, rules), count, policy, had = draw_pools(random), 1, SINGLE, []
    for _ in range(30):
        if random.random() < 0.4:
            ranges, rules = draw_pools(random)
            pin = ""
        else:
            count, policy = random.randint(1, 3), random.choice((SINGLE, PREFER, REQUIRE))
            pin = random.choice(["", "", *(ip for ip in had if "." in ip)])
        pools = [
            ruled_pool(name, *(f"{ip}-{ip}" for ip in ips), **rules) for name, ips in ranges.items()
        ]
        service = several(
            count=count if count > 1 else None,
            policy=policy,
            cluster_ips="10.96.0.1" if policy is SINGLE else "10.96.0.1,fd96::1",
            ip=pin,
            status=had,
        )
        if random.random() < 0.5:
            w.put(service)
            w.set_pools(*pools)
        else:  # `kubectl replace` while no controller runs
            w.services[KEY], w.pools = service, make_pools(*pools)
            w.restart()
        has = w.wait_out_delay().ips()
        parts = may_keep(had, ranges, rules=rules, count=count, policy=policy, pin=pin)
        largest = [part for part in parts if len(part) == max(map(len, parts))]
        assert any(part <= set(has) for part in largest), (had, has, ranges, rules, service)
        had = has
