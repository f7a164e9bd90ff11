"""The work queue of Services for which the speaker must decide what to announce."""

from __future__ import annotations

from enum import IntEnum
from typing import TYPE_CHECKING, Final

from ferrolb.platform.clock import Timer, now
from ferrolb.platform.kube import QueueDriver

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine, Iterable

    from ferrolb.platform.kube import QueueObserver, RequeueAfter

type _Key = tuple[str, str]

MAX_HOLD_S: Final = 5.0
"""How long a takeover that makes no progress holds other passes back. It usually takes 0.2 s."""


class _Rank(IntEnum):
    TAKEOVER = 0
    URGENT = 1
    ORDINARY = 2


class Passes(QueueDriver[_Key]):
    """The queue of Services whose announcement must be decided; ARP or NDP events take priority.

    A change of the live speakers or the configuration queues every Service, which takes seconds if
    there are thousands. Another node's gratuitous ARP or an unanswered probe must be handled
    sooner: until then two nodes or none answer for the address, and either event counts as evidence
    only briefly.
    """

    def __init__(
        self,
        reconcile: Callable[[_Key], Coroutine[None, None, RequeueAfter | None]],
        *,
        observer: QueueObserver | None = None,
    ) -> None:
        super().__init__("services", self._pass, observer=observer, rank=self._rank)
        self._reconcile = reconcile
        self._ranks: dict[_Key, _Rank] = {}
        self._hold_timer = Timer(lambda: self.set_takeover(is_under_way=False))

    def set_takeover(self, *, is_under_way: bool) -> None:
        """Hold the ordinary passes back while this node takes a failed one's addresses."""
        self.hold_back(_Rank.ORDINARY if is_under_way else None)
        self._hold_timer.set(now() + MAX_HOLD_S if is_under_way else None)

    def add_takeovers(self, keys: Iterable[_Key]) -> None:
        """Queue Services that this node is about to take over, before all others."""
        for key in keys:
            self._ranks[key] = _Rank.TAKEOVER
            self.add(key)

    def add_first(self, keys: Iterable[_Key]) -> None:
        """Queue these Services to be decided before all others, except takeovers."""
        for key in keys:
            self._ranks.setdefault(key, _Rank.URGENT)
            self.add(key)

    def advance(self, keys: Iterable[_Key]) -> None:
        """Move those of these Services that are already queued to the front; add no others."""
        self.add_first(filter(self.is_ready, keys))

    def _rank(self, key: _Key) -> int:
        return self._ranks.get(key, _Rank.ORDINARY)

    async def _pass(self, key: _Key) -> RequeueAfter | None:
        self._ranks.pop(key, None)
        return await self._reconcile(key)
