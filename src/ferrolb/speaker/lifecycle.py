"""Tracks a speaker's start, shutdown and partitions.

They decide whether the speaker must repeat its gratuitous frames and its events.
"""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import DELAY_S

if TYPE_CHECKING:
    from collections.abc import Mapping

MISSED_S: Final = DELAY_S - 2.0
"""Seconds of a speaker's downtime after which the controller may have warned that no speaker runs.

This is 2 s less than the controller waits, because the downtime is computed from the Pod's
timestamps, which have whole seconds and come from another clock.
"""


class Phase(Enum):
    """The speaker's progress from start to shutdown."""

    STARTING = auto()
    """The speaker has just started, and announces nothing yet."""
    REPLACED = auto()
    """The speaker is starting after it was considered dead, and announces nothing yet.

    Kubernetes events may have reported the outage, so each Service that it announces gets a new
    one, unless the other speakers have kept its address on this node meanwhile.
    """
    RESUMING = auto()
    """The starting speaker evaluates each Service for the first time.

    A Service whose status object already names this node gets no new event. So a restart writes
    nothing, whereas MetalLB's speakers write an event and a status for each Service. The drawback
    is that the timers for renewing events start over: an expired event may be missing for up to 40
    minutes, though the ServiceL2Status is there all the time.
    """
    ANNOUNCING = auto()
    """Normal operation: each Service that the speaker begins to announce gets an event."""
    LEAVING = auto()
    """The speaker is stopping: it decides nothing, and answers ARP until other nodes take over."""


class Split(Enum):
    """Whether a partition may have let two speakers announce the same addresses."""

    NONE = auto()
    """No partition is known."""
    HEALED = auto()
    """Another speaker is back after being considered dead.

    Meanwhile, it and this speaker may have announced the same addresses.
    """
    OUTLIVED = auto()
    """This speaker is back after being considered dead.

    Meanwhile, other nodes may have announced any of its addresses.
    """


class Input(Enum):
    """The events that advance a speaker's lifecycle phase and its partition state."""

    READY = auto()
    """The configuration and the other speakers are known, so Services can be decided."""
    FIRST_ROUND_DONE = auto()
    """Each Service has been decided once since the speaker started."""
    HALVES_MERGED = auto()
    """Another speaker is back that had been considered dead."""
    DECLARED_DEAD = auto()
    """This speaker had been considered dead, by the other speakers or by the controller."""
    SETTLED = auto()
    """Each node that lost an address has withdrawn it, and events have named the new owner."""
    STOPPED = auto()
    """The program is to end."""


PHASES: Final[Mapping[tuple[Phase, Input], Phase]] = {
    (Phase.STARTING, Input.DECLARED_DEAD): Phase.REPLACED,
    (Phase.STARTING, Input.READY): Phase.RESUMING,
    (Phase.REPLACED, Input.READY): Phase.ANNOUNCING,
    (Phase.RESUMING, Input.FIRST_ROUND_DONE): Phase.ANNOUNCING,
    **{(phase, Input.STOPPED): Phase.LEAVING for phase in Phase},
}
"""The next phase, by phase and input. A pair that is not listed keeps the phase."""

SPLITS: Final[Mapping[tuple[Split, Input], Split]] = {
    (Split.NONE, Input.HALVES_MERGED): Split.HEALED,
    (Split.NONE, Input.DECLARED_DEAD): Split.OUTLIVED,
    (Split.HEALED, Input.DECLARED_DEAD): Split.OUTLIVED,
    # what was before the first announcement concerns the others only
    **{(split, Input.READY): Split.NONE for split in Split},
    **{(split, Input.SETTLED): Split.NONE for split in Split},
}
"""The next partition state, by state and input. A pair that is not listed keeps the state."""


class Lifecycle:
    """A speaker's current lifecycle phase and partition state; only `on` changes them."""

    def __init__(self, phase: Phase = Phase.STARTING, split: Split = Split.NONE) -> None:
        self.phase = phase
        self.split = split

    def on(self, what: Input) -> None:
        """Advance the speaker's lifecycle phase and partition state by one event."""
        self.phase = PHASES.get((self.phase, what), self.phase)
        self.split = SPLITS.get((self.split, what), self.split)

    @property
    def is_leaving(self) -> bool:
        """Whether the speaker is shutting down, and makes no more decisions."""
        return self.phase is Phase.LEAVING

    @property
    def is_resuming(self) -> bool:
        """Whether the speaker is evaluating each Service for the first time since its restart.

        Announcements that it had reported before the restart then get no new Kubernetes event.
        """
        return self.phase is Phase.RESUMING

    @property
    def must_reassert(self) -> bool:
        """Whether to repeat gratuitous ARP and NDP frames and events, as a partition has ended.

        During the partition, two nodes may have announced the same address.
        """
        return self.split is not Split.NONE

    @property
    def must_name_itself(self) -> bool:
        """Whether to send `nodeAssigned` again for all Services that this node announces.

        While this speaker was considered dead, events may have named other nodes for them.
        """
        return self.split is Split.OUTLIVED
