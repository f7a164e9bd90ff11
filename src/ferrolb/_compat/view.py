"""The released field `View.is_mixed`, which is now one of the view's `rules`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.election import METALLB_RULES, Rules

if TYPE_CHECKING:
    from ferrolb.decisions.announce import View


def init(self: View, *, is_mixed: bool | None = None, **fields: object) -> None:
    """Create a view; with `is_mixed`, one that elects as MetalLB 0.16.1 does."""
    self._init_fields(**fields)  # type: ignore[attr-defined]
    if is_mixed is not None:
        rules = METALLB_RULES if is_mixed else self.rules | Rules.SELECTORS
        object.__setattr__(self, "rules", rules)


is_mixed = property(lambda view: Rules.SELECTORS not in view.rules)
