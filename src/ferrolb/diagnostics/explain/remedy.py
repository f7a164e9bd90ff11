"""Commands that change a cluster, together with what they cost."""

from __future__ import annotations

from dataclasses import dataclass, replace

from ferrolb.diagnostics.report import at_a_cost


@dataclass(frozen=True, slots=True)
class Remedy:
    """Commands to run together. They run when pasted only if they have no price.

    It is a price if a Service gets onto another network, or loses its address or its traffic, or
    something that its owner has asked for.
    """

    commands: tuple[str, ...] = ()
    prices: tuple[str, ...] = ()
    """Each completes the sentence "this ..."."""
    is_concession: bool = False
    """Whether it gives up what the user wants. It is then printed after all other advice."""

    def __bool__(self) -> bool:
        return bool(self.commands)

    def __add__(self, other: Remedy) -> Remedy:
        commands = (*self.commands, *other.commands)
        return replace(self, commands=commands).costing(*other.prices)

    def costing(self, *prices: str) -> Remedy:
        """Return the remedy with further prices; empty ones are left out."""
        return replace(self, prices=(*self.prices, *filter(None, prices)))

    def lines(self, opening: str = "this") -> tuple[str, ...]:
        """Return the commands; with a price, commented out below a line that names it."""
        if not self.prices:
            return self.commands
        return at_a_cost(f"{opening} {', and '.join(dict.fromkeys(self.prices))}", *self.commands)
