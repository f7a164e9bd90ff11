"""Reports missing CRDs, and keeps cached copies of the objects that were deleted with them.

Objects vanish before their CRD does, so a speaker keeps a deleted BGP object for 0.5 s, or for 2 s
if it was the last of its kind. It keeps no legacy AddressPool, and no object whose CRD a finalizer
holds back. If a CRD is missing at the start:

- IPAddressPool: neither program is ready. Advertisements work, unless they select pools by label.
- L2Advertisement: the speaker is not ready, and leaves layer 2 to the others.
- BGPPeer or BGPAdvertisement: the speaker announces no routes, and is not ready if the other kind
  has objects. frr-k8s keeps its routes meanwhile.
- Any other kind counts as empty.
"""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.platform import clock
from ferrolb.platform.reconcile import Retention
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.platform.kube.decoding.objects import RawObject
    from ferrolb.platform.kube.resource import Resource
    from ferrolb.platform.kube.watch.cache import Cache, ObjectKey


class Need(Enum):
    """Whether a CRD missing at start-up is ignored, blocks readiness, or blocks the start."""

    OPTIONAL = auto()
    """Without the CRD, the program assumes that there are no such objects."""
    FOR_READINESS = auto()
    """Without the CRD, the program runs as far as it can, but is not ready."""
    FOR_START = auto()
    """Without the CRD, the program waits before it starts."""


class Keep(Enum):
    """Whether and how a cache keeps objects that were deleted along with their CRD."""

    NOTHING = auto()
    RESTORED = auto()
    """Deleted objects leave the cache, but return about a second later if their CRD was deleted.

    This is enough for layer 2, whose announcements outlast such a short gap.
    """
    WITHOUT_GAP = auto()
    """Deleted objects stay in the cache until it is clear that their CRD was not deleted too.

    Ordinary deletions therefore take effect late. BGP needs this, because even a short gap in its
    configuration would withdraw routes.
    """


class Policy(NamedTuple):
    """Whether a program needs a CRD, and whether it keeps using objects deleted along with it."""

    need: Need
    keep: Keep
    partner: Cache[RawObject] | None = None
    """The cache of a kind that is useless without this one, as BGPPeers without BGPAdvertisements.

    While that cache has objects, this CRD is required for readiness even if it is otherwise
    optional.
    """


