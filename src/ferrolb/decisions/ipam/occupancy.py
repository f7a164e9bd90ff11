"""Tracks which Services hold or share each address, and which addresses have become available."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from math import inf
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.decisions.ipam.refusal import Refused, refuse
from ferrolb.decisions.ipam.sharing import being_deleted, why_apart, why_not_unasked, why_port_taken
from ferrolb.model import Reason, quote

if TYPE_CHECKING:
    from collections.abc import Collection

    from ferrolb.decisions.ipam.claim import Claim, Terms
    from ferrolb.decisions.ipam.foreign import ForeignUse, Owner
    from ferrolb.decisions.ipam.pools import PoolState, PoolTable
    from ferrolb.decisions.ipam.space import AddressSpace, SetAside
    from ferrolb.model import IPAddress, PoolName, Port, ServiceKey


@dataclass(frozen=True, slots=True, kw_only=True)
class AddressChange:
    """An address that has become available to more Services than before."""

    address: IPAddress
    pool: PoolName | None
    sharing: str
    """The sharing key of the Services that hold the address; "" if they have none."""
    is_free: bool
    only_for: ServiceKey | None
    """The only Service that may get the address; None if any may.

    That Service has lost the address, but its status still shows it.
    """


class _Place(NamedTuple):
    """The pool that contains an address, and the address's position in it."""

    state: PoolState
    space: AddressSpace
    position: int


class _Snapshot(NamedTuple):
    """An address's state before a change, to detect whether more Services may have it now."""

    sharing: str
    ports: frozenset[Port]
    users: frozenset[ServiceKey]
    leavers: frozenset[ServiceKey]
    others: frozenset[Owner]
    """The objects that keep any new Service from being assigned the address.

    They are Services that keep it without a right to it or have it earmarked, and objects that use
    it without an assignment by FerroLB.
    """
    deleted: frozenset[ServiceKey] = frozenset()
    """The Services that hold the address and are being deleted.

    When this set grows, the Services that wait for the address are requeued, so that they report
    the pending deletion as their reason for waiting.
    """
    pod_terms: frozenset[tuple[str, str, str]] = frozenset()
    """What the users demand of the traffic policy and the Pods of a further Service."""


@dataclass(slots=True)
class _Holder:
    """The allocator's state of one address.

    It has the Services that hold the address or still show it in their status, and the uses that
    FerroLB did not assign, such as a Node's IP.
    """

    place: _Place | None
    users: dict[ServiceKey, Terms] = field(default_factory=dict)
    provisional: frozenset[ServiceKey] = frozenset()
    leavers: set[ServiceKey] = field(default_factory=set)
    ports: frozenset[Port] = frozenset()
    # of the latest user; all users agree on it, except while there is only one
    sharing: str = ""
    foreign: tuple[ForeignUse, ...] = ()
    earmarked_for: frozenset[ServiceKey] = frozenset()
    freed_at: float | None = None
    """When the address was freed; None unless the pool's `reuse-after` delay is still running."""
    aside: SetAside | None = None

    @property
    def is_held(self) -> bool:
        """Whether the address is assigned to a Service that FerroLB manages."""
        return bool(self.users or self.provisional)

    @property
    def is_last_resort(self) -> bool:
        """Whether the address may be assigned, but only when no other is free."""
        is_ours = self.is_held or self.leavers or self.earmarked_for
        return not (is_ours or self.is_free) and all(use.is_last_resort for use in self.foreign)

    @property
    def rank(self) -> float:
        """The sort key among last-resort addresses: the one freed first is assigned first."""
        return inf if self.foreign or self.freed_at is None else self.freed_at

    @property
    def is_joinable(self) -> bool:
        """Whether a Service with a matching sharing key may get this address without naming it."""
        return (
            bool(self.users)
            and bool(self.sharing)
            and not self.leavers
            and not self.provisional
            and all(key in self.users for key in self.earmarked_for)
            and all(use.is_last_resort or use.owner in self.users for use in self.foreign)
        )

    @property
    def automatic_groups(self) -> frozenset[tuple[str, ...]]:
        """What the users of a joinable address have in common."""
        return frozenset.intersection(*{terms.automatic_groups for terms in self.users.values()})

    @property
    def is_nobodys(self) -> bool:
        return self.aside is None and self.is_free

    @property
    def is_free(self) -> bool:
        return (
            not (self.users or self.leavers or self.provisional or self.foreign)
            and not self.earmarked_for
            and self.freed_at is None
        )

    def snapshot(self) -> _Snapshot:
        others: frozenset[Owner] = self.provisional
        if self.earmarked_for:
            others |= self.earmarked_for
        if self.foreign:
            others = others.union(use.owner for use in self.foreign if not use.is_last_resort)
        return _Snapshot(
            self.sharing,
            self.ports,
            frozenset(self.users),
            frozenset(self.leavers),
            others,
            frozenset(key for key, terms in self.users.items() if terms.is_being_deleted),
            frozenset(
                (terms.backend, terms.local_namespace, terms.open_namespace)
                for terms in self.users.values()
            ),
        )


