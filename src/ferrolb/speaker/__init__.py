"""The speaker: the program on each node that announces Service addresses by ARP, NDP or BGP.

The module `program` builds and connects the components `interfaces`, `members`, `layer2` and `bgp`.
Each is the class in the `component.py` of its folder. The rules and protocols, which do no I/O, are
in `ferrolb.decisions` and `ferrolb.protocols`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.platform.runtime import default_failover_time
from ferrolb.speaker.options import (
    BGP_TYPES,
    DEFAULT_GOSSIP_PORT,
    DEFAULT_REFRESH_S,
    EXCLUDE_FILE,
    TUNING_FILE,
    CheckMode,
    FailoverProfile,
    GossipOptions,
    SpeakerOptions,
)

if TYPE_CHECKING:
    from ferrolb.speaker.program import run_speaker

__all__ = [
    "BGP_TYPES",
    "DEFAULT_GOSSIP_PORT",
    "DEFAULT_REFRESH_S",
    "EXCLUDE_FILE",
    "TUNING_FILE",
    "CheckMode",
    "FailoverProfile",
    "GossipOptions",
    "SpeakerOptions",
    "default_failover_time",
    "run_speaker",
]


def __getattr__(name: str) -> object:
    """Import `run_speaker` on first use, because it can be imported only on Linux.

    `ferrolb migrate check` imports the speaker's options from this package on any system.
    """
    if name != "run_speaker":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from ferrolb.speaker.program import run_speaker  # noqa: PLC0415 - it imports only on Linux

    return run_speaker
