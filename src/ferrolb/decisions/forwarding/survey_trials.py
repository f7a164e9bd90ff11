"""Whether one Service works through a node on probation, or fails only there.

One pass shows that a Service with all its Pods on one node works. Any other may have hit the only
Pod that the node reaches, so it needs a run of passes, unless its links are known to work.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, override

from ferrolb.decisions.forwarding.trials import FIRST_CONTROLS, SILENT, STEADY, Batch, Trial
from ferrolb.protocols.syn import Reply

if TYPE_CHECKING:
    from collections.abc import Sequence, Set

    from ferrolb.decisions.forwarding.jobs import Syn
    from ferrolb.decisions.forwarding.lanes import Link, Target
    from ferrolb.model import NodeName

PROBATION_CONTROLS: Final = 8
"""After so many failures in a row, the controls fail too. They go out in one round."""

MAX_RUN: Final = 3 * STEADY
"""A run has `STEADY` passes for each further node with a Pod, up to so many."""

LONG_RUN: Final = 48
"""The run that a Service needs once it has lost probes, through the node or through a control."""

LEAST_LOSS: Final = 1 / 6
"""A smaller share of lost probes proves nothing: a control could pass a long run by chance."""

COMPARED_CONTROLS: Final = 2
"""So many controls get the chance to pass a long run."""


class SurveyTrial(Trial):
    """A trial that ends once the Service works through the node."""

    def __init__(self, target: Target, syn: Syn, controls: Sequence[Syn], node: NodeName) -> None:
        super().__init__(target, syn, controls, path=target.path(node))
        self.lane = target.lane(node)
        self.links = target.links(node)
        self._losses = 0  # the failures after the first pass
        self._control_run = 0
        self._lossy_controls = 0
        self.control_tries = PROBATION_CONTROLS
        self.works = False

    @property
    def counts(self) -> bool:
        """Whether its failures would say something about the node, if a control passed."""
        return self.target.counts_on(self._path) and not self.has_direct_return

    @property
    def objects(self) -> bool:
        """Whether the Service fails through the node, always or often, unlike through a control."""
        if self.works or not self.counts:
            return False
        if self.has_passed:
            return self._control_run >= LONG_RUN
        return self.misses >= SILENT and self._control is not None

    @property
    def fails_everywhere(self) -> bool:
        """Whether the controls have done no better than the node."""
        if not self.has_passed:
            return self._control is None and self._control_misses >= self.control_tries
        if not self._is_lossy or self._control_run:
            return False
        is_slight = self._losses < LEAST_LOSS * self._since_first_pass
        return is_slight or 0 < len(self._controls[:COMPARED_CONTROLS]) <= self._lossy_controls

    @property
    def is_undecided(self) -> bool:
        """Whether more probes must show if it `works` or `objects`."""
        if self.works or self.objects or not self.counts or self.fails_everywhere:
            return False
        return bool(self._controls) or (self.has_passed and not self._is_lossy)

    @property
    def _is_lossy(self) -> bool:
        return self._losses >= SILENT

    @property
    def _run(self) -> int:
        if self._is_lossy:
            return LONG_RUN
        return min(STEADY * (len(self.target.pod_nodes) - 1), MAX_RUN)

    def judge(self, reached: Set[Link]) -> None:
        """Update `works`, given the links that are known to work."""
        is_enough = self.passes >= self._run or self.links <= reached or not self.target.counts
        self.works |= bool(self.passes) and is_enough

    def next_probes(self) -> Batch:
        """Return the probes that bring a due or undecided trial closer to a result."""
        if self.is_due:
            return self.batch(1)
        if not self.has_passed:
            is_thorough = self._control is not None or self.control_tries > FIRST_CONTROLS
            if not is_thorough and len(self.target.pod_nodes) > 1 and self.misses < SILENT:
                return self.batch(1)  # one of its Pods may hang
            controls = 0 if self._control else self.control_tries
            return self.batch(SILENT - 1 if is_thorough else 1, controls=controls)
        if not self._is_lossy:
            return self.batch(self._run - self.passes)
        control = self._controls[self._lossy_controls % len(self._controls)]
        count = LONG_RUN - self._control_run if self._control_run else STEADY
        return Batch(self, [], [control] * count)

    def recheck(self) -> Batch:
        """Return the probes that show whether it still fails, and whether it still `objects`."""
        if self.has_passed:  # only double the run, since most end early
            return self.batch(max(min(self.passes, self._run - self.passes), 1))
        # It takes two replies through a control to show direct server return.
        return self.batch(1, controls=FIRST_CONTROLS if self.objects else 0)

    @override
    def record(self, batch: Batch, replies: Sequence[Reply], *, sent_at: float) -> None:
        """Take the replies to a batch."""
        super().record(batch, replies, sent_at=sent_at)
        if batch.through_node:
            return
        if all(reply is Reply.PASSED for reply in replies):
            self._control_run += len(replies)
        else:
            self._control_run = 0
            self._lossy_controls += 1

    @override
    def _record_miss(self) -> None:
        super()._record_miss()
        self._losses += self.has_passed