_NOBODY = _Snapshot("", frozenset(), frozenset(), frozenset(), frozenset())


class Occupancy:
    """Tracks who uses each address. An address may have these five kinds of use at once.

    A *user* is a Service that holds the address, with a sharing key and ports that are compatible
    with those of the other users.

    A *provisional holder* is a Service that has lost the right to the address, but keeps it for a
    while. It blocks new Services from the address, but need not be compatible with the users.

    A *leaver* is a Service that no longer holds the address, but still shows it in its status. It
    blocks new Services too.

    A *foreign use* is one that FerroLB did not assign, such as a Node's IP.

    An *earmark* names a Service that is about to get the address. No search finds it meanwhile.
    """

    def __init__(self, table: PoolTable) -> None:
        self._table = table
        self._holders: dict[IPAddress, _Holder] = {}
        self._before: dict[IPAddress, _Snapshot] = {}
        # also uses outside the pools, which may be changed; those inside are in _holders, too
        self._foreign: dict[Owner, tuple[ForeignUse, ...]] = {}

    def is_user(self, key: ServiceKey, ip: IPAddress) -> bool:
        """Return whether the Service holds the address, even if it has lost the right to it."""
        holder = self._holders.get(ip)
        return holder is not None and (key in holder.users or key in holder.provisional)

    def holders(self, ip: IPAddress) -> frozenset[ServiceKey]:
        """Return the Services that hold the address, even those that have lost the right to it."""
        holder = self._holders.get(ip)
        return frozenset() if holder is None else holder.provisional.union(holder.users)

    def provisional(self, ip: IPAddress) -> frozenset[ServiceKey]:
        """Return the Services that have lost the right to the address, but keep it for now."""
        holder = self._holders.get(ip)
        return frozenset() if holder is None else holder.provisional

    def leavers(self, ip: IPAddress) -> frozenset[ServiceKey]:
        """Return the Services that have lost the address, but still show it in their status."""
        holder = self._holders.get(ip)
        return frozenset(() if holder is None else holder.leavers)

    def is_contested(self, claim: Claim, ip: IPAddress) -> bool:
        """Return whether the address is held by a Service that lacks the sharing key of `claim`.

        If `claim` has no sharing key, any Service counts. Services that have lost the right to the
        address are ignored.
        """
        holder = self._holders.get(ip)
        if holder is None:
            return False
        keys = {terms.sharing for terms in holder.users.values()}
        return bool(keys) and (not claim.terms.sharing or keys != {claim.terms.sharing})

    def foreign(self, key: ServiceKey, ip: IPAddress) -> tuple[ForeignUse, ...]:
        """Return the uses of a pool address that FerroLB did not assign, such as a Node's IP.

        Uses by the Service `key` itself are left out.
        """
        holder = self._holders.get(ip)
        if holder is None or not holder.foreign:
            return ()
        return tuple(use for use in holder.foreign if use.owner != key)

    def conflict(self, claim: Claim, ip: IPAddress) -> Refused | None:
        """Return why the Service cannot share the address with its holders; None if it can."""
        holder = self._holders.get(ip)
        if holder is None:
            return None
        key = claim.key
        terms = claim.terms
        others = holder.users.keys() - {key}
        is_apart = not all(terms.may_share_with(holder.users[other]) for other in others)
        staying = (holder.leavers | holder.provisional) - {key}
        is_closed = bool(staying) and not self.is_user(key, ip)
        if is_apart or is_closed:
            return refuse(
                Reason.SHARING_REFUSED if terms.sharing else Reason.ADDRESS_IN_USE,
                f"can't change sharing key for {quote(key)}, address also in use by "
                + ",".join(str(other) for other in sorted(others | staying)),
                self._pool_of(holder),
                cause=_cause(claim, holder, others),
            )
        conflicting = [
            other for other in others if not terms.port_set.isdisjoint(holder.users[other].port_set)
        ]
        if not conflicting:
            return None
        taken = {
            port: other
            for other in conflicting
            for port in terms.port_set & holder.users[other].port_set
        }
        port = next(port for port in terms.ports if port in taken)
        return refuse(
            Reason.PORT_IN_USE,
            f"port {port} is already in use on {quote(ip)}",
            self._pool_of(holder),
            cause=why_port_taken(taken[port], holder.users[taken[port]]),
        )

    def why_only_on_request(self, claim: Claim, ip: IPAddress) -> str:
        """Return why the Service joins the address's holders only if it requests it, or ""."""
        users = self._holders[ip].users if ip in self._holders else {}
        causes = (
            why_not_unasked(claim, key, users[key]) for key in sorted(users.keys() - {claim.key})
        )
        return next(filter(None, causes), "")

    def add_user(self, key: ServiceKey, ip: IPAddress, terms: Terms) -> None:
        """Add the Service to an address's holders, with its sharing key and ports."""
        holder = self._unindex(ip)
        holder.users[key] = terms
        holder.sharing = terms.sharing
        holder.ports = holder.ports | terms.port_set if holder.ports else terms.port_set
        self._index(ip, holder)

    def add_provisional(self, key: ServiceKey, ip: IPAddress) -> None:
        """Record that the Service keeps the address for now, without having a right to it.

        The Service must not already be recorded as holding the address.
        """
        holder = self._unindex(ip)
        holder.provisional |= {key}
        self._index(ip, holder)

    def remove(self, key: ServiceKey, ip: IPAddress) -> None:
        """Record that the Service no longer holds the address, and release its ports there."""
        holder = self._unindex(ip)
        holder.provisional -= {key}
        terms = holder.users.pop(key, None)
        if not holder.users:
            holder.sharing = ""
            holder.ports = frozenset()
        elif terms is not None:
            holder.ports -= terms.port_set
        self._index(ip, holder)

    def mark_leaving(self, key: ServiceKey, ip: IPAddress) -> None:
        """Record that the Service has lost the address but its status still shows it."""
        holder = self._unindex(ip)
        holder.leavers.add(key)
        self._index(ip, holder)

    def clear_leaving(self, key: ServiceKey, ip: IPAddress) -> None:
        """Record that the Service's status no longer shows the lost address."""
        holder = self._unindex(ip)
        holder.leavers.discard(key)
        self._index(ip, holder)

    def earmarked_for(self, ip: IPAddress) -> frozenset[ServiceKey]:
        """Return the Services that are about to get the address."""
        holder = self._holders.get(ip)
        return frozenset() if holder is None else holder.earmarked_for

    def set_earmarks(self, ip: IPAddress, keys: frozenset[ServiceKey]) -> None:
        """Record which Services are about to get the address."""
        holder = self._unindex(ip)
        holder.earmarked_for = keys
        self._index(ip, holder)

    def set_freed_at(self, ip: IPAddress, at: float | None) -> None:
        """Record when an address was freed, so it is reused only if no other is free.

        With None, it is assigned like any other address again.
        """
        holder = self._unindex(ip)
        holder.freed_at = at
        self._index(ip, holder)

    def set_aside(self, ip: IPAddress, aside: SetAside | None) -> None:
        """Set an address aside for whenever it is free; None ends that."""
        holder = self._unindex(ip)
        holder.aside = aside
        self._index(ip, holder)

    def set_foreign(self, owner: Owner, uses: Collection[ForeignUse]) -> tuple[IPAddress, ...]:
        """Set the IPs that a Node, Service or other `owner` uses without FerroLB assigning them.

        Return the IPs whose use has begun or ended.
        """
        before = self._foreign.pop(owner, ())
        # a use that goes on keeps the version at which it was first seen
        known = set(before)
        wanted = dict.fromkeys(_with_ports_of(before, uses))
        kept = tuple(use for use in before if use in wanted)
        new = tuple(use for use in wanted if use not in known)
        if kept or new:
            self._foreign[owner] = (*kept, *new)
        gone = tuple(use for use in before if use not in wanted)
        for use in gone:
            if use.ip in self._holders:
                holder = self._unindex(use.ip)
                holder.foreign = tuple(other for other in holder.foreign if other != use)
                self._index(use.ip, holder)
        for use in new:
            self._add_foreign(use)
        return tuple(use.ip for use in (*gone, *new))

    def _add_foreign(self, use: ForeignUse) -> None:
        if self._table.covering(use.ip) is None:
            return  # most of them are cluster IPs, outside every pool
        holder = self._unindex(use.ip)
        holder.foreign = (*holder.foreign, use)
        self._index(use.ip, holder)

    def set_table(self, table: PoolTable) -> None:
        """Switch to a new, empty pool table, and enter every known address into it."""
        self._table = table
        for ip, holder in list(self._holders.items()):
            holder.foreign = ()
            if holder.is_nobodys:
                del self._holders[ip]
                continue
            holder.place = self._place_of(ip)
            if holder.place is not None:
                holder.place.space.take(holder.place.position)
            self._index(ip, holder)
        for uses in self._foreign.values():
            for use in uses:
                self._add_foreign(use)

    def take_changes(self) -> tuple[AddressChange, ...]:
        """Return the addresses that have become available to more Services since the last call."""
        changes = []
        for ip, before in self._before.items():
            holder = self._holders.get(ip)
            after = holder.snapshot() if holder is not None else _NOBODY
            if _is_looser(before, after):
                place = self._place_of(ip)
                changes.append(
                    AddressChange(
                        address=ip,
                        pool=None if place is None else place.state.name,
                        sharing=after.sharing,
                        is_free=not after.users and not after.others,
                        only_for=next(iter(after.leavers), None),
                    )
                )
        self._before.clear()
        return tuple(changes)

    def _unindex(self, ip: IPAddress) -> _Holder:
        """Remove an address from its pool's indexes and counters, and return its state to edit.

        Call `_index` after the edit.
        """
        holder = self._holders.get(ip)
        if holder is None:
            holder = self._holders[ip] = _Holder(self._place_of(ip))
            if holder.place is not None:
                holder.place.space.take(holder.place.position)
        elif holder.place is not None and holder.is_last_resort:
            holder.place.space.remove_last_resort(holder.place.position, holder.rank)
        elif holder.place is not None and holder.aside is not None and holder.is_free:
            holder.place.space.remove_aside(holder.place.position, holder.aside)
        _count(holder, ip, -1)
        if ip not in self._before:
            self._before[ip] = holder.snapshot()
        if holder.place is not None and holder.is_joinable:
            for group in holder.automatic_groups:
                holder.place.space.withdraw(holder.place.position, group, holder.ports)
        return holder

    def _index(self, ip: IPAddress, holder: _Holder) -> None:
        """Put an edited address back into its pool's indexes and counters, or free it if unused."""
        _offer(holder)
        _count(holder, ip, +1)
        if holder.is_free:
            self._table.on_freed()
        if holder.is_nobodys:
            del self._holders[ip]
            if holder.place is not None:
                holder.place.space.free(holder.place.position)
        elif holder.place is not None and holder.is_last_resort:
            holder.place.space.add_last_resort(holder.place.position, holder.rank)
        elif holder.place is not None and holder.aside is not None and holder.is_free:
            holder.place.space.add_aside(holder.place.position, holder.aside)

    def _place_of(self, ip: IPAddress) -> _Place | None:
        state = self._table.covering(ip)
        position = None if state is None else state.position_of(ip)
        if state is None or position is None:
            return None
        return _Place(state, state.spaces[ip.version], position)

    def _pool_of(self, holder: _Holder) -> PoolName | None:
        return None if holder.place is None else holder.place.state.name