class Definition:
    """Tracks whether one kind's CRD exists, and removes or retains its deleted objects."""

    def __init__(
        self,
        resource: Resource,
        cache: Cache[RawObject],
        *,
        policy: Policy,
        changed: Callable[[], None],
    ) -> None:
        self._resource = resource
        self._cache = cache
        self._need, self._keep, self._partner = policy
        self._changed = changed
        self._retention: Retention[ObjectKey, RawObject] = Retention(
            delays=policy.keep is Keep.WITHOUT_GAP
        )
        self._kept: set[ObjectKey] = set()  # in the cache, but not on the server
        self._timer = clock.Timer(self._apply)
        self._is_missing = False
        self._was_listed = False
        self._had_objects = False  # before this program started
        self._reported = ""
        if self._partner is not None:
            self._partner.subscribe(lambda _: self._report())

    @property
    def is_dispensable(self) -> bool:
        """Whether the CRD may be missing: it is optional, and no cached object needs it."""
        return self._need is Need.OPTIONAL and not self._cache and not self._partner

    @property
    def is_awaited(self) -> bool:
        """Whether the program needs the CRD, and it has been missing since start-up."""
        return self._is_missing and not self._was_listed and not self.is_dispensable

    def describe(self) -> str:
        """Return a message that the CRD is or was missing, with the remedy; "" if all is well."""
        kind = self._resource.kind
        subject = f"the CustomResourceDefinition {self._resource.plural}.{self._resource.group}"
        effect = f"nothing is withdrawn until there is an object of kind {kind} again"
        if not self._retention.is_lost or self.is_dispensable:
            return ""
        if not (self._cache or self._retention.retained or self._had_objects):
            return f"{subject} is missing: install it" if self._is_missing else ""
        if self._is_missing:
            return f"{subject} is missing: install it and apply its objects; {effect}"
        return f"{subject} was deleted and installed again: apply its objects; {effect}"

    def on_object(self, key: ObjectKey) -> None:
        """Note that an object exists on the server, and drop any copy kept after its deletion."""
        if key in self._kept:
            # from a restored backup it comes with a version that the cache would ignore
            self._kept.remove(key)
            self._cache.remove(key, "")
        self._retention.on_object(key, now=clock.now())
        self._apply()

    def on_deleted(self, key: ObjectKey, resource_version: str) -> None:
        """Handle an object's deletion, normally by removing it from the cache.

        Depending on the `Keep` policy, it stays while the cause may be the deletion of its whole
        CRD.
        """
        self._retention.on_deleted(key, self._cache.get(key), now=clock.now())
        if self._keep is Keep.NOTHING or key not in self._retention.retained:
            self._cache.remove(key, resource_version)
        self._apply()

    def on_listed(self) -> None:
        """Note that the CRD exists, because a list of its objects has succeeded."""
        self._is_missing = False
        self._was_listed = True
        self._apply()

    def on_undefined(self) -> None:
        """Note that the CRD is missing: the server answered 404."""
        self._is_missing = True
        self._retention.on_undefined(now=clock.now())
        self._apply()
        if self._need is not Need.FOR_START:
            self._cache.synced.set()

    def on_expired(self) -> None:
        """Note that the watch has expired (410), which may mean that the CRD was replaced."""
        self._retention.on_expired(now=clock.now())
        self._apply()

    def on_replaced(self) -> None:
        """Note that the CRD was deleted and reinstalled before start-up, which lost its objects."""
        self._had_objects = True
        self._retention.on_undefined(now=clock.now())
        self._apply()

    def _apply(self) -> None:
        """Update which deleted objects stay in the cache, and report any problem with the CRD.

        An object stays while it may have been deleted only because its CRD was.
        """
        self._retention.on_deadline(now=clock.now())
        retained = {} if self._keep is Keep.NOTHING else self._retention.retained
        before, self._kept = self._kept, set(retained)
        for key in before - self._kept:
            self._cache.remove(key, "")
        for key in self._kept - before:
            self._cache.put(retained[key])
        self._timer.set(self._retention.next_deadline())
        self._report()

    def _report(self) -> None:
        problem = self.describe()
        before, self._reported = self._reported, problem
        if before == self._reported:
            return
        log = get_logger(resource=self._resource.plural)
        if problem:
            log.warning("a part of the configuration is missing", error=problem)
        else:
            log.info("the missing part of the configuration is back")
        self._changed()


class Definitions:
    """Tracks which CRDs of a program's configuration are missing or were deleted."""

    def __init__(self) -> None:
        self._kinds: dict[Resource, Definition] = {}
        self._subscribers: list[Callable[[], None]] = []

    def __getitem__(self, resource: Resource) -> Definition:
        return self._kinds[resource]

    def add(self, resource: Resource, cache: Cache[RawObject], policy: Policy) -> Definition:
        """Register a kind, and return the `Definition` to which its reflector reports."""
        added = Definition(resource, cache, policy=policy, changed=self._notify)
        self._kinds[resource] = added
        return added

    def subscribe(self, changed: Callable[[], None]) -> None:
        """Call `changed` whenever a problem with a CRD begins, changes or ends."""
        self._subscribers.append(changed)

    def is_lost(self, resource: Resource) -> bool:
        """Return whether a kind's CRD is missing, or was reinstalled without its objects."""
        return resource in self._kinds and bool(self._kinds[resource].describe())

    def is_any_awaited(self) -> bool:
        """Return whether a required CRD has been missing since start-up."""
        return any(definition.is_awaited for definition in self._kinds.values())

    def lines(self) -> list[str]:
        """Return a message with a remedy for each CRD that is missing or has lost its objects."""
        return [line for definition in self._kinds.values() if (line := definition.describe())]

    def _notify(self) -> None:
        for changed in self._subscribers:
            changed()
