"""`--failover-time`, which `speaker` and `lab up` share."""

from __future__ import annotations

from typing import Final

import click

FAILOVER_TIME_HELP: Final = (
    "How long a node may be silent before its layer-2 addresses move, from 0.3s to 30s."
)
_SHORTEST_S: Final = 0.3
"""The least `--failover-time`. In less, a few lost packets look like a node's death."""
_LONGEST_S: Final = 30.0
"""The greatest `--failover-time`. Soon after it, Kubernetes declares the node not ready."""


def parse_failover_time(
    _ctx: click.Context, _param: click.Parameter, text: str | None
) -> float | None:
    """Return the flag's value in seconds; a number without a unit is seconds."""
    if text is None:
        return None
    from ferrolb.decisions.config import SECOND, parse_duration

    text = text.strip()
    nanoseconds = parse_duration(f"{text}s" if text[-1:].isdigit() else text)
    if nanoseconds is None or not _SHORTEST_S <= nanoseconds / SECOND <= _LONGEST_S:
        raise click.BadParameter(
            f"{text[:40]!r} is not a time from {_SHORTEST_S:g}s to {_LONGEST_S:g}s, such as 3s"
        )
    return nanoseconds / SECOND
