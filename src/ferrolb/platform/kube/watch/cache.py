"""Caches the objects of one resource, from watch events and from the responses to our writes.

Those two arrive on different connections, in any order, so the resourceVersion decides which state
is newer. Versions of one resource are compared as integers, as Kubernetes allows. A server that was
restored from a backup reuses versions, so a list overrules all that was known before it was
requested.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, KeysView, Mapping, ValuesView
from dataclasses import dataclass
from enum import Enum, auto
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple, Protocol, override

if TYPE_CHECKING:
    from ferrolb.platform.kube.decoding.objects import Identity


class ObjectKey(NamedTuple):
    """An object's namespace (empty if cluster-scoped) and name; compares equal to a plain tuple."""

    namespace: str
    name: str

    @override
    def __str__(self) -> str:
        return f"{self.namespace}/{self.name}" if self.namespace else self.name


class ApiObject(Protocol):
    """Any decoded Kubernetes object that a cache can hold: one with `metadata`."""

    @property
    def metadata(self) -> Identity:
        """The object's name, namespace and resourceVersion."""


class Origin(Enum):
    """Whether a cache learned of a change from a list or watch, or from a write of ours."""

    SERVER = auto()
    """The change came from a list or a watch."""
    WRITE = auto()
    """The change came from the response to a write of ours."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Change[T: ApiObject]:
    """A cached object was added (`old` is None), modified, or deleted (`new` is None).

    If the object can no longer be decoded, `old` and `new` are both its last decodable version.
    """

    key: ObjectKey
    old: T | None
    new: T | None
    origin: Origin = Origin.SERVER


type Handler[T: ApiObject] = Callable[[Change[T]], None]


def version_of(text: str) -> int:
    """Read a resourceVersion; text that is no number is 0, older than any."""
    return int(text) if text.isascii() and text.isdigit() else 0


def key_of(obj: ApiObject) -> ObjectKey:
    """Return an object's cache key: its namespace and name."""
    return ObjectKey(obj.metadata.namespace, obj.metadata.name)


