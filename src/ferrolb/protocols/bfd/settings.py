"""What a BFDProfile means for one session."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.protocols.bfd.constants import TTL

if TYPE_CHECKING:
    from ferrolb.model import BfdProfile

_DEFAULT_INTERVAL_MS: Final = 300
_DEFAULT_ECHO_INTERVAL_MS: Final = 50
_DEFAULT_DETECT_MULT: Final = 3


@dataclass(frozen=True, slots=True, kw_only=True)
class Settings:
    """The configured intervals, detect multiplier, modes and minimum TTL of a BFD session."""

    desired_min_tx_us: int
    required_min_rx_us: int
    detect_mult: int
    echo_interval_us: int
    minimum_ttl: int
    is_echo: bool
    is_passive: bool
    is_independent: bool = False
    """Whether to set the C bit, so that the peer takes a failure for a loss of forwarding.

    Without it, the peer may take a failure for a graceful restart, and keep a dead node's routes
    (RFC 5882 section 4.3.2). A speaker that restarts sends AdminDown, which is no failure.
    """


def settings_of(
    profile: BfdProfile, *, is_multihop: bool, is_independent: bool = False
) -> Settings:
    """Convert a BFDProfile to the settings of one session, with MetalLB's defaults.

    Echo mode applies only to single-hop sessions, and `minimumTtl` only to multihop ones. Without
    `minimumTtl`, a multihop session accepts any TTL. So does MetalLB in effect: FRR's bgpd
    registers its multihop sessions with a limit of 255 hops.
    """
    echo_interval_ms = None if is_multihop else profile.echo_interval_ms
    return Settings(
        desired_min_tx_us=1000 * (profile.transmit_interval_ms or _DEFAULT_INTERVAL_MS),
        required_min_rx_us=1000 * (profile.receive_interval_ms or _DEFAULT_INTERVAL_MS),
        detect_mult=profile.detect_multiplier or _DEFAULT_DETECT_MULT,
        echo_interval_us=1000 * (echo_interval_ms or _DEFAULT_ECHO_INTERVAL_MS),
        minimum_ttl=(profile.minimum_ttl or 1) if is_multihop else TTL,
        is_echo=profile.is_echo and not is_multihop,
        is_passive=profile.is_passive,
        is_independent=is_independent,
    )
