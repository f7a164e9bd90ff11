import pytest

from ferrolb.platform.reconcile import Backoff, Queue, ReconcileError
from ferrolb.platform.reconcile.queue import DEFAULT_BACKOFF, FEW


def queue(**options) -> Queue[str]:
    options.setdefault("backoff", Backoff(base_s=1.0, cap_s=4.0))
    return Queue(jitter=lambda s: s, **options)


def drain(q: Queue[str], *, now: float) -> list[str]:
    taken = []
    while (key := q.take(now=now)) is not None:
        taken.append(key)
    return taken


def test_keys_come_out_in_the_order_they_came_in_each_once():
    q = queue()
    for key in "baba":
        q.add(key)
    assert q.ready == 2
    assert drain(q, now=0.0) == ["b", "a"]
    assert q.running == 2


def test_key_added_while_worked_is_handed_out_again_only_after_it_came_back():
    q = queue()
    q.add("a")
    assert q.take(now=0.0) == "a"
    q.add("a")
    q.add("a")
    assert q.take(now=0.0) is None
    q.done("a")
    assert drain(q, now=0.0) == ["a"]
    q.done("a")
    assert q.take(now=0.0) is None
    assert q.running == 0


def test_delayed_key_waits_for_its_time():
    q = queue()
    q.add_after("a", 5.0, now=10.0)
    assert q.next_deadline() == 15.0
    assert q.delayed == 1
    assert q.take(now=14.9) is None
    assert q.take(now=15.0) == "a"
    assert q.next_deadline() is None
    assert q.delayed == 0


def test_earliest_of_several_delays_counts():
    q = queue()
    q.add_after("a", 5.0, now=0.0)
    q.add_after("a", 9.0, now=0.0)
    q.add_after("a", 2.0, now=0.0)
    assert q.next_deadline() == 2.0
    assert drain(q, now=20.0) == ["a"]
    q.done("a")
    assert drain(q, now=20.0) == []


def test_due_keys_come_in_the_order_of_their_deadlines_behind_waiting_ones():
    q = queue()
    q.add_after("late", 2.0, now=0.0)
    q.add_after("soon", 1.0, now=0.0)
    q.add("now")
    assert drain(q, now=3.0) == ["now", "soon", "late"]


def test_pass_before_the_time_does_not_fulfil_a_delay():
    q = queue()
    q.add_after("a", 5.0, now=0.0)
    q.add("a")
    assert drain(q, now=1.0) == ["a"]
    q.done("a")
    assert drain(q, now=5.0) == ["a"]


def test_key_due_while_worked_is_handed_out_again_after_that():
    q = queue()
    q.add("a")
    q.take(now=0.0)
    q.add_after("a", 1.0, now=0.0)
    assert q.take(now=2.0) is None
    q.done("a")
    assert q.take(now=2.0) == "a"


def test_failures_are_tried_again_after_growing_waits_and_forgotten_on_success():
    q = queue()
    q.add("a")
    waits = []
    now = 0.0
    for _ in range(4):
        assert q.take(now=now) == "a"
        waits.append(q.failed("a", now=now))
        assert q.take(now=now) is None
        now += waits[-1]
    assert waits == [1.0, 2.0, 4.0, 4.0]
    assert q.failures("a") == 4
    assert q.take(now=now) == "a"
    q.done("a")
    assert q.failures("a") == 0
    q.add("a")
    q.take(now=now)
    assert q.failed("a", now=now) == 1.0


def test_failures_of_one_key_do_not_slow_another():
    q = queue()
    for _ in range(3):
        q.add("a")
        q.take(now=100.0)
        q.failed("a", now=0.0)
    q.add("b")
    assert q.take(now=0.0) == "b"
    assert q.failed("b", now=0.0) == 1.0


def test_failed_key_that_was_added_meanwhile_is_not_held_back():
    q = queue()
    q.add("a")
    q.take(now=0.0)
    q.add("a")
    q.failed("a", now=0.0)
    assert q.take(now=0.0) == "a"


def test_wait_is_never_below_what_the_server_asked_for():
    q = queue()
    q.add("a")
    q.take(now=0.0)
    assert q.failed("a", now=0.0, at_least_s=9.0) == 9.0
    assert q.next_deadline() == 9.0


def test_rest_that_the_server_asked_for_is_kept_when_others_are_hastened():
    q = queue()
    for key, rest_s in (("a", 9.0), ("b", 2.0), ("c", 0.0)):
        q.add(key)
        q.take(now=0.0)
        q.failed(key, now=0.0, at_least_s=rest_s)
    q.hasten(now=3.0)
    assert sorted(drain(q, now=3.0)) == ["b", "c"]
    assert drain(q, now=9.0) == ["a"]


KEYS = [f"k{number}" for number in range(1000)]


def work(q: Queue[str], *, now: float, answers: bool) -> list[str]:
    """Work all that is to be had now; return it."""
    worked = []
    while (key := q.take(now=now)) is not None:
        worked.append(key)
        if answers:
            q.done(key)
        else:
            q.failed(key, now=now, is_answered=False)
    return worked


def outage(q: Queue[str], *, until: float) -> tuple[int, float]:
    """Let nobody answer; return how many passes were tried after the first of each, and the end."""
    for key in KEYS:
        q.add(key)
    assert len(work(q, now=0.0, answers=False)) == len(KEYS)
    tries, now = 0, 0.0
    while (due := q.next_deadline()) is not None and due < until:
        now = max(now, due)
        tries += len(work(q, now=now, answers=False))
    return tries, until


