"""The actions that the failover machine has queued for its caller."""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING

from ferrolb.decisions.failover.actions import Decide
from ferrolb.model.deadlines import DueQueue

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.decisions.failover.actions import Action
    from ferrolb.model import ServiceKey


class Pending:
    """The queue of actions that the failover state machine asks its caller to perform.

    Requests to re-evaluate Services are merged. The object is falsy while nothing is pending.
    """

    def __init__(self) -> None:
        self._actions: list[Action] = []
        self._undecided: dict[ServiceKey, None] = {}
        self._unhurried: dict[ServiceKey, None] = {}
        self._deadlines: DueQueue[ServiceKey] = DueQueue()
        self.must_decide_all = False
        self.has_datagrams = False
        self.must_review = True
        """Whether to recompute what to tell other speakers about this node, and whom to ping."""

    def __bool__(self) -> bool:
        is_due = self.must_decide_all or self.must_review or self.has_datagrams
        return is_due or bool(self._actions or self._undecided or self._unhurried)

    def add(self, *actions: Action) -> None:
        """Queue actions for the failover state machine's caller to perform."""
        self._actions += actions

    def decide_again(self, keys: Iterable[ServiceKey]) -> None:
        """Queue these Services for a new decision on whether this node announces them."""
        self._undecided |= dict.fromkeys(keys)

    def decide_later(self, keys: Iterable[ServiceKey]) -> None:
        """Queue these Services for a new decision that need not overtake others."""
        self._unhurried |= dict.fromkeys(keys)

    def undecided(self) -> list[ServiceKey]:
        """Return the queued Services."""
        return [*(self._undecided | self._unhurried)]

    def on_decided(self, key: ServiceKey) -> None:
        """Take a Service out of the queue, because its decision is current."""
        self._undecided.pop(key, None)
        self._unhurried.pop(key, None)

    def set_deadline(self, key: ServiceKey, at: float | None) -> None:
        """Have a Service decided again at this time, instead of the one before; None: never."""
        if at is None:
            self._deadlines.discard(key)
        else:
            self._deadlines.set(key, at)

    def next_deadline(self) -> float:
        """Return when the next Service's wait ends."""
        due = self._deadlines.next_due()
        return inf if due is None else due

    def on_deadline(self, *, now: float) -> None:
        """Queue the Services whose wait has ended."""
        while (due := self._deadlines.pop(now)) is not None:
            key, _ = due
            self._undecided[key] = None

    def take(self) -> list[Action]:
        """Return the actions in their order, and forget them."""
        if self._undecided:
            self.add(Decide(tuple(self._undecided)))
        if self._unhurried:
            self.add(Decide(tuple(self._unhurried), is_urgent=False))
        if self.must_decide_all:
            self.add(Decide(None))
        actions = self._actions
        self._actions = []
        self._undecided = {}
        self._unhurried = {}
        self.must_decide_all = False
        self.has_datagrams = False
        return actions
