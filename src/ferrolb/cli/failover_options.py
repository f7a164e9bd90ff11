"""`--failover-time`, which `speaker` and `lab up` share."""

from __future__ import annotations

from typing import Final

import click

FAILOVER_TIME_HELP: Final = (
    "How long a node may be unresponsive before its layer-2 addresses move, from 0.3s to 30s."
)


def parse_failover_time(
    _ctx: click.Context, _param: click.Parameter, text: str | None
) -> float | None:
    """Return the flag's value in seconds; a number without a unit is seconds."""
    if text is None:
        return None
    from ferrolb.decisions.config import SECOND, parse_duration
    from ferrolb.decisions.liveness import MAX_FAILOVER_S, PHYSICAL_FAILOVER_S

    text = text.strip()
    nanoseconds = parse_duration(f"{text}s" if text[-1:].isdigit() else text)
    if nanoseconds is None or not PHYSICAL_FAILOVER_S <= nanoseconds / SECOND <= MAX_FAILOVER_S:
        limits = f"from {PHYSICAL_FAILOVER_S:g}s to {MAX_FAILOVER_S:g}s"
        raise click.BadParameter(f"{text[:40]!r} is not a time {limits}, such as 3s")
    return nanoseconds / SECOND
