import gc
import sys

import pytest

from ferrolb.platform.runtime import freeze_loaded_objects


class Node:
    """A member of a cycle."""

    def __init__(self):
        self.itself = self


@pytest.fixture(autouse=True)
def _restore_collector():
    """Nothing is unfrozen: that would include all modules and tests, and slow the later ones."""
    thresholds, callbacks = gc.get_threshold(), [*gc.callbacks]
    yield
    gc.callbacks[:] = callbacks
    gc.set_threshold(*thresholds)


def test_what_is_there_is_left_out_of_later_collections():
    kept = [Node() for _ in range(1000)]
    assert any(one is kept[0] for one in gc.get_objects())
    freeze_loaded_objects()
    assert gc.get_freeze_count() > len(kept)
    assert not any(one is kept[0] for one in gc.get_objects())


def test_cycles_made_later_are_still_collected():
    freeze_loaded_objects()
    Node()
    assert gc.collect() >= 1


def test_what_has_come_to_stay_since_is_left_out_too():
    freeze_loaded_objects()
    # A fifth more memory blocks. An empty list takes one in every Python; an instance, one or two.
    kept = [[] for _ in range(sys.getallocatedblocks() // 5)]
    gc.collect()
    assert not any(one is kept[0] for one in gc.get_objects())


def test_few_new_objects_are_looked_at_again_and_again():
    freeze_loaded_objects()
    kept = Node()
    gc.collect()
    assert any(one is kept for one in gc.get_objects())
