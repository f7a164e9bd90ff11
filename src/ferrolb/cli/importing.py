"""Makes the import of a program's modules cheaper."""

from __future__ import annotations

import gc
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterator

_OBJECTS_PER_COLLECTION: Final = 10_000
"""A higher number saves no more time, because each collection then takes longer."""


@contextmanager
def collecting_rarely() -> Iterator[None]:
    """Run the garbage collector rarely: imports create many objects, and little garbage."""
    before = gc.get_threshold()
    gc.set_threshold(_OBJECTS_PER_COLLECTION)
    try:
        yield
    finally:
        gc.set_threshold(*before)
