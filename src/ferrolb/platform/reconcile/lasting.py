"""Events that stay true for a while: recorded when they begin, repeated until they end."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable

    from ferrolb.model import EventNote
    from ferrolb.platform.reconcile.events import EventSubject


class Recorder(ABC):
    """Records Kubernetes Events, and tracks those that are repeated while they stay true.

    An `owner` names a set of events that its caller replaces as a whole, for example the layer 2
    failures of one Service. Callers must not share owners.
    """

    def __init__(self) -> None:
        self._kept: dict[Hashable, tuple[Hashable, ...]] = {}

    @abstractmethod
    def record(self, subject: EventSubject, note: EventNote) -> None:
        """Write an event once, soon."""

    @abstractmethod
    def hold(self, key: Hashable, subject: EventSubject, note: EventNote) -> None:
        """Repeat an event before it expires, until `release(key)`."""

    @abstractmethod
    def release(self, key: Hashable) -> None:
        """Stop repeating an event."""

    def forget(self, kind: str, namespace: str, name: str) -> None:  # noqa: B027 - optional
        """Free what is remembered of a deleted object's events, if anything is."""

    def keep(
        self,
        owner: Hashable,
        subject: EventSubject,
        events: Iterable[EventNote],
        *,
        is_recorded: bool = False,
    ) -> list[EventNote]:
        """Replace the Events that are repeated for `owner` by `events`; return the added ones.

        Added Events are also recorded now, unless the caller has done so (`is_recorded`). If the
        object `subject` was deleted and created again, all its Events count as added.
        """
        return self.keep_all(owner, ((subject, note) for note in events), is_recorded=is_recorded)

    def keep_all(
        self,
        owner: Hashable,
        events: Iterable[tuple[EventSubject, EventNote]],
        *,
        is_recorded: bool = False,
    ) -> list[EventNote]:
        """Set the Events, about several objects, that are repeated for `owner`; end its others."""
        wanted = {(owner, subject.identity, note): (subject, note) for subject, note in events}
        before = set(self._kept.pop(owner, ()))
        for ended in before.difference(wanted):
            self.release(ended)
        new = []
        for key, (subject, note) in wanted.items():
            if key not in before:
                new.append(note)
                if not is_recorded:
                    self.record(subject, note)
            self.hold(key, subject, note)
        if wanted:
            self._kept[owner] = tuple(wanted)
        return new

    def end(self, owner: Hashable) -> None:
        """Stop repeating all Events that were kept alive for `owner`."""
        for key in self._kept.pop(owner, ()):
            self.release(key)
