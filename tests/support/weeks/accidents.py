"""Each piece of planned work with each accident, on a cluster with all four kinds of apps.

Any `len(PAIRS)` consecutive seeds play every pair once. The seed draws everything else.
"""

from itertools import product
from random import Random

from tests.support.weeks.layout import NEAR_POOL, ROUTED_POOL, SETTINGS
from tests.support.weeks.story import ALL, APP_KINDS, App, Kind, Policy, Step, Story, Way

LENGTHS_S = {"short": (1, 2, 4), "long": (15, 30)}
OFFSETS_S = (0.5, 3, 6, 10)
"""From the start of the work until the accident."""

WORK = {
    Kind.MAINTENANCE: None,
    Kind.PATCH: 6,
    Kind.REBOOT: 6,
    Kind.UPDATE: 2,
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


def story_at(seed):
    random = Random(seed)
    work, (accident, whom), length = PAIRS[seed % len(PAIRS)]
    nodes = ("n1", "n2", "n3")
    same, other = random.sample(nodes, 2)
    host = "+".join(sorted(random.sample(nodes, 2)))
    target = {"same": same, "other": other, "host": host, ALL: ALL}[whom]
    trouble = Step(random.choice(OFFSETS_S), accident, target, random.choice(LENGTHS_S[length]))
    seconds = trouble.at + trouble.seconds + AFTERMATH_S if WORK[work] is None else WORK[work]
    apps = tuple(_apps(random, nodes))
    targets = [app.name for app in apps] if work in APP_KINDS else [same]
    return Story(
        random.choice(list(SETTINGS)),
        nodes,
        apps,
        ((*(Step(0, work, one, seconds) for one in targets), trouble),),
        control_plane=random.choice(((), (), (same,), (other,))),
        slow_boot=random.choice(((), nodes)),
    )


def _apps(random, nodes):
    for turn, (way, policy) in enumerate(product(Way, (Policy.LOCAL, Policy.CLUSTER))):
        ip = (ROUTED_POOL if way is Way.BGP else NEAR_POOL)[random.randrange(10, 120, 4) + turn]
        homes = tuple(sorted(random.sample(nodes, random.choice((1, 2, 2, 2, 3)))))
        yield App(
            "abcd"[turn], way, policy, ip, homes, random.random() < 0.4, random.choice((0, 3))
        )
