"""Whether this node, after its speaker's start, may take addresses from owners that work.

A rebooted node can pass all its own checks before it forwards traffic, as with Cilium. So it
gossips that it is *on probation*. Each of its probers then *objects* while a Service that counts
fails through it and passes through a control, and otherwise *approves*.

The node only puts off its own requests for a failback, and its new BGP routes. The election stays
the same, so other speakers need not know this rule.
"""

from __future__ import annotations

from enum import Enum, auto
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.election import node_id
from ferrolb.decisions.forwarding.neighbours import Neighbours

if TYPE_CHECKING:
    from ferrolb.decisions.forwarding.context import Context
    from ferrolb.model import NodeName

FIRST_RESULT_S: Final = 60.0
"""The longest wait for a prober that neither objects nor approves."""

PROBATION_S: Final = 300.0
"""The longest wait in all. Cilium has needed two minutes on an overloaded machine."""


class ProbationAnswer(Enum):
    """What a prober says about a node."""

    NONE = auto()
    """The node is not on probation, or the probes have no result yet."""
    OBJECTION = auto()
    APPROVAL = auto()


class ProbationStage(Enum):
    """How far the probation has come."""

    NOT_BEGUN = auto()
    """The speaker is starting, or its node may announce nothing yet."""
    UNJUDGED = auto()
    """No speaker can judge the node, so nothing waits. The gossip may yet find one."""
    PENDING = auto()
    FAILING = auto()
    ENDED = auto()
    EXPIRED = auto()

    @property
    def is_running(self) -> bool:
        """Whether the node waits for its probers."""
        return self in (ProbationStage.PENDING, ProbationStage.FAILING)

    @property
    def failback_obstacle(self) -> str:
        """Why the node leaves addresses with their owners; empty if it does not."""
        return _OBSTACLES.get(self, "")


_OBSTACLES: Final = {
    ProbationStage.NOT_BEGUN: "it has just started",
    ProbationStage.PENDING: "it has just started, and awaits the first probes through it",
    ProbationStage.FAILING: "it has just started, and probes through it do not pass yet",
}


class Probation:
    """Follows the probers' answers about this node, once in a speaker's life."""

    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx
        self._began_at = inf
        self._probers: set[NodeName] | None = None
        self.stage = ProbationStage.NOT_BEGUN

    def on_layout_changed(self) -> None:
        """Note a change of the addresses, speakers or interfaces."""
        self._probers = None

    def end(self) -> None:
        """Wait no longer."""
        self.stage = ProbationStage.ENDED

    def review(self) -> None:
        """Update `stage`. The speaker must have finished starting, and know the addresses."""
        if self.stage in (ProbationStage.ENDED, ProbationStage.EXPIRED):
            return
        ctx = self._ctx
        targets = ctx.targets.values()
        if not any(target.counts for target in targets):
            self.end()
        elif self._began_at < inf or any(target.admits(ctx.node) for target in targets):
            self._began_at = min(self._began_at, ctx.now)
            self.stage = self._stage_after(ctx.now - self._began_at)

    def _stage_after(self, waited_s: float) -> ProbationStage:
        peers = self._ctx.peers
        own = node_id(self._ctx.node)
        if any(own in peer.findings.objections for peer in peers.values()):
            return ProbationStage.FAILING if waited_s < PROBATION_S else ProbationStage.EXPIRED
        if self._probers is None:
            self._probers = self._find_probers()
        if not self._probers:
            return ProbationStage.UNJUDGED if waited_s < FIRST_RESULT_S else ProbationStage.ENDED
        if all(own in peers[name].findings.approvals for name in self._probers):
            return ProbationStage.ENDED
        if self.stage is ProbationStage.FAILING:  # another speaker has become its prober
            return ProbationStage.FAILING if waited_s < PROBATION_S else ProbationStage.EXPIRED
        return ProbationStage.PENDING if waited_s < FIRST_RESULT_S else ProbationStage.EXPIRED

    def _find_probers(self) -> set[NodeName]:
        """Return the speakers whose answers to wait for."""
        ctx = self._ctx
        witnesses = [
            target
            for target in ctx.targets.values()
            if target.admits(ctx.node) and target.counts_on(target.path(ctx.node))
        ]
        if not witnesses or len(ctx.peers) < 2:
            return set()
        probers = Neighbours(ctx).probers_with_control(witnesses)
        if not probers:  # a speaker's interfaces may arrive a moment after its metadata
            probers = {name for name, peer in ctx.peers.items() if not peer.interfaces}
        return {name for name in probers if ctx.peers[name].judges_probation}
