"""How often tests repeat one check with other random input, or in other variants."""

import os
from collections.abc import Iterable
from typing import Any, Final

IS_LONG: Final = os.environ.get("FERROLB_TEST_PROFILE") == "long"
_PERCENT: Final = int(os.environ.get("FERROLB_TEST_PERCENT") or 100)


def amount(usual: int, *, long: int) -> int:
    """Return how often or how long to test. `make`'s PERCENT scales the long amount."""
    return max(usual, long * _PERCENT // 100) if IS_LONG else usual


def examples(count: int) -> int:
    """Return `count` in the long profile and in a search for new examples, otherwise a third."""
    is_search = os.environ.get("HYPOTHESIS_PROFILE") == "random"
    return count if is_search else amount(count // 3, long=count)


def variants(*usual: Any, long: Iterable[Any]) -> list[Any]:
    """Return the usual parameters of a test, and in the long profile further ones."""
    return [*usual, *(long if IS_LONG else ())]
