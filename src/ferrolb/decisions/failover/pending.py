"""The actions that the failover machine has queued for its caller."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.failover.actions import Decide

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
        self.must_decide_all = False
        self.has_datagrams = False
        self.must_review = True
        """Whether to recompute what to tell other speakers about this node, and whom to ping."""

    def __bool__(self) -> bool:
        is_due = self.must_decide_all or self.must_review or self.has_datagrams
        return is_due or bool(self._actions or self._undecided)

    def add(self, *actions: Action) -> None:
        """Queue actions for the failover state machine's caller to perform."""
        self._actions += actions

    def decide_again(self, keys: Iterable[ServiceKey]) -> None:
        """Queue these Services for a new decision on whether this node announces them."""
        self._undecided |= dict.fromkeys(keys)

    def on_decided(self, key: ServiceKey) -> None:
        """Take a Service out of the queue, because its decision is current."""
        self._undecided.pop(key, None)

    def take(self) -> list[Action]:
        """Return the actions in their order, and forget them."""
        if self._undecided:
            self.add(Decide(tuple(self._undecided)))
        if self.must_decide_all:
            self.add(Decide(None))
        actions, self._actions, self._undecided, self.must_decide_all = self._actions, [], {}, False
        self.has_datagrams = False
        return actions
