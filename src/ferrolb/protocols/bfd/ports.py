"""When the speaker may take a BFD port that another program has held."""

from __future__ import annotations

from math import inf
from typing import Final

RESERVED_S: Final = 300.0
"""Seconds for which the speaker does not bind a BFD port after another program has used it.

That program may be a BFD daemon that is restarting, and would fail if its port were taken.
"""

REMOVAL_S: Final = 60.0
"""Seconds that MetalLB's FRR may need to exit after its removal; Pods get 30 s by default.

If a BFD port is still in use after that, the program using it is assumed to stay on the node.
"""


class PortHistory[PortT]:
    """Remembers which BFD UDP ports another program held recently, to leave them free for it."""

    def __init__(self) -> None:
        self.frr_removed_at = -inf
        """When MetalLB's FRR was removed from the node, after which it needs no BFD port again."""
        self._held_at: dict[PortT, float] = {}

    def on_held(self, port: PortT, *, now: float) -> None:
        """Record that another program has this BFD port bound now."""
        self._held_at[port] = now

    def reserved(self, *, now: float) -> set[PortT]:
        """Return the BFD ports not to bind, since another program used them recently.

        Older uses are forgotten.
        """
        since = max(now - RESERVED_S, self.frr_removed_at + REMOVAL_S)
        self._held_at = {port: at for port, at in self._held_at.items() if at > since}
        return set(self._held_at)
