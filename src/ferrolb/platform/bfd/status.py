"""Describes a BFD session for the speaker and its administrator."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.platform.bfd.messages import BfdCounters, BfdDiagnostic, BfdStatus
from ferrolb.protocols.bfd import Diagnostic, State, control_port

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.protocols.bfd import Session


def status_of(
    session: Session, packets: Mapping[str, int], *, is_multihop: bool, error: str
) -> BfdStatus:
    """Describe a BFD session's state, timers and counters.

    `packets` has the packet counts by field name of `BfdCounters`. `error` is the last socket
    error, or empty.
    """
    return BfdStatus(
        state=_name(session.state),
        remote_state=_name(session.remote.state),
        diagnostic=_diagnostic(session.diagnostic),
        remote_diagnostic=_diagnostic(session.remote.diagnostic),
        multihop=is_multihop,
        transmit_interval_ms=session.tx_interval_us // 1000,
        receive_interval_ms=session.rx_interval_us // 1000,
        detect_multiplier=session.detect_mult,
        remote_detect_multiplier=session.remote.detect_mult,
        detection_time_ms=session.detection_time_us // 1000 if session.remote.detect_mult else 0,
        echo_interval_ms=session.echo.interval_us // 1000,
        counters=BfdCounters(
            session_up_events=session.up_events, session_down_events=session.down_events, **packets
        ),
        remark=error or _remark(session, control_port(is_multihop=is_multihop)),
    )


def _name(state: State) -> str:
    return state.name.title().replace("_", "")


def _diagnostic(code: int) -> BfdDiagnostic:
    return BfdDiagnostic(code, Diagnostic.text_of(code))


def _remark(session: Session, port: int) -> str:
    if not session.remote.my_discriminator:
        return f"no packets from the router on UDP port {port}: check its BFD and the firewall"
    if session.detect_mult != session.settings.detect_mult:
        return "the multiplier is raised, because packets of the router are lost or late"
    if session.echo.interval_us and not session.echo.is_answered:
        return "the router has not returned any echo packet yet"
    return ""
