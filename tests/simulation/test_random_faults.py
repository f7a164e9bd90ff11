"""A sample of what `make soak` does for hours, with the same clusters each time."""

import pytest
from tests.support import failover_soak
from tests.support.repetitions import IS_LONG

FOUND = (225775685, 295778470)
"""Clusters in which owners that were back were looked for too seldom: two answered for them."""


@pytest.mark.rule("L1", "L2", "L3")
@pytest.mark.parametrize("seed", [*range(50 if IS_LONG else 6), *FOUND])
def test_random_faults_make_neither_two_owners_nor_a_silence(seed: int) -> None:
    breaches, trace = failover_soak.run(seed)
    assert breaches == [], "\n".join(trace)


@pytest.mark.rule("L1", "L2", "L3")
@pytest.mark.parametrize("seed", range(50) if IS_LONG else (0, 1, 2, 3, 5, 10))
def test_nor_do_lost_carriers_and_nodes_that_return_before_their_proxy(seed: int) -> None:
    breaches, trace = failover_soak.run_with_cards(seed)
    assert breaches == [], "\n".join(trace)


@pytest.mark.rule("L1", "L2", "L3")
@pytest.mark.parametrize("seed", range(1, 50 if IS_LONG else 3))
def test_nor_do_killed_speakers_and_misleading_firewalls(seed: int) -> None:
    breaches, trace = failover_soak.run_with_kills(seed)
    assert breaches == [], "\n".join(trace)


@pytest.mark.rule("L1", "L2")
@pytest.mark.parametrize("seed", range(50 if IS_LONG else 4))
def test_absent_speakers_move_no_address_without_a_reason(seed: int) -> None:
    breaches, trace = failover_soak.run_with_stand_ins(seed)
    assert breaches == [], "\n".join(trace)


@pytest.mark.rule("L1", "L2")
@pytest.mark.parametrize("seed", range(50) if IS_LONG else (0, 3, 1012))
def test_without_failback_no_address_returns(seed: int) -> None:
    breaches, trace = failover_soak.run_with_failback(seed)
    assert breaches == [], "\n".join(trace)
