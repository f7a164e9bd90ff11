"""Three events together: a state that lasts, something that strikes a node, and a third.

Faults of this kind need all three to overlap, which the days of `generator` seldom do.
"""

from random import Random

from tests.support.weeks.layout import POOLS, SETTINGS
from tests.support.weeks.router import with_traits
from tests.support.weeks.story import ALL, APP_KINDS, App, Kind, Policy, Step, Story, Way

STRIKES = {Kind.UPDATE: 10, Kind.CRASH: 10, Kind.OFF: 15, Kind.CUT: 15, Kind.REMOVE: 30}
"""What happens to the node that serves, and for how many seconds."""
THIRDS = {Kind.RECREATE: 4, Kind.ROUTER: 2, Kind.API: 4, Kind.UPDATE: 2, Kind.SCALE: 6}

STRIKE_AT = 4
OFFSETS_S = (-2, 1, 4)
"""From the strike until the third event."""
AFTERMATH_S = 10


def story_at(seed):
    """Return the week of a seed."""
    random = Random(seed)
    nodes = ("n1", "n2", "n3")[: random.choice((2, 3))]
    resting, serving, *others = random.sample(nodes, len(nodes))
    way = random.choice((Way.BGP, Way.BGP, Way.LAYER2))
    policy = Policy.LOCAL if others and way is Way.BGP else random.choice(list(Policy))
    ip = POOLS[way, random.choice((4, 4, 6))][random.randrange(10, 120)]
    app = App("a", way, policy, ip, tuple(sorted((resting, serving))), is_daemon_set=True)

    strike = random.choice((*STRIKES, Kind.UPDATE))
    lasts_s = STRIKE_AT + STRIKES[strike] + AFTERMATH_S
    state = Step(0, Kind.MAINTENANCE, resting, lasts_s)
    if way is Way.LAYER2 and random.random() < 0.5:
        state = Step(0, Kind.SELECTOR, app.name, lasts_s)
    third = random.choice((*THIRDS, Kind.RECREATE))
    target = app.name if third in APP_KINDS else ALL if third is Kind.ROUTER else resting
    steps = (
        state,
        Step(STRIKE_AT, strike, serving if way is Way.BGP else app.name, STRIKES[strike]),
        Step(STRIKE_AT + random.choice(OFFSETS_S), third, target, THIRDS[third]),
    )
    day = tuple(sorted(steps, key=lambda step: step.at))
    return with_traits(Story(random.choice(list(SETTINGS)), nodes, (app,), (day,)), random)