def test_in_an_outage_few_passes_ask_for_all():
    tries, _ = outage(queue(backoff=DEFAULT_BACKOFF), until=600.0)
    assert 600 / 2 < tries < 1000  # of 1,000 keys, each every 30 s, it would be 30,000


def test_one_answer_lets_all_go_on():
    q = queue(backoff=DEFAULT_BACKOFF)
    _, now = outage(q, until=60.0)
    assert q.delayed == 1000
    due = q.next_deadline()
    assert due is not None
    assert due - now <= 2.0
    worked = work(q, now=due, answers=True)
    assert sorted(worked) == sorted(KEYS)
    assert worked.index("k100") < worked.index("k500") < worked.index("k900")
    assert q.next_deadline() is None or not work(q, now=999.0, answers=True)


def test_false_hope_costs_few_passes():
    q = queue(backoff=DEFAULT_BACKOFF)
    _, now = outage(q, until=60.0)
    q.hasten(now=now)
    assert q.ready == 1000
    assert len(work(q, now=now, answers=False)) <= FEW + 1
    q.hasten(now=now)
    assert sorted(work(q, now=now, answers=True)) == sorted(KEYS)


def test_refusal_is_an_answer_too():
    q = queue(backoff=DEFAULT_BACKOFF)
    outage(q, until=60.0)
    key = q.take(now=66.0)
    q.failed(key, now=66.0)
    assert len(work(q, now=66.0, answers=True)) >= 999


def test_key_that_failed_least_is_the_next_to_ask():
    q = queue(backoff=DEFAULT_BACKOFF)
    outage(q, until=3600.0)
    work(q, now=3600.0, answers=False)
    q.add("new")
    assert work(q, now=3600.0, answers=False) == ["new"]
    assert "new" in work(q, now=3602.0, answers=False)


def test_key_that_waits_for_an_answer_is_worked_when_it_changes():
    q = queue(backoff=DEFAULT_BACKOFF)
    outage(q, until=60.0)
    work(q, now=60.0, answers=False)
    waiting = next(key for key in KEYS if key in q._waiting)
    q.add(waiting)
    assert work(q, now=60.0, answers=False) == [waiting]
    assert q.delayed == 1000


def test_server_that_asks_for_rest_is_not_probed_before():
    q = queue()
    for key in KEYS:
        q.add(key)
    while (key := q.take(now=0.0)) is not None:
        q.failed(key, now=0.0, at_least_s=20.0, is_answered=False)
    assert q.next_deadline() == 20.0


def test_default_backoff_starts_at_5_ms_and_ends_at_30_s():
    q: Queue[str] = Queue(jitter=lambda s: s)
    waits = []
    for _ in range(20):
        q.add("a")
        q.take(now=0.0)
        waits.append(q.failed("a", now=0.0))
    assert waits[:3] == [0.005, 0.01, 0.02]
    assert waits[-1] == 30.0


@pytest.mark.parametrize("give_back", [Queue.done, lambda q, k: q.failed(k, now=0.0)])
def test_key_that_is_not_out_cannot_come_back(give_back):
    q = queue()
    q.add("a")
    with pytest.raises(ReconcileError, match="'a' is not being worked"):
        give_back(q, "a")


def test_requests_brought_forward_again_and_again_do_not_pile_up():
    q = queue()
    q.add_after("first", 0.5, now=0.0)
    for step in range(10_000):
        q.add_after("a", 20_000.0 - step, now=0.0)
    assert len(q._delayed._heap) < 100
    assert q.next_deadline() == 0.5
    assert drain(q, now=10_001.0) == ["first", "a"]


def test_keys_of_a_lower_rank_come_first_whenever_they_came():
    q = queue(rank=lambda key: key.isupper())
    for key in "AbBa":
        q.add(key)
    assert [q.take(now=0.0) for _ in range(2)] == ["b", "a"]
    q.add("c")
    assert drain(q, now=0.0) == ["c", "A", "B"]


def test_keys_of_a_held_rank_wait_until_it_is_released():
    q = queue(rank=lambda key: key.isupper())
    q.held_rank = 1
    for key in "AbCd":
        q.add(key)
    assert drain(q, now=0.0) == ["b", "d"]
    assert q.next_deadline() is None
    q.held_rank = None
    assert drain(q, now=0.0) == ["A", "C"]


def test_key_whose_rank_changes_moves_when_it_is_added_again():
    ranks = {"a": 1, "b": 1, "c": 2}
    q = queue(rank=ranks.__getitem__)
    for key in "abc":
        q.add(key)
    ranks["c"] = 0
    q.add("c")
    ranks["a"] = 2
    q.add("a")
    assert drain(q, now=0.0) == ["c", "b", "a"]


def woken_during_its_pass():
    q = queue(rank=lambda key: key.isupper())
    q.add("a")
    assert q.take(now=0.0) == "a"
    for key in "Bab":
        q.add(key)
    assert drain(q, now=0.0) == ["b"]
    return q


def test_key_that_is_added_during_its_pass_is_not_overtaken_by_a_higher_rank():
    q = woken_during_its_pass()
    q.done("a")
    assert drain(q, now=0.1) == ["a", "B"]
    assert q.next_deadline() is None


def test_key_that_keeps_changing_holds_up_higher_ranks_for_one_second_only():
    q = woken_during_its_pass()
    q.done("a")
    assert q.take(now=0.9) == "a"
    q.add("a")
    assert (q.take(now=0.9), q.next_deadline()) == (None, 1.0)
    assert q.take(now=1.0) == "B"
