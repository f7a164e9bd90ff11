"""Keeps the garbage collector from slowing down imports and diagnoses."""

from __future__ import annotations

import atexit
import gc
from contextlib import AbstractContextManager, contextmanager
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterator

_OBJECTS_PER_COLLECTION: Final = 10_000
"""A higher number saves no more time, because each collection then takes longer."""

_OBJECTS_PER_DIAGNOSIS: Final = 100_000
"""The same while a cluster's objects are read. They all stay, so collections find little."""


@contextmanager
def collecting_rarely(objects: int = _OBJECTS_PER_COLLECTION) -> Iterator[None]:
    """Run the garbage collector rarely: imports create many objects, and little garbage."""
    before = gc.get_threshold()
    gc.set_threshold(objects)
    try:
        yield
    finally:
        gc.set_threshold(*before)


def collecting_for_diagnosis() -> AbstractContextManager[None]:
    """Run the garbage collector rarely, and not at the exit, which frees the memory anyway."""
    atexit.unregister(gc.freeze)
    atexit.register(gc.freeze)
    return collecting_rarely(_OBJECTS_PER_DIAGNOSIS)