class Cache[T: ApiObject]:
    """One resource's objects by (namespace, name); calls subscribers synchronously on changes."""

    def __init__(self) -> None:
        self._objects: dict[ObjectKey, T] = {}
        # each key of _unreadable was sent by the server and could not be decoded
        self._unreadable: dict[ObjectKey, str] = {}
        self._handlers: list[Handler[T]] = []
        # every event up to this version has been applied
        self._seen = 0
        # objects whose version may belong to a history that the server has lost
        self._outdated: set[ObjectKey] = set()
        self.synced = asyncio.Event()
        """Set once the cache holds a complete list; cleared while a caller forces a new list."""
        self.is_checked = True
        """Whether the cache can be trusted: false from a lost connection until the next full list.

        The API server may have been restored from a backup meanwhile, and have different objects.
        """
        self._check_handlers: list[Callable[[], None]] = []
        self.is_absent = False
        """The resource does not exist or may not be read, and is taken as empty."""
        self.is_polled = False
        """The resource may be listed but not watched, so the content can be a minute old."""

    def __len__(self) -> int:
        return len(self._objects)

    def __contains__(self, key: tuple[str, str]) -> bool:
        return key in self._objects

    def __iter__(self) -> Iterator[ObjectKey]:
        return iter(self._objects)

    def get(self, key: tuple[str, str]) -> T | None:
        """Return the newest state known of an object."""
        return self._objects.get(ObjectKey(*key))

    def keys(self) -> KeysView[ObjectKey]:
        """Return the keys of all objects."""
        return self._objects.keys()

    def values(self) -> ValuesView[T]:
        """Return all objects; not to be held over an `await`."""
        return self._objects.values()

    @property
    def unreadable(self) -> Mapping[ObjectKey, str]:
        """Objects that exist but could not be decoded, with why.

        An object that could be read before also stays in the cache as it was then.
        """
        return MappingProxyType(self._unreadable)

    def subscribe(self, handler: Handler[T]) -> None:
        """Call `handler` on each change from now on."""
        self._handlers.append(handler)

    def subscribe_to_checks(self, handler: Callable[[], None]) -> None:
        """Call `handler` when a lost connection makes the cache suspect, or a list verifies it."""
        self._check_handlers.append(handler)

    def put_written(self, obj: T) -> bool:
        """Cache the object that the API returned for our write; return whether the cache changed.

        Later watch events for the same or an older version of the object are ignored.
        """
        key = key_of(obj)
        version = version_of(obj.metadata.resourceVersion)
        if self._is_stale(key, version):
            return False
        if key not in self._objects and 0 < version <= self._seen:
            # the watch is past our write and the object is not there: it was deleted since
            return False
        self._store(key, obj, Origin.WRITE)
        return True

    # What follows is for the reflector.

    def known(self) -> frozenset[ObjectKey]:
        """Return the keys of all objects, unreadable ones included."""
        return frozenset(self._objects) | frozenset(self._unreadable)

    def set_polled(self, *, is_polled: bool) -> None:
        """Record whether the reflector lists from time to time instead of watching."""
        self.is_polled = is_polled

    def set_checked(self, *, is_checked: bool) -> None:
        """Mark the cache as suspect after a lost connection, or as verified by a new list."""
        if is_checked == self.is_checked:
            return
        self.is_checked = is_checked
        if not is_checked:
            self.forget_versions()
        for handler in self._check_handlers:
            handler()

    def forget_versions(self) -> None:
        """Let the next list or watch event replace each cached object, even by an older version."""
        self._outdated.update(self._objects)
        self._seen = 0

    def start_list(self, resource_version: str) -> None:
        """Prepare for a new list; if its resourceVersion went back, let it overrule the cache.

        A lower version than was seen before means that the API server was restored from a backup,
        or kept its data only in memory and was restarted. The cached objects are then outdated
        despite their higher versions.
        """
        version = version_of(resource_version)
        if 0 < version < self._seen:
            self._outdated.update(self._objects)
        self._seen = version

    def advance(self, resource_version: str) -> None:
        """Note that every watch event up to this resourceVersion has been applied."""
        self._seen = max(self._seen, version_of(resource_version))

    def put(self, obj: T) -> bool:
        """Store an object from a list or a watch; return whether it changed the cache."""
        key = key_of(obj)
        version = version_of(obj.metadata.resourceVersion)
        if self._is_stale(key, version):
            return False
        if key in self._outdated and key not in self._unreadable and obj == self._objects[key]:
            self._outdated.remove(key)
            return False
        self._store(key, obj, Origin.SERVER)
        return True

    def put_unreadable(self, key: ObjectKey, reason: str) -> bool:
        """Record that an object cannot be decoded; return False if this error was already known.

        Its last decodable version stays in the cache. Otherwise a Service would seem deleted, and
        its address would be assigned to another one.
        """
        if self._unreadable.get(key) == reason:
            return False
        self._unreadable[key] = reason
        last = self._objects.get(key)
        self._notify(Change(key=key, old=last, new=last))
        return True

    def remove(self, key: ObjectKey, resource_version: str) -> bool:
        """Remove an object that was deleted at this version; return whether the cache changed.

        With an empty version it is removed whichever version it has.
        """
        old = self._objects.get(key)
        if old is not None and self._version(key, old) > version_of(resource_version) > 0:
            return False
        if old is None and key not in self._unreadable:
            return False
        self._objects.pop(key, None)
        self._unreadable.pop(key, None)
        self._outdated.discard(key)
        self._notify(Change(key=key, old=old, new=None))
        return True

    def _store(self, key: ObjectKey, obj: T, origin: Origin) -> None:
        old = self._objects.get(key)
        self._objects[key] = obj
        self._unreadable.pop(key, None)
        self._outdated.discard(key)
        self._notify(Change(key=key, old=old, new=obj, origin=origin))

    def _is_stale(self, key: ObjectKey, version: int) -> bool:
        known = self._objects.get(key)
        return known is not None and 0 < version <= self._version(key, known)

    def _version(self, key: ObjectKey, obj: T) -> int:
        return 0 if key in self._outdated else version_of(obj.metadata.resourceVersion)

    def _notify(self, change: Change[T]) -> None:
        for handler in self._handlers:
            handler(change)