def _with_ports_of(
    before: Collection[ForeignUse], uses: Collection[ForeignUse]
) -> Collection[ForeignUse]:
    """Let an owner's uses share their set of ports with its earlier ones, if that is unchanged.

    Otherwise, comparing the uses would compare all ports once for each address.
    """
    old, new = (next((use.ports for use in side if use.ports), None) for side in (before, uses))
    if old is None or old != new:
        return uses
    return [replace(use, ports=old) if use.ports is new else use for use in uses]


def _count(holder: _Holder, ip: IPAddress, change: int) -> None:
    """Add an address to its pool's usage figures, or with a negative `change` remove it.

    It is "assigned" if a Service of ours holds it, or if we announce it for a Service of another
    loadBalancerClass. Other uses that block it make it "used elsewhere".
    """
    if holder.place is None or not (holder.is_held or holder.foreign):
        return
    state, space, position = holder.place
    if holder.is_held or any(
        use.load_balancer_class is not None
        and state.pool.rules.announces(use.load_balancer_class, ip)
        for use in holder.foreign
    ):
        state.assigned[ip.version] += change
        if space.is_skipped(position):
            state.assigned_skipped[ip.version] += change
    elif change < 0:
        state.used_elsewhere.pop(ip, None)
    elif not space.is_skipped(position):
        state.used_elsewhere.update((ip, use) for use in holder.foreign if not use.is_last_resort)


def _offer(holder: _Holder) -> None:
    if holder.place is not None and holder.is_joinable:
        for group in holder.automatic_groups:
            holder.place.space.offer(holder.place.position, group, holder.ports)


def _cause(claim: Claim, holder: _Holder, others: Collection[ServiceKey]) -> str:
    """Explain why a Service cannot share the address, naming the first Service in its way."""
    # a Service that stays is named first: waiting for a deleted one would not help then
    for other in sorted(others, key=lambda other: (holder.users[other].is_being_deleted, other)):
        if cause := why_apart(claim, other, holder.users[other]):
            return being_deleted(other) if holder.users[other].is_being_deleted else cause
    if provisional := holder.provisional - {claim.key}:
        return f"{min(provisional)} is about to lose it; this Service is checked again then"
    return "it is being removed from the status of that Service, and is free after that"


def _is_looser(before: _Snapshot, after: _Snapshot) -> bool:
    if len(after.leavers) > 1:
        return False
    if not (before.leavers <= after.leavers and before.others <= after.others):
        return True
    if after.sharing != before.sharing:
        return bool(before.users)
    return not (
        before.ports <= after.ports
        and before.users <= after.users
        and before.pod_terms <= after.pod_terms
        and before.deleted >= after.deleted
    )
