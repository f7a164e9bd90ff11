from collections.abc import Iterator

import pytest

from ferrolb.platform.reconcile import Need, Overwrites
from ferrolb.platform.reconcile.overwrites import CALM_S, MAX_DELETIONS

OURS, THEIRS = "192.0.2.1", "172.20.0.2"


def need(wanted: str = OURS, found: str = THEIRS, cause: str = "asked") -> Need:
    return Need(wanted=wanted, found=found, cause=cause)


def written(writes: Overwrites[str], what: Need, *, now: float) -> None:
    writes.written("web", what, left=what.wanted, now=now)


def quarrel(writes: Overwrites[str], *, until: float) -> Iterator[float]:
    """Write against a client that undoes it at once; yield the times of our writes."""
    now = 0.0
    what = need(found="")
    for _ in range(100):
        if now > until:
            return
        yield now
        written(writes, what, now=now)
        what = need()
        now += writes.wait_s("web", what, now=now)


def test_write_undone_repeatedly_backs_off_up_to_a_minute() -> None:
    times = list(quarrel(Overwrites(), until=300))
    assert times == [0, 0, 0.5, 1.5, 3.5, 7.5, 15.5, 31.5, 63.5, 123.5, 183.5, 243.5]


def test_write_undone_once_is_repeated_at_once() -> None:
    writes: Overwrites[str] = Overwrites()
    written(writes, need(found=""), now=0)
    assert writes.wait_s("web", need(), now=0) == 0
    assert not writes.is_contested("web", need(), now=0)


def test_write_that_lasted_a_minute_is_repeated_at_once() -> None:
    writes: Overwrites[str] = Overwrites()
    last = list(quarrel(writes, until=300))[-1]
    assert writes.wait_s("web", need(), now=last + 1) == 59
    assert writes.wait_s("web", need(), now=last + 60) == 0


def test_users_change_is_written_without_delay() -> None:
    writes: Overwrites[str] = Overwrites()
    last = list(quarrel(writes, until=300))[-1]
    asked = need(wanted="192.0.2.9", cause="asked for something else")
    assert writes.wait_s("web", asked, now=last) == 0
    assert not writes.is_contested("web", asked, now=last)
    written(writes, asked, now=last + 1)
    assert writes.wait_s("web", asked, now=last + 1) == 60


def test_new_decision_waits_half_a_second_at_most() -> None:
    """It may be a pool that changed, or an opponent that writes something else each time."""
    writes: Overwrites[str] = Overwrites()
    last = list(quarrel(writes, until=300))[-1]
    assert writes.wait_s("web", need(wanted="192.0.2.9"), now=last) == 0.5
    assert writes.wait_s("web", need(wanted="192.0.2.9"), now=last + 5) == 0


def test_own_decisions_never_count_as_contested() -> None:
    writes: Overwrites[str] = Overwrites()
    for number in range(20):
        what = need(wanted=f"192.0.2.{number}", found=f"192.0.2.{number - 1}")
        assert writes.wait_s("web", what, now=0) == 0
        assert not writes.is_contested("web", what, now=0)
        written(writes, what, now=0)


def test_edits_by_users_never_count_as_contested() -> None:
    """A type that changes to ClusterIP and back empties the status each time."""
    writes: Overwrites[str] = Overwrites()
    for number in range(20):
        what = need(cause=f"edit {number}")
        assert writes.wait_s("web", what, now=0) == 0
        assert not writes.is_contested("web", what, now=0)
        written(writes, what, now=0)


@pytest.mark.parametrize("every_s", [0.0, 180.0, 600.0])
def test_third_overwrite_counts_as_contested_also_by_slow_tools(every_s) -> None:
    writes: Overwrites[str] = Overwrites()
    found = []
    for number in range(5):
        found.append(writes.is_contested("web", need(), now=number * every_s))
        written(writes, need(), now=number * every_s)
    assert found == [False, False, False, True, True]


def test_lasting_write_is_no_longer_contested() -> None:
    writes: Overwrites[str] = Overwrites()
    last = list(quarrel(writes, until=10))[-1]
    assert writes.calm_in_s("web", now=last + 1) == CALM_S - 1
    assert writes.calm_in_s("web", now=last + CALM_S) == 0
    assert not writes.is_contested("web", need(), now=last + CALM_S)
    written(writes, need(), now=last + CALM_S)
    assert writes.wait_s("web", need(), now=last + CALM_S) == 0


def test_backoff_is_per_key_and_forgotten_on_delete() -> None:
    writes: Overwrites[str] = Overwrites()
    last = list(quarrel(writes, until=10))[-1]
    assert writes.wait_s("web", need(), now=last) > 0
    assert writes.wait_s("other", need(), now=last) == 0
    writes.forget("web")
    writes.forget("web")
    assert (len(writes), writes.wait_s("web", need(), now=last)) == (0, 0)


def test_lasting_writes_are_forgotten() -> None:
    writes: Overwrites[int] = Overwrites()
    for number in range(100):
        writes.written(number, need(), left=OURS, now=number)
    writes.written(0, need(), left=OURS, now=CALM_S + 49.5)
    assert len(writes) == 51


def test_of_many_deletions_the_undone_ones_are_remembered() -> None:
    writes, need = Overwrites(), Need(wanted=None, found="there")
    for key in ("restored", "restored", *range(1000)):
        writes.written(key, need, left=None, now=0)
        writes.deleted(key)
    assert len(writes) == MAX_DELETIONS + 1
    assert writes.wait_s("restored", need, now=0) > 0
