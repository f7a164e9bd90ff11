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


def can_give_both(addresses, rules):
    return len({":" in ip for ip in addresses}) == 2 and set(rules) <= {"reuse_after"}


def may_keep(had, ranges, *, rules, count, policy, pin):
    """Return for each pool what the manual lets the Service keep in it."""
    parts = []
    for addresses in ranges.values():
        if pin and pin not in addresses:
            continue
        legal = sorted((ip for ip in had if ip in addresses), key=lambda ip: ip != pin)
        four = [ip for ip in legal if "." in ip][:count]
        six = [ip for ip in legal if ":" in ip and policy is not SINGLE][:count]
        if policy is not REQUIRE or (four and six) or can_give_both(addresses, rules):
            parts.append({*four, *six})
    return parts or [set()]


def has_lost_ipv4(had, part, ranges):
    """Return whether an IPv4 address is in no pool any more, and the pool of `part` has none."""
    pooled = {ip for addresses in ranges.values() for ip in addresses}
    own = [ip for addresses in ranges.values() if part & set(addresses) for ip in addresses]
    is_gone = any("." in ip and ip not in pooled for ip in had)
    return is_gone and bool(own) and all(":" in ip for ip in own)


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
        dual = [set(ips) for ips in ranges.values() if can_give_both(ips, rules)]
        has_moved = len({":" in ip for ip in has}) == 2 and any(set(has) <= ips for ips in dual)
        # docs/allocation.md, "Services with several addresses"
        follows_ipv4 = policy is PREFER and not pin and dual
        assert any(
            has_moved if follows_ipv4 and has_lost_ipv4(had, part, ranges) else part <= set(has)
            for part in largest
        ), (had, has, ranges, rules, service)
        had = has
