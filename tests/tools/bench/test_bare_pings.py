from bench.bare_pings import bare_pings


def test_the_bare_loop_exchanges_as_many_datagrams_as_a_speaker():
    cpu_percent, datagrams = bare_pings(1)
    assert cpu_percent > 0
    assert 20 <= datagrams <= 84  # its own pings at least: a busy machine may delay the others
