"""Every phase and every split, with every input."""

import pytest

from ferrolb.speaker.lifecycle import Input, Lifecycle, Phase, Split

PHASES = """
                  STARTING   REPLACED    RESUMING    ANNOUNCING  LEAVING
READY             RESUMING   ANNOUNCING  .           .           .
FIRST_ROUND_DONE  .          .           ANNOUNCING  .           .
HALVES_MERGED     .          .           .           .           .
DECLARED_DEAD     REPLACED   .           .           .           .
SETTLED           .          .           .           .           .
STOPPED           LEAVING    LEAVING     LEAVING     LEAVING     .
"""

SPLITS = """
                  NONE       HEALED      OUTLIVED
READY             .          NONE        NONE
FIRST_ROUND_DONE  .          .           .
HALVES_MERGED     HEALED     .           .
DECLARED_DEAD     OUTLIVED   OUTLIVED    .
SETTLED           .          NONE        NONE
STOPPED           .          .           .
"""


def cells(table):
    """Return state, input and next state of each cell; a dot keeps the state."""
    states, *rows = (line.split() for line in table.strip().splitlines())
    return [
        (state, what, state if after == "." else after)
        for what, *row in rows
        for state, after in zip(states, row, strict=True)
    ]


@pytest.mark.parametrize(("before", "what", "after"), cells(PHASES))
def test_phase_after_each_input(before, what, after):
    life = Lifecycle(phase=Phase[before])
    life.on(Input[what])
    assert life.phase is Phase[after]


@pytest.mark.parametrize(("before", "what", "after"), cells(SPLITS))
def test_split_after_each_input(before, what, after):
    life = Lifecycle(split=Split[before])
    life.on(Input[what])
    assert life.split is Split[after]


def test_the_tables_above_are_complete():
    assert len(cells(PHASES)) == len(Phase) * len(Input)
    assert len(cells(SPLITS)) == len(Split) * len(Input)


def lived(*inputs):
    life = Lifecycle()
    for what in inputs:
        life.on(what)
    return life


def test_restart_that_nobody_noticed_is_no_news():
    assert lived(Input.READY).is_resuming
    assert not lived(Input.READY, Input.FIRST_ROUND_DONE).is_resuming


def test_restart_during_which_others_took_over_is_news():
    life = lived(Input.DECLARED_DEAD, Input.READY)
    assert not life.is_resuming
    assert not life.must_name_itself  # each announcement does that


def test_only_a_speaker_that_was_taken_for_dead_names_itself_again():
    ready = (Input.READY, Input.FIRST_ROUND_DONE)
    merged, revived = (lived(*ready, what) for what in (Input.HALVES_MERGED, Input.DECLARED_DEAD))
    assert (merged.must_reassert, merged.must_name_itself) == (True, False)
    assert (revived.must_reassert, revived.must_name_itself) == (True, True)
