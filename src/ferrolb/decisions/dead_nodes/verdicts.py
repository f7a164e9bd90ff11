"""Judges by the speakers' reports which nodes are dead. In doubt none is, and Kubernetes decides.

A node is dead if a speaker, the *witness*, has confirmed its silence for `SETTLE_S`. Several may
die together. But the dead say nothing, whereas both sides of a partition name each other. So if a
node that is named also names a living one, all current reports are void.

Each speaker watches only two nodes. From eight nodes on, those that name and those that are named
in a partition can therefore be different ones, and then it is taken for deaths.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from ferrolb.decisions.dead_nodes.reports import SilenceReport
    from ferrolb.model import NodeName

SETTLE_S: Final = 1.0
"""A node that is only cut off from the others has named them by then."""

MEMORY_S: Final = 60.0
"""How long a change of a report counts: a speaker that dies leaves its last report behind.

By then Kubernetes has marked a dead node itself.
"""

_LONG_AGO: Final = -inf


class _Naming(NamedTuple):
    witness: NodeName
    node: NodeName


class Verdicts:
    """Follows the speakers' reports. `now` is monotonic seconds."""

    def __init__(self) -> None:
        self._named_at: dict[_Naming, float] = {}
        self._confirmed_at: dict[_Naming, float] = {}
        self._closed: set[_Naming] = set()
        """The namings of nodes that were found dead."""
        self.named: frozenset[NodeName] = frozenset()
        """The nodes that a speaker has begun to miss within `MEMORY_S` of the latest report."""

    def on_old_report(self, witness: NodeName, report: SilenceReport) -> None:
        """Note a report of unknown age. It can prevent a verdict, but not cause one."""
        _update(self._named_at, witness, report.named, _LONG_AGO)
        _update(self._confirmed_at, witness, report.confirmed, _LONG_AGO)

    def on_report(self, witness: NodeName, report: SilenceReport, *, now: float) -> None:
        """Note a speaker's current report."""
        _update(self._named_at, witness, report.named, now)
        _update(self._confirmed_at, witness, report.confirmed, now)
        recent = _recent(self._named_at, now)
        self.named = frozenset(naming.node for naming in recent)
        dead = {naming.node for naming in recent & self._closed}
        self._closed = {
            naming for naming in self._named_at if naming in self._closed or naming.node in dead
        }
        of_living = self._named_at.keys() - self._closed
        if any(naming.witness in self.named for naming in of_living):
            self._confirmed_at = dict.fromkeys(self._confirmed_at, _LONG_AGO)

    def suspects(self, *, now: float) -> list[NodeName]:
        """Return the nodes that are dead, or may yet be found dead without a further report."""
        return sorted({naming.node for naming in _recent(self._confirmed_at, now) - self._closed})

    def witness_of_death(self, node: NodeName, *, now: float) -> NodeName | None:
        """Return a speaker whose report shows that a node is dead; None if there is none."""
        for naming, since in self._confirmed_at.items():
            is_due = SETTLE_S <= now - since < MEMORY_S
            if naming.node == node and is_due and naming not in self._closed:
                return naming.witness
        return None

    def close(self, node: NodeName) -> None:
        """Give no further verdict on this silence: a kubelet that lives has the last word."""
        for naming in self._named_at:
            if naming.node == node:
                self._closed.add(naming)
            elif naming.witness == node:  # nobody will take this report back
                self._named_at[naming] = _LONG_AGO


def _recent(times: dict[_Naming, float], now: float) -> set[_Naming]:
    return {naming for naming, since in times.items() if now - since < MEMORY_S}


def _update(
    times: dict[_Naming, float], witness: NodeName, nodes: frozenset[NodeName], now: float
) -> None:
    """Set the nodes of one witness, keeping the times of known ones."""
    ended = [each for each in times if each.witness == witness and each.node not in nodes]
    for naming in ended:
        del times[naming]
    for node in sorted(nodes):
        times.setdefault(_Naming(witness, node), now)
