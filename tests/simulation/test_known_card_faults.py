"""Faults of nodes with two cards, and of nodes that return: each is seen when put back.

`test_random_faults.py` shows that these clusters are clean otherwise.
"""

from dataclasses import replace

import pytest
from tests.support import failover_soak, two_card_world

from ferrolb.decisions.election import fitness_of
from ferrolb.protocols.arp_ndp import Reach

FAULTS = {
    "a failed card moves nothing": (Reach, "failed", lambda *_: ()),
    "a restart forgets the failed card": (Reach, "inherit", lambda *_: None),
    "a node answers on the card that is left": (Reach, "is_stranded", lambda *_: False),
    "a starting node is elected": (
        two_card_world,
        "fitness_of",
        lambda marks: replace(fitness_of(marks), starting=frozenset()),
    ),
}

SEEDS = dict(zip(FAULTS, (0, 5, 1, 10), strict=True))
"""For each fault, a cluster that has the situation."""


@pytest.mark.parametrize("fault", FAULTS)
def test_the_fault_is_seen(fault, monkeypatch):
    monkeypatch.setattr(*FAULTS[fault])
    assert failover_soak.run_with_cards(SEEDS[fault])[0] != []
