"""The garbage collector runs rarely during imports, and as before afterwards."""

import gc

from ferrolb.cli.importing import collecting_rarely


def collections_for(objects):
    before = sum(each["collections"] for each in gc.get_stats())
    _kept = [[] for _ in range(objects)]
    return sum(each["collections"] for each in gc.get_stats()) - before


def test_collections_are_rare_only_inside():
    before = gc.get_threshold()
    with collecting_rarely():
        assert collections_for(9000) <= 1
    assert gc.get_threshold() == before
