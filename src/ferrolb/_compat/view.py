"""The released field `View.is_mixed`, which is now one of the view's `rules`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ferrolb.decisions.election import METALLB_RULES, Rules

if TYPE_CHECKING:
    from ferrolb.decisions.announce import View


def add_is_mixed(cls: type[Any]) -> None:
    """Give `View` the parameter and attribute that make it elect as MetalLB 0.16.1 does."""
    init_fields = cls.__init__

    def init(self: View, *, is_mixed: bool | None = None, **fields: object) -> None:
        init_fields(self, **fields)
        if is_mixed is not None:
            rules = METALLB_RULES if is_mixed else self.rules | Rules.SELECTORS
            object.__setattr__(self, "rules", rules)

    cls.__init__ = init
    cls.is_mixed = property(lambda view: Rules.SELECTORS not in view.rules)
