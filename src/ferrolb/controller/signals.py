"""The callbacks by which one reconciler queues work for another."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ferrolb.model import PoolName, ServiceKey


@dataclass(frozen=True, slots=True, kw_only=True)
class Signals:
    """Callbacks by which a reconciler queues Services or pools without knowing the others."""

    wake: Callable[[Iterable[ServiceKey]], None]
    """Queues these Services for reconciliation."""
    pools_touched: Callable[[Iterable[PoolName]], None]
    """Queues these pools for a status update, since their address counts may have changed."""
    overruled: Callable[[], None] = lambda: None
    """Called when another controller has overwritten the addresses that we gave a Service.

    That controller takes no part in our leader election.
    """
