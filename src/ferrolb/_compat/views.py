"""Methods of `View` whose parameters had other names."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ferrolb.decisions.announce import Eligibility, View


def refuses_shared(self: View, standing: Eligibility) -> bool:
    """Call `View.refuses_sharing`."""
    return self.refuses_sharing(standing)
