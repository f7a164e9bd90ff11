"""The same property for all programs together, through changes that pile up in a random order."""

from random import Random

import pytest
from tests.programs.cluster import ALL, AT_ONCE_S, REPORT_S, in_virtual_time, running
from tests.programs.convergence import KEPT_AT_START, assert_like, follow
from tests.programs.objects import (
    BFD,
    BGP,
    FAILBACK,
    IP,
    LAYER2,
    LOCAL,
    MAINTENANCE,
    NO_GOSSIP,
    PING,
    REPLY_VIA,
    ROUTES,
    SECOND_IP,
    SECRET_PASSWORD,
    SELECTED,
    SLOW_FAILOVER,
    TWO_ADDRESSES,
    WEB,
    difference,
    joined,
    labelled,
    link,
    password,
    pods,
    service,
    spec,
    usual_with,
)
from tests.support.repetitions import variants

from ferrolb.model import EXCLUDE_LABEL

START = joined(BGP, FAILBACK, TWO_ADDRESSES, spec(WEB, loadBalancerIP=IP), password("one"))
"""Requests and failback take away what is remembered on purpose: addresses and their nodes."""

SWITCHES = {
    "second Service": service("www", loadBalancerIP=SECOND_IP),
    "policy": LOCAL,
    "endpoints": pods("n2"),
    "pool": spec("IPAddressPool spare", addresses=["10.7.0.0/30"]),
    "preference": spec(LAYER2, preferredNodeSelectors=[{"weight": 1, "preference": SELECTED[0]}])
    | labelled("Node n2"),
    "ping": PING,
    "replies": REPLY_VIA,
    "maintenance": MAINTENANCE,
    "exclusion": labelled("Node n1", EXCLUDE_LABEL),
    "community": spec(ROUTES, communities=["1:2"]),
    "password": SECRET_PASSWORD,
    "BFD": BFD,
    "interface": link("n2", "eth1", "10.1.0.2/24"),
}
MODES = ({}, SLOW_FAILOVER, NO_GOSSIP)


@pytest.mark.parametrize("seed", variants(0, long=range(1, 9)))
@in_virtual_time
async def test_running_programs_reach_what_new_ones_would(seed):
    chance = Random(seed)
    is_on = {name: chance.random() < 0.5 for name in SWITCHES}

    def patches():
        return START, MODES[seed % len(MODES)], *(SWITCHES[name] for name in is_on if is_on[name])

    steps = []
    async with running(ALL, *patches()) as cluster:
        for name in chance.sample(list(SWITCHES), len(SWITCHES)):
            before = usual_with(*patches())
            is_on[name] = not is_on[name]
            patch = difference(before, usual_with(*patches()))
            sights = await follow(cluster, patch, takes_s=AT_ONCE_S, reported_s=REPORT_S)
            steps.append((name, patches(), sights))
    for name, state, sights in steps:
        async with running(ALL, *state) as cluster:
            # Speakers ration their reports of facts through so many changes.
            assert_like(
                await cluster.after(0), *sights, remembered=("fact", *KEPT_AT_START), after=name
            )
