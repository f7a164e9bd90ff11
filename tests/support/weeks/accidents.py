"""Each kind of planned work with each kind of accident, on three nodes.

Any `len(PAIRS)` consecutive seeds are a *round*, which plays every pair once. The seed draws
everything else. A change here changes the story of every seed.
"""

from itertools import product
from random import Random
from typing import NamedTuple

from tests.support.weeks.layout import POOLS, SETTINGS
from tests.support.weeks.router import with_traits
from tests.support.weeks.story import ALL, APP_KINDS, App, Kind, Policy, Step, Story, Way

NODES = ("n1", "n2", "n3")

LENGTHS_S = {"short": (1, 2, 4), "long": (15, 30)}
OFFSETS_S = (0.5, 3, 6, 10)
"""From the start of the work until the accident."""

AFTERMATH_S = 10


class Work(NamedTuple):
    kind: Kind
    seconds: float | None
    """None outlasts the accident by `AFTERMATH_S`."""
    has_many_services: bool = False
    """Whether there are more than the probers of a node on probation begin with."""


WORK = (
    Work(Kind.MAINTENANCE, None),
    Work(Kind.PATCH, 6),
    Work(Kind.REBOOT, 6),
    Work(Kind.REBOOT, 6, has_many_services=True),
    Work(Kind.UPDATE, 2),
    Work(Kind.UPGRADE, 2),
    Work(Kind.ROLLOUT, 0),
    Work(Kind.SCALE, None),
    Work(Kind.PORT, 30),
    Work(Kind.SELECTOR, 30),
)

ACCIDENTS = (
    *product((Kind.API, Kind.CUT, Kind.CABLE, Kind.OFF), ("same", "other", "host")),
    *product((Kind.CRASH, Kind.KUBELET), ("same", "other")),
    *product((Kind.API, Kind.ROUTER, Kind.SWITCH), (ALL,)),
)
"""With what it strikes: the node of the work, another one, two at once, or the whole cluster."""

_REBOOTS = [work for work in WORK if work.kind in (Kind.PATCH, Kind.REBOOT)]

PAIRS = [
    *product(WORK, ACCIDENTS, LENGTHS_S),
    *product(_REBOOTS, [(Kind.LATE_TUNNEL, "same")], LENGTHS_S),  # only a boot can have it
]
Random(0).shuffle(PAIRS)

_COPIES = 20
"""Of each of two apps. A prober begins with 32 Services."""


def story_at(seed):
    """Return the week of a seed."""
    random = Random(seed)
    work, (accident, whom), length = PAIRS[seed % len(PAIRS)]
    same, other = random.sample(NODES, 2)
    host = "+".join(sorted(random.sample(NODES, 2)))
    target = {"same": same, "other": other, "host": host, ALL: ALL}[whom]
    trouble = Step(random.choice(OFFSETS_S), accident, target, random.choice(LENGTHS_S[length]))
    seconds = trouble.at + trouble.seconds + AFTERMATH_S if work.seconds is None else work.seconds
    apps = _apps(random, work, same)
    day = (*(Step(0, work.kind, one, seconds) for one in _targets(work.kind, same, apps)), trouble)
    story = Story(
        random.choice(list(SETTINGS)),
        NODES,
        apps,
        (day,),
        control_plane=random.choice(((), (), (same,), (other,))),
        slow_boot=random.choice(((), NODES)),
    )
    return with_traits(story, random)


def _targets(kind, node, apps):
    if kind in APP_KINDS:
        return [app.name for app in apps]
    return [ALL if kind is Kind.UPGRADE else node]


def _apps(random, work, node):
    if work.has_many_services:
        return tuple(_many_services(random, node))
    return tuple(_all_kinds(random))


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
