"""Commands that change a cluster, together with their side effects.

A command that runs when it is pasted never puts a Service on another network, and takes no address
or traffic from another Service. Any other command is commented out. In particular:

- A fix that removes a Service's request or its policy `Local` comes last, and is commented out.
- No object says which network is public, so a choice among pools or BGPPeers is commented out.
- An edit of a BGPPeer or an advertisement runs only if it is right for every node that the object
  selects. Otherwise the advice is a second object with `nodeSelectors`.
- If no node may announce an address, the command allows all suitable ones, so that it can fail
  over. It is commented out if it also affects a pool that is announced.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

from ferrolb.diagnostics.report import commented_out

type LazyRemedy = Callable[[], Remedy]
"""A remedy that takes a simulation to find. A finding calls it only if its steps are printed."""


@dataclass(frozen=True, slots=True)
class Remedy:
    """Commands to run together. They run when pasted only if they have no side effect.

    It is a side effect if a Service gets onto another network, or loses its address or its
    traffic, or something that its owner has asked for.
    """

    commands: tuple[str, ...] = ()
    side_effects: tuple[str, ...] = ()
    """Each completes the sentence "this ..."."""
    is_concession: bool = False
    """Whether it gives up what the user wants. It is then printed after all other advice."""

    def __bool__(self) -> bool:
        return bool(self.commands)

    def __add__(self, other: Remedy) -> Remedy:
        commands = (*self.commands, *other.commands)
        return replace(self, commands=commands).with_side_effects(*other.side_effects)

    def with_side_effects(self, *side_effects: str) -> Remedy:
        """Return the remedy with further side effects; empty ones are left out."""
        return replace(self, side_effects=(*self.side_effects, *filter(None, side_effects)))

    def lines(self, opening: str = "this") -> tuple[str, ...]:
        """Return the commands; with a side effect, commented out below a line that names it."""
        if not self.side_effects:
            return self.commands
        return commented_out(
            f"{opening} {', and '.join(dict.fromkeys(self.side_effects))}", *self.commands
        )
