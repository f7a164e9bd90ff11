"""Removes the tunnel and its rules from a node that does not keep connections any more.

Nobody updates them, so they would pass packets to a dead node, whose clients would get no reset.
"""

from __future__ import annotations

__lazy_modules__ = ["ferrolb.platform.net"]  # most speakers lack NET_ADMIN, and so nftables' code

import asyncio

from ferrolb.platform.net import NetlinkError, may_change_addresses, remove_passing_rules
from ferrolb.platform.telemetry import get_logger


async def remove_leftover_rules() -> None:
    """Remove them if this process may. Otherwise they expire."""
    try:
        if may_change_addresses():
            await asyncio.to_thread(remove_passing_rules)
    except (OSError, NetlinkError) as error:  # such as a kernel without nftables
        get_logger().debug("no rules that keep connections are removed", reason=str(error))
