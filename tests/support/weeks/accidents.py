"""Each kind of planned work with each kind of accident, on three nodes.

Any `len(PAIRS)` consecutive seeds are a *round*, which plays every pair once. The seed draws
everything else. A change here changes the story of every seed.
"""

from dataclasses import replace
from itertools import product
from random import Random

from tests.support.weeks.layout import POOLS, SETTINGS
from tests.support.weeks.story import ALL, APP_KINDS, App, Kind, Policy, Step, Story, Way

from ferrolb.decisions.election import PROTOCOL
from ferrolb.decisions.forwarding.survey import MAX_SURVEYED

NODES = ("n1", "n2", "n3")

LENGTHS_S = {"short": (1, 2, 4), "long": (15, 30)}
OFFSETS_S = (0.5, 3, 6, 10)
"""From the start of the work until the accident."""

WORK = {
    Kind.MAINTENANCE: None,
    Kind.PATCH: 6,
    Kind.REBOOT: 6,
    Kind.LATE_TUNNEL: 12,
    Kind.UPDATE: 2,
    Kind.UPGRADE: 2,
    Kind.ROLLOUT: 0,
    Kind.SCALE: None,
    Kind.PORT: 30,
    Kind.SELECTOR: 30,
}
"""With its length. None outlasts the accident by `AFTERMATH_S`."""
AFTERMATH_S = 10

ACCIDENTS = (
    *product((Kind.API, Kind.CUT, Kind.CABLE, Kind.OFF), ("same", "other", "host")),
    *product((Kind.CRASH, Kind.KUBELET), ("same", "other")),
    *product((Kind.API, Kind.ROUTER, Kind.SWITCH), (ALL,)),
)
"""With what it strikes: the node of the work, another one, two at once, or the whole cluster."""

PAIRS = list(product(WORK, ACCIDENTS, LENGTHS_S))
Random(0).shuffle(PAIRS)

_COPIES = MAX_SURVEYED // 2 + 4
"""Two apps with so many Services have more than the probers of a node on probation look at."""


def story_at(seed):
    """Return the week of a seed."""
    random = Random(seed)
    work, (accident, whom), length = PAIRS[seed % len(PAIRS)]
    same, other = random.sample(NODES, 2)
    host = "+".join(sorted(random.sample(NODES, 2)))
    target = {"same": same, "other": other, "host": host, ALL: ALL}[whom]
    trouble = Step(random.choice(OFFSETS_S), accident, target, random.choice(LENGTHS_S[length]))
    seconds = trouble.at + trouble.seconds + AFTERMATH_S if WORK[work] is None else WORK[work]
    apps = _apps(random, work, same)
    day = (*(Step(0, work, one, seconds) for one in _targets(work, same, apps)), trouble)
    is_upgrade = work is Kind.UPGRADE
    return Story(
        random.choice(list(SETTINGS)),
        NODES,
        apps,
        (_displacement(apps), day) if is_upgrade else (day,),
        control_plane=random.choice(((), (), (same,), (other,))),
        slow_boot=random.choice(((), NODES)),
        protocol=PROTOCOL - random.choice((1, 1, 2)) if is_upgrade else None,
    )


def _targets(work, node, apps):
    if work in APP_KINDS:
        return [app.name for app in apps]
    return [ALL if work is Kind.UPGRADE else node]


def _displacement(apps):
    """Return a day that drives the first address to its last choice. Older rules leave it there."""
    return tuple(Step(at, Kind.UNREADY, apps[0].name, 2) for at in (0, 1))


def _apps(random, work, node):
    if work is Kind.LATE_TUNNEL:
        return tuple(_many_services(random, node))
    first, *others = _all_kinds(random)
    return (replace(first, homes=NODES) if work is Kind.UPGRADE else first, *others)


def _all_kinds(random):
    """Yield an app for each way and policy."""
    for turn, (way, policy) in enumerate(product(Way, (Policy.LOCAL, Policy.CLUSTER))):
        ip = _pool(random, way)[random.randrange(10, 120, 4) + turn]
        homes = tuple(sorted(random.sample(NODES, random.choice((1, 2, 2, 2, 3)))))
        is_daemon_set = random.random() < 0.4
        yield App("abcd"[turn], way, policy, ip, homes, is_daemon_set, random.choice((0, 3)))


def _many_services(random, rebooting):
    """Yield an app for each node that stays up, with its only Pod there."""
    way = random.choice(list(Way))
    pool = _pool(random, way)
    for turn, home in enumerate(node for node in NODES if node != rebooting):
        ip = pool[10 + turn * _COPIES]
        yield App("ab"[turn], way, Policy.CLUSTER, ip, (home,), copies=_COPIES)


def _pool(random, way):
    return POOLS[way, random.choice((4, 4, 6))]
