"""Replaces an automatically assigned address that another host turns out to use.

A speaker reports such a conflict only if the address has never been announced. A replacement that
fails is not tried again: by then, the host may be gone and clients may be using the address.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.assign import events
from ferrolb.decisions.assign.request import request_of
from ferrolb.decisions.ipam import ForeignUse, UseKind
from ferrolb.model import EventNote, EventType, PoolRule, Reason, SubnetAddress, quote

if TYPE_CHECKING:
    from ferrolb.decisions.assign.decision import Decision
    from ferrolb.decisions.ipam import Allocator
    from ferrolb.model import IPAddress, MacAddress, PoolSet, Service, ServiceKey

MAX_REPLACEMENTS: Final = 8
"""Most replacements for one Service. Otherwise a host that answers for a whole pool would make
it try every address, at about one a second."""

MAX_AVOIDED: Final = 4096
"""The most addresses remembered as used by hosts outside the cluster; the oldest is dropped.

They are assigned only when no other address is free.
"""


class Replacer:
    """Replaces automatically assigned addresses that hosts outside the cluster already use."""

    def __init__(self, allocator: Allocator) -> None:
        self._allocator = allocator
        self._chosen: dict[ServiceKey, tuple[IPAddress, ...]] = {}
        # an entry stays until the status no longer shows the address: the write may fail
        self._reported: dict[ServiceKey, dict[IPAddress, MacAddress]] = {}
        self._replaced: dict[ServiceKey, set[IPAddress]] = {}
        self._avoided: dict[IPAddress, None] = {}

    def on_used(self, ip: IPAddress, mac: MacAddress) -> frozenset[ServiceKey]:
        """Record that an outside host uses an address; return the Services to reconcile."""
        holders = self._allocator.holders(ip)
        keys = frozenset(
            key
            for key in holders
            if ip in self._chosen.get(key, ()) and not self._allocator.is_reserved_for(key, ip)
        )
        for key in keys:
            self._reported.setdefault(key, {})[ip] = mac
        if keys:
            self._avoid(ip)
        return keys

    def adopt(self, key: ServiceKey) -> None:
        """Treat the addresses that a Service holds as if this controller had chosen them."""
        if held := self._allocator.allocations.get(key):
            self._chosen[key] = held.ips

    def on_withdrawn(self, ip: IPAddress) -> None:
        """Cancel an address's replacement, as its use by another host is no longer reported."""
        for hosts in self._reported.values():
            hosts.pop(ip, None)

    def forget(self, key: ServiceKey) -> None:
        """Stop tracking a Service's automatically chosen addresses and their conflicts."""
        self._chosen.pop(key, None)
        self._reported.pop(key, None)
        self._replaced.pop(key, None)

    def review(self, service: Service, decision: Decision, pools: PoolSet) -> Decision:
        """Return a Service's address assignment, with conflicting addresses replaced if possible.

        An address conflicts if a speaker has reported that a host outside the cluster uses it.
        """
        key = service.key
        shown = service.addresses_in_status
        if decision.is_requested or not decision.verdict.addresses:
            self.forget(key)
            return decision
        for ip, mac in self._reported.pop(key, {}).items():
            if ip in decision.verdict.addresses and decision.verdict.reason is Reason.KEPT:
                decision = self._replace(service, decision, pools, ip=ip, mac=mac)
        if new := [ip for ip in decision.verdict.addresses if ip not in shown]:
            self._chosen[key] = (*(ip for ip in self._chosen.get(key, ()) if ip in shown), *new)
        return decision

    def _replace(
        self,
        service: Service,
        decision: Decision,
        pools: PoolSet,
        *,
        ip: IPAddress,
        mac: MacAddress,
    ) -> Decision:
        replaced = self._replaced.setdefault(service.key, set())
        if ip not in replaced and len(replaced) >= MAX_REPLACEMENTS:
            return decision
        given = self._allocator.exchange(
            request_of(service, pools).claim, ip, keeps_pool=decision.wanted_pool in pools.pools
        )
        if given is None:
            return decision
        replaced.add(ip)
        self._reported.setdefault(service.key, {})[ip] = mac
        assigned = events.ip_allocated(given.ips)
        earlier = (note for note in decision.new_events if note.reason != assigned.reason)
        return replace(
            decision,
            verdict=replace(decision.verdict, addresses=given.ips, pool=given.pool),
            new_events=(*earlier, _address_replaced_event(ip, mac), assigned),
        )

    def _avoid(self, ip: IPAddress) -> None:
        self._avoided[ip] = None
        self._allocator.set_foreign(ip, [ForeignUse(ip=ip, owner=ip, kind=UseKind.HOST)])
        if len(self._avoided) > MAX_AVOIDED:
            oldest = next(iter(self._avoided))
            del self._avoided[oldest]
            self._allocator.set_foreign(oldest, ())


def _address_replaced_event(ip: IPAddress, mac: MacAddress) -> EventNote:
    why = f"another host, with MAC address {mac.hex(':')}, already uses {quote(ip)}"
    if role := SubnetAddress.reported_as(mac):
        why = f"{quote(ip)} is {role}"
    return EventNote(
        EventType.WARNING,
        "AddressReplaced",
        f"{why}, so the Service gets another address. "
        f"Take that one out of the address pool, as by {PoolRule.EXCLUDE}",
    )
