from ferrolb.speaker.rate_limiter import RateLimiter


def test_a_burst_is_free_and_then_turns_come_at_the_rate():
    limiter = RateLimiter(rate=10, burst=3)
    assert [round(limiter.take(now=100.0), 6) for _ in range(6)] == [0, 0, 0, 0.1, 0.2, 0.3]


def test_turns_not_taken_are_saved_up_to_the_burst():
    limiter = RateLimiter(rate=10, burst=2)
    for _ in range(5):
        limiter.take(now=0.0)
    assert [round(limiter.take(now=60.0), 6) for _ in range(3)] == [0, 0, 0.1]


def test_a_turn_waited_for_is_due_when_it_was_promised():
    limiter = RateLimiter(rate=10, burst=1)
    assert limiter.take(now=0.0) == 0
    assert round(limiter.take(now=0.0), 6) == 0.1
    assert round(limiter.take(now=0.15), 6) == 0.05


def test_turns_that_are_waited_for_come_in_groups_at_the_same_rate():
    limiter = RateLimiter(rate=10, burst=2, together=3)
    waits = [round(limiter.take(now=100.0), 6) for _ in range(9)]
    assert waits == [0, 0, 0.3, 0.3, 0.3, 0.6, 0.6, 0.6, 0.9]


def test_workers_that_ask_one_after_the_other_meet_in_the_next_group():
    limiter = RateLimiter(rate=10, burst=1, together=3)
    assert [round(limiter.take(now=0.0), 6) for _ in range(4)] == [0, 0.3, 0.3, 0.3]
    assert {round(now + limiter.take(now=now), 6) for now in (0.31, 0.33, 0.36)} == {0.6}
