"""The messages between the speaker and its BFD child process.

Each carries the full state, not a change, so the next message makes up for a lost one.
"""

from __future__ import annotations

from typing import Final

import msgspec

from ferrolb.model import BfdProfile

MAX_BFD_SESSIONS: Final = 128
"""The most BFD sessions of one speaker: the reports of all must fit in one message."""

MAX_MESSAGE_BYTES: Final = 200_000
"""The largest message to or from the BFD process: just below a Unix socket's default buffer."""


class BfdPath(msgspec.Struct, frozen=True, kw_only=True):
    """The peer address, device and source address that identify a BFD session."""

    address: str
    device: str = ""
    """A VRF, or the interface of a link-local address."""
    source_address: str = ""
    is_multihop: bool = False
    """Whether multihop is forced. If not, it is used only if the route has a gateway."""
    is_internal: bool = False
    """Whether the router is an iBGP peer.

    If so, multihop BFD is accepted even from a directly connected router; BIRD defaults to it.
    """
    is_graceful_restart: bool = False
    """Whether the router is asked to keep routes while the speaker restarts; sets the C bit."""


class Order(msgspec.Struct, frozen=True, kw_only=True):
    """The speaker's message to the BFD process, listing all sessions that it should run."""

    sessions: list[tuple[BfdPath, BfdProfile]]
    valid_s: float
    """The BFD process exits if the speaker sends no further message within this time."""
    frr_removed_at: float | None = None
    """Monotonic time from which MetalLB's FRR containers count as removed from this node.

    The BFD process then binds the BFD ports as soon as FRR closes them, instead of leaving them
    free for a restart of FRR.
    """


class BfdCounters(msgspec.Struct, frozen=True, kw_only=True, rename="camel"):
    """Packet and state-change counts of one session, named like MetalLB's metrics."""

    control_packet_input: int = 0
    control_packet_output: int = 0
    echo_packet_input: int = 0
    echo_packet_output: int = 0
    session_up_events: int = 0
    session_down_events: int = 0


class BfdDiagnostic(msgspec.Struct, frozen=True):
    """A diagnostic code with its meaning: why a session went down (RFC 5880 section 4.1)."""

    code: int = 0
    text: str = "no diagnostic"


class BfdStatus(msgspec.Struct, frozen=True, kw_only=True, rename="camel"):
    """A session as `ferrolb bgp` shows it; the intervals are the negotiated ones."""

    state: str = "Down"
    remote_state: str = "Down"
    diagnostic: BfdDiagnostic = BfdDiagnostic()
    remote_diagnostic: BfdDiagnostic = BfdDiagnostic()
    multihop: bool = False
    transmit_interval_ms: int = 0
    receive_interval_ms: int = 0
    detect_multiplier: int = 0
    remote_detect_multiplier: int = 0
    detection_time_ms: int = 0
    echo_interval_ms: int = 0
    counters: BfdCounters = BfdCounters()
    remark: str = ""
    """Why the BFD session is not up, or does not run as its BFDProfile specifies."""

    @property
    def is_up(self) -> bool:
        """Whether the state is Up."""
        return self.state == "Up"


class BfdReport(msgspec.Struct, frozen=True, kw_only=True):
    """The state of one BFD session, as the BFD child process reports it to the speaker.

    All sessions are reported after each message from the speaker, and when one changes state.
    """

    path: BfdPath
    status: BfdStatus
    failed_after: float | None = None
    """Monotonic time of the peer's last packet before the BFD session's latest failure."""
    peer_lost_echo_at: float | None = None
    """Monotonic time at which the peer last ended the session for lack of its echo packets."""
    fault: str = ""
    """Why the session cannot run on this node."""
