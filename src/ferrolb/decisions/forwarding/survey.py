"""A prober's answer to a node on `probation`, from fresh probes of single Services.

A lane's sample says whether the lane works, but not which of its Services fail. So each of the
surveyed Services gets one probe, and a healthy node needs no more.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from enum import Enum, auto
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.election import ProbeResults, node_id
from ferrolb.decisions.forwarding.lanes import Path, with_shorter
from ferrolb.decisions.forwarding.samples import SIZE, trial_key
from ferrolb.decisions.forwarding.trials import STEADY, Trial
from ferrolb.model import AddressRanges

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ferrolb.decisions.forwarding.lanes import Lane, Target
    from ferrolb.decisions.forwarding.samples import Addressing, TrialKey
    from ferrolb.decisions.forwarding.trials import Batch
    from ferrolb.model import NodeName
    from ferrolb.protocols.syn import Reply

MAX_SURVEYED: Final = 32
"""The most Services in a survey. Each costs one probe of the rate limit, or 12 if it fails."""


class ProbationAnswer(Enum):
    """What a prober says about a node."""

    NONE = auto()
    """The node is not on probation, or the probes have no result yet."""
    OBJECTION = auto()
    APPROVAL = auto()


class Survey:
    """Finds the Services that fail only through one node. An approval is final."""

    def __init__(self, node: NodeName, addressing: Addressing) -> None:
        self._node = node
        self._addressing = addressing
        self._trials: dict[tuple[Lane, TrialKey], Trial] = {}
        self._rechecks = 0
        self.answer = ProbationAnswer.NONE

    def __contains__(self, trial: Trial) -> bool:
        return trial in self._trials.values()

    def set_targets(self, targets: Iterable[Target]) -> None:
        """Set the Services that can be probed. Those that stay keep their trials."""
        wanted = {(each.lane(self._node), trial_key(each)): each for each in self._mixed(targets)}
        known = self._trials
        self._trials = {}
        for key in sorted(wanted, key=lambda key: key not in known)[:MAX_SURVEYED]:
            target = wanted[key]
            syn, controls = self._addressing(target)
            trial = known.get(key) or Trial(target, syn, controls, path=target.path(self._node))
            trial.update(target, syn, controls)
            self._trials[key] = trial

    def review(self) -> None:
        """Update `answer`."""
        if self.answer is ProbationAnswer.APPROVAL:
            return
        if any(trial.objects for trial in self._trials.values()):
            self.answer = ProbationAnswer.OBJECTION
        elif self._trials and not self._undecided():
            self.answer = ProbationAnswer.APPROVAL

    def grounds(self) -> ProbeResults | None:
        """Return for an objection what fails or is in doubt, and what shows that a lane works."""
        if self.answer is not ProbationAnswer.OBJECTION:
            return None
        failing = [*self._undecided(), *(each for each in self._trials.values() if each.objects)]
        return ProbeResults(
            node_id(self._node),
            failed=AddressRanges.exactly(trial.target.ip for trial in failing),
            served=AddressRanges.exactly(target.ip for target in self.vouching().values()),
        )

    def vouching(self) -> dict[Lane, Target]:
        """Return a Service for each lane that works. Local Pods could explain a few passes."""
        return {
            lane: trial.target
            for (lane, _), trial in self._trials.items()
            if (trial.is_steady if lane.path is Path.BOTH else trial.has_passed)
        }

    def probes(self) -> list[Batch]:
        """Return the probes that an answer still needs."""
        if self.answer is ProbationAnswer.APPROVAL:
            return []
        trials = self._trials.values()
        due = [trial.batch(1) for trial in trials if trial.is_due]
        doubts = [trial.search_for_control() for trial in self._undecided() if not trial.is_due]
        vouching = self.vouching()
        runs = {
            lane: trial.batch(STEADY - trial.passes)
            for (lane, _), trial in self._trials.items()
            if lane not in vouching and trial.passes and not trial.recent_misses
        }
        return [*due, *runs.values(), *doubts]

    def rechecks(self) -> list[Batch]:
        """Return the probes that show whether an objection still holds, for one Service a round.

        Every other round goes to a Service that could yet clear its lane.
        """
        if self.answer is not ProbationAnswer.OBJECTION:
            return []
        self._rechecks += 1
        cleared = with_shorter(self.vouching())
        objecting = [trial for trial in self._trials.values() if trial.objects]
        others = [
            trial
            for (lane, _), trial in self._trials.items()
            if lane not in cleared and not trial.objects
        ]
        choice = (others if self._rechecks % 2 else objecting) or objecting
        oldest = min(choice, key=lambda trial: trial.probed_at, default=None)
        return [oldest.probation_recheck()] if oldest else []

    def record(self, batch: Batch, replies: Sequence[Reply], *, sent_at: float) -> None:
        """Take the replies to a batch. If a Service begins to pass, others may do so too."""
        trial = batch.trial
        has_only_failed = bool(trial.misses) and not trial.has_passed
        trial.record(batch, replies, sent_at=sent_at)
        if has_only_failed and trial.has_passed:
            for other in self._trials.values():
                if not other.has_passed:
                    other.reopen()

    def _undecided(self) -> list[Trial]:
        """Return the trials that need more probes. Where nothing passes, a few stand for all."""
        passing = with_shorter(lane for (lane, _), each in self._trials.items() if each.has_passed)
        by_lane = defaultdict["Lane", list[Trial]](list)
        for (lane, _), trial in self._trials.items():
            if trial.may_object and (lane in passing or len(by_lane[lane]) < SIZE):
                by_lane[lane].append(trial)
        return [trial for trials in by_lane.values() for trial in trials if trial.is_undecided]

    def _mixed(self, targets: Iterable[Target]) -> list[Target]:
        """Order the Services so that lanes take turns, and namespaces within each lane."""
        by_namespace = Counter[tuple["Lane", str]]()
        by_lane = Counter["Lane"]()

        def turn_in_lane(target: Target) -> tuple[bool, int]:
            kind = (target.lane(self._node), target.namespace)
            by_namespace[kind] += 1
            return target.is_selective, by_namespace[kind]

        def turn(target: Target) -> int:
            by_lane[target.lane(self._node)] += 1
            return by_lane[target.lane(self._node)]

        return sorted(sorted(targets, key=turn_in_lane), key=turn)
