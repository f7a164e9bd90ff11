"""Says which nodes would replace the owner of an address, without another election."""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Sequence, Set

    from ferrolb.model import L2Advertisement, NodeName, PoolName
    from ferrolb.protocols.records import Record

SUCCESSORS: Final = 3
"""How many of the nodes next in line for an address monitor its failing owner.

They also ping each other, so the takeover works even if two nodes die at once.
"""


class Forecast(NamedTuple):
    """The nodes that would get their turns for an address, and how this one would announce it."""

    record: Record
    line: tuple[NodeName, ...]
    """The first successors, in their order."""
    speakers: Set[NodeName]
    """The nodes among which they were elected."""
    is_by_hash: bool
    """Whether the line keeps its order if some of `speakers` are lost."""
    is_eligible: bool
    """Whether this node is anywhere in the ranking."""
    pool: PoolName | None
    advertisements: tuple[L2Advertisement, ...]
    is_pinned: bool = False

    def line_up_to(self, node: NodeName, candidates: Set[NodeName]) -> Sequence[NodeName] | None:
        """Return the successors among `candidates`, up to and including `node`.

        The line is empty if `node` is not among the first few. None: only an election can tell.
        """
        if self.is_by_hash and candidates <= self.speakers:
            line = tuple(islice(filter(candidates.__contains__, self.line), SUCCESSORS))
            is_whole = len(line) == SUCCESSORS or not self.is_eligible
        elif candidates == self.speakers:
            line = self.line
            is_whole = True
        else:
            return None
        if node in line:
            return line[: line.index(node) + 1]
        return () if line and is_whole else None
