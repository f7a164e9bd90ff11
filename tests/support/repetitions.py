"""How often tests repeat one check with other random input, or in other variants."""

import os
from collections.abc import Iterable
from typing import Any, Final

IS_LONG: Final = os.environ.get("FERROLB_TEST_PROFILE") == "long"


def examples(count: int) -> int:
    """Return `count` in the long profile and in a search for new examples, otherwise a third."""
    is_full = IS_LONG or os.environ.get("HYPOTHESIS_PROFILE") == "random"
    return count if is_full else count // 3


def variants(*usual: Any, long: Iterable[Any]) -> list[Any]:
    """Return the usual parameters of a test, and in the long profile further ones."""
    return [*usual, *(long if IS_LONG else ())]
