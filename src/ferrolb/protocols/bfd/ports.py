"""When the speaker may take a BFD port that another program has held."""

from __future__ import annotations

from math import inf
from typing import Final, Generic, TypeVar

RESERVED_S: Final = 300.0
"""How long a port stays free for the program that held it. A BFD daemon that restarts or is
upgraded cannot start while the speaker has its port."""

REMOVAL_S: Final = 60.0
"""How long MetalLB's FRR may take to end after its removal; Pods get 30 s by default. A program
that holds a port for longer is another one, or has not been removed."""

PortT = TypeVar("PortT")


class PortHistory(Generic[PortT]):
    """Remembers which BFD UDP ports another program held recently, to leave them free for it."""

    def __init__(self) -> None:
        self.frr_removed_at = -inf
        """When MetalLB's FRR was removed from the node. It will not return for its ports."""
        self._held_at: dict[PortT, float] = {}

    def on_held(self, port: PortT, *, now: float) -> None:
        """Record that another program has the port."""
        self._held_at[port] = now

    def reserved(self, *, now: float) -> set[PortT]:
        """Return the BFD ports to leave free for their recent holder, and forget the others."""
        since = max(now - RESERVED_S, self.frr_removed_at + REMOVAL_S)
        self._held_at = {port: at for port, at in self._held_at.items() if at > since}
        return set(self._held_at)
