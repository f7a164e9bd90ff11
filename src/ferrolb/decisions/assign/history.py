"""What Services have had: their addresses and own pools, and who gets those addresses back.

A Service does not get its last address back if it names another pool, or names none and that
address's pool has `autoAssign: false`. Nor does it if only its annotation remembers the address and
a pool of higher priority can serve it, or if it is recreated with another sharing key or request.
`ferrolb plan` sees the annotations and conditions, but not this memory.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ferrolb.decisions.assign.manifest import manifest_of
from ferrolb.decisions.assign.memory import Former
from ferrolb.decisions.assign.own_pool import own_pool_of, own_pool_with
from ferrolb.decisions.assign.returning import Returning
from ferrolb.decisions.assign.reuse_delay import ReuseDelay
from ferrolb.model import Annotation

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ferrolb.decisions.assign.manifest import Manifest
    from ferrolb.decisions.config import Freed
    from ferrolb.decisions.ipam import Allocator
    from ferrolb.model import IPAddress, OwnPool, PoolSet, Service, ServiceKey


class History:
    """Remembers what Services hold and have lost, also after their deletion.

    A restarted controller has only the Services' annotations, and what `restore` loads.
    """

    def __init__(self, allocator: Allocator) -> None:
        self._allocator = allocator
        self.manifests: dict[ServiceKey, Manifest] = {}
        """Those of the Services that hold an address."""
        self.former = Former()
        self.reuse_delay = ReuseDelay(allocator)
        self.returning = Returning(allocator)

    def note_holder(self, service: Service, pools: PoolSet) -> None:
        """Record a Service after its addresses were adopted or decided."""
        if held := self._allocator.allocations.get(service.key):
            own = own_pool_with(service, held, pools, before=self.own_pool(service, pools))
            self.manifests[service.key] = manifest_of(service, held.ips, own_pool=own)
        elif not service.ingress:  # else it is about to lose its addresses
            self.manifests.pop(service.key, None)

    def own_pool(self, service: Service, pools: PoolSet) -> OwnPool | None:
        """Return the pool that a Service has had addresses from, and would wait for."""
        if manifest := self.manifests.get(service.key):
            remembered = manifest.own_pool
        elif (remembered := service.own_pool) is None:
            former = self.former.manifest(service.key)
            if former and former.own_pool:
                # a new Service with other labels is meant for other pools
                is_alike = former.uid == service.uid or former.has_same_pools(service, pools)
                remembered = former.own_pool if is_alike or former.own_pool.is_named else None
        return own_pool_of(service, pools, remembered=remembered)

    def note_last(self, key: ServiceKey, ips: tuple[IPAddress, ...]) -> None:
        """Remember the addresses of a Service that now has none."""
        self.former.put(key, ips, self.manifests.pop(key, None))

    def note_freed(self, key: ServiceKey, ips: Sequence[IPAddress], *, now: float) -> None:
        """Note addresses that a Service's status has shown, and that it has lost."""
        self.reuse_delay.add(key, ips, now=now)
        self.returning.add(key, ips, now=now)

    def former_of(self, service: Service, pools: PoolSet) -> tuple[IPAddress, ...]:
        """Return the addresses that a Service has lost, unless it asks for something else now."""
        if self.former.has_changed(service, pools):
            return ()
        key = service.key
        listed = self.returning.lost_by(key)
        # a record that the list of freed addresses confirms is no copy
        confirmed = service.last_addresses if listed and not service.ingress else ()
        confirmed = confirmed if set(confirmed) == set(listed) else ()
        return self._open_to(key, self.former.get(key) or confirmed or self.reuse_delay.of(key))

    def recorded_of(self, service: Service, pools: PoolSet) -> tuple[IPAddress, ...]:
        """Return the addresses that a Service without any has had, by what outlasts a restart.

        The list of freed addresses has no manifests. It does not count for a Service with a sharing
        key, which may have been created again in order to join another.
        """
        if service.ingress or self.former.has_changed(service, pools):
            return ()
        key = service.key
        is_sharer = service.annotation(Annotation.ALLOW_SHARED_IP)
        listed = () if is_sharer else self.returning.lost_by(key)
        ips = dict.fromkeys((*listed, *service.last_addresses))
        return self._open_to(key, (ip for ip in ips if not self.reuse_delay.is_against(key, ip)))

    def awaited_by(self, service: Service, pools: PoolSet) -> OwnPool | None:
        """Return a Service's own pool, with those of its addresses that it may return to."""
        own, former = self.own_pool(service, pools), self.former.manifest(service.key)
        if own is None:
            return None
        is_same = former is None or former.has_same_request(service)
        return replace(own, ips=self._open_to(service.key, own.ips) if is_same else ())

    def expire(self, now: float) -> None:
        """Forget the freed addresses whose time is over."""
        self.reuse_delay.expire(now)
        self.returning.expire(now)

    @property
    def changes(self) -> int:
        """A counter that rises with each freed address, so callers can detect new ones."""
        return self.reuse_delay.changes + self.returning.changes

    def freed(self) -> list[Freed]:
        """Return what the next controller should `restore`, the most important last."""
        delayed = self.reuse_delay.entries()
        listed = {(entry.ip, entry.service) for entry in delayed}
        others = (*self.returning.taken, *self.returning.entries())
        return [*(entry for entry in others if (entry.ip, entry.service) not in listed), *delayed]

    def restore(self, freed: Sequence[Freed]) -> None:
        """Load the addresses that a previous controller has freed recently."""
        free = [entry for entry in freed if not entry.is_taken]
        self.reuse_delay.restore(free)
        self.returning.restore(free)
        self.returning.restore_taken(entry for entry in freed if entry.is_taken)

    def _open_to(self, key: ServiceKey, ips: Iterable[IPAddress]) -> tuple[IPAddress, ...]:
        return tuple(ip for ip in ips if not self.returning.is_for_others(key, ip))
