"""Decides which node announces an address while the elected speaker is silent, dead or starting.

The election's ranking stays the same, but speakers that the gossip suspects are skipped. The first
remaining node, the *heir*, probes their addresses by ARP or NDP, and announces only those that no
host answers for. It continues until it sees the elected speaker announce them, which can take long
after that speaker has joined.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb._compat.succession.address_probe import AddressProbe
from ferrolb._compat.succession.claims import LateClaims
from ferrolb._compat.succession.rivals import Rival, Rivals
from ferrolb.decisions.announce import Announce, Withhold, WithholdReason, decide

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Mapping

    from ferrolb.decisions.announce import NodeVerdicts, View
    from ferrolb.model import Endpoints, InterfaceRule, IPAddress, NodeName, Service, ServiceKey

ARRIVED_S: Final = 5.0
"""Seconds for which a speaker counts as newly joined.

If it wins an address in this time, the previous owner keeps answering until it sees the new one
announce the address. Otherwise, the loser of an election withdraws at once.
"""

SUSPECTED_S: Final = 1.0
"""Seconds for which other nodes may still announce this node's addresses after a false alarm.

They count from when this process was paused, or the gossip suspected it. A host that claims an
address in this time is assumed to be a node that took it over and is about to give it back.
"""


class _Taken(NamedTuple):
    """Addresses that this node announces in place of their elected owner."""

    owner: NodeName
    addresses: tuple[IPAddress, ...]


class Succession:
    """Elects like `decide`, but takes a suspect speaker's address only after probing it."""

    def __init__(self, node: NodeName, *, chance: Callable[[], float]) -> None:
        """Start with no suspects; `chance` returns a random number from 0 to 1."""
        self._node = node
        self._suspects: frozenset[NodeName] = frozenset()
        self._gone: frozenset[NodeName] = frozenset()
        # the view they were made from; without the suspects; with those who are gone
        self._views: tuple[View, View, View] | None = None
        # speakers that nobody suspects, and since when; that view without some of them
        self._arrived: dict[NodeName, float] = {}
        self._without: dict[frozenset[NodeName], View] = {}
        # what is announced here though another speaker is the better one
        self._taken: dict[ServiceKey, _Taken] = {}
        # the probed addresses by Service, and the reverse; no inner collection is empty
        self._missing: dict[ServiceKey, tuple[IPAddress, ...]] = {}
        self._seekers: dict[IPAddress, dict[ServiceKey, InterfaceRule]] = {}
        # what `sought` returned last, and the set that it was made from
        self._sought: tuple[frozenset[IPAddress], dict[IPAddress, InterfaceRule]] | None = None
        self._suspected_at = float("-inf")
        self._rivals = Rivals()
        self._claims = LateClaims()
        # for each rival, the trusted view with that rival as a member
        self._with: dict[NodeName, View] = {}
        self.inquiry = AddressProbe(chance=chance)
        """The probes on the segment; the caller passes deadlines and replies to it."""

    @property
    def sought(self) -> dict[IPAddress, InterfaceRule]:
        """The addresses to probe by ARP or NDP, with their interfaces.

        The result is cached, because every round of probes reads it.
        """
        ips = self.inquiry.sought
        if self._sought is None or self._sought[0] is not ips:
            self._sought = (ips, {ip: next(iter(self._seekers[ip].values())) for ip in ips})
        return self._sought[1]

    @property
    def doubtful(self) -> frozenset[NodeName]:
        """The speakers whose addresses this node is probing or has taken over."""
        return self.inquiry.owners | {takeover.owner for takeover in self._taken.values()}

    @property
    def has_taken(self) -> bool:
        """Whether this node announces any address in place of the node elected for it."""
        return bool(self._taken)

    def seekers_of(self, ip: IPAddress) -> Collection[ServiceKey]:
        """Return the Services for which an address is being probed."""
        return tuple(self._seekers.get(ip, ()))

    def knows(self, *, suspects: frozenset[NodeName], gone: frozenset[NodeName]) -> bool:
        """Return whether exactly these suspect and dead speakers are already recorded."""
        return (suspects, gone) == (self._suspects, self._gone)

    def set_doubts(self, *, suspects: frozenset[NodeName], gone: frozenset[NodeName]) -> None:
        """Record the suspect speakers, and those declared dead without having left."""
        for name in (suspects - self._suspects) | (gone - self._gone):
            self.inquiry.hasten(name)
        for name in (self._suspects | self._gone) - (suspects | gone):
            self.inquiry.on_trusted(name)
        self._suspects, self._gone, self._views = suspects, gone, None

    def dead_owner_of(self, ip: IPAddress) -> NodeName | None:
        """Return the former owner of a probed or taken address, if it counts as dead."""
        owner = self.inquiry.owner_of(ip)
        if owner is None:
            taken = (
                takeover.owner for takeover in self._taken.values() if ip in takeover.addresses
            )
            owner = next(taken, None)
        return owner if owner in self._gone else None

    def on_found(self, ip: IPAddress, *, now: float) -> None:
        """Record a reply to a probe, and stop probing unless the owner is suspect or dead.

        If probing went on after a false suspicion, a short pause of the owner would be enough to
        move the address.
        """
        owner = self.inquiry.owner_of(ip)
        self.inquiry.on_answer(ip, now=now)
        if owner is not None and owner not in self._suspects | self._gone:
            for key in self.seekers_of(ip):
                self._settle(key)

    def on_claim(self, ip: IPAddress, *, now: float) -> Mapping[ServiceKey, NodeName]:
        """Record that another host says by ARP or NDP that it has an address.

        Return the Services for which this node took that address over and must now withdraw it,
        each with its elected owner.
        """
        self._claims.add(ip, now=now)
        found = {
            key: takeover.owner for key, takeover in self._taken.items() if ip in takeover.addresses
        }
        for owner in set(found.values()):
            self.inquiry.on_heard(owner, now=now)
        return found

    def on_rival(self, keys: Collection[ServiceKey], rival: Rival) -> bool:
        """Record that a speaker outside the gossip announces these Services too.

        The next `decide` settles which node keeps them. Return False and record nothing if no
        members are known, or if the speaker is an unsuspected member: it then knows of this node,
        and will withdraw by itself.
        """
        members = self._views[1].members if self._views is not None else None
        if members is None or rival.name in members:
            return False
        self._rivals.on_claim(keys, rival)
        return True

    def must_object(self, key: ServiceKey) -> bool:
        """Return whether to announce a Service again, as a speaker outside the gossip claimed it.

        It returns True only once for each such claim.
        """
        return self._rivals.must_object(key)

    def on_doubted(self, *, now: float) -> None:
        """Record that this speaker was paused or suspected, so others may have its addresses."""
        self._suspected_at = now

    def taken_from(self, owner: NodeName | None = None) -> dict[NodeName, list[IPAddress]]:
        """Return the addresses that this node has taken over, by owner; optionally of one only."""
        found: dict[NodeName, list[IPAddress]] = {}
        for takeover in self._taken.values():
            if owner in {None, takeover.owner}:
                found.setdefault(takeover.owner, []).extend(takeover.addresses)
        return found

    def trusts_any(self, names: Iterable[NodeName]) -> bool:
        """Return whether any of these speakers is an unsuspected member of the gossip."""
        trusted = None if self._views is None else self._views[1].members
        return not (trusted or frozenset()).isdisjoint(names)

    def is_doubted(self, *, now: float) -> bool:
        """Return whether this speaker was paused, or suspected by others, within `SUSPECTED_S`."""
        return now - self._suspected_at < SUSPECTED_S

    def decide(
        self,
        key: ServiceKey,
        service: Service | None,
        endpoints: Endpoints,
        view: View,
        *,
        held: Collection[IPAddress],
        now: float,
    ) -> Announce | Withhold:
        """Return whether this node announces a Service; `held` is what it announces already."""
        trusted, everybody = self._views_of(view, now)
        decision = decide(service, endpoints, trusted, node=self._node, now=now)
        if not isinstance(decision, Announce):
            kept = self._keep(key, service, endpoints, decision, held=held, now=now)
            if kept is None:
                self._settle(key)
                self._rivals.forget(key)
            return kept or decision
        was_lost = self._rivals.is_lost(key)
        verdict = self._contested(key, service, endpoints, trusted, now=now)
        if verdict is None and everybody is not trusted:
            verdict = decide(service, endpoints, everybody, node=self._node, now=now).verdict
        owner = None if verdict is None else verdict.leader
        if verdict is None or owner is None or owner == self._node:
            self._settle(key)
            return decision
        if self._rivals.is_lost(key) and not was_lost:
            held = ()  # somebody else has them, though this node has them too
        missing = _missing(decision, held)
        if all(self.inquiry.is_free(ip, now=now) for ip in missing):
            self._settle(key)
            self._taken[key] = _Taken(owner, decision.addresses)
            return decision
        self._seek(key, missing, decision.interfaces, owner, now=now)
        return Withhold(reason=WithholdReason.NOT_OWNER, verdict=verdict)

    def _contested(
        self,
        key: ServiceKey,
        service: Service | None,
        endpoints: Endpoints,
        trusted: View,
        *,
        now: float,
    ) -> NodeVerdicts | None:
        """Return the nodes' ranking if a speaker outside the gossip wins the Service; else None."""
        members = trusted.members or frozenset()
        rival = self._rivals.rival_of(key, members)
        if rival is None:
            return None
        if rival not in self._with:
            self._with[rival] = replace(trusted, members=members | {rival})
        verdict = decide(service, endpoints, self._with[rival], node=self._node, now=now).verdict
        verdict = self._rivals.judge(key, verdict)
        return verdict if verdict.leader == rival else None

    def _keep(
        self,
        key: ServiceKey,
        service: Service | None,
        endpoints: Endpoints,
        decision: Withhold,
        *,
        held: Collection[IPAddress],
        now: float,
    ) -> Announce | Withhold | None:
        """Return the decision for a Service whose newly joined owner does not announce it yet.

        This node keeps announcing it meanwhile. Probes that are under way continue, because an
        owner that has rejoined may have restarted without its addresses. Return None if the
        election's `decision` stands.
        """
        owner = decision.verdict.leader
        if owner is None or service is None or self._views is None:
            return None
        before = self._taken.get(key)
        has_arrived = now - self._arrived.get(owner, float("-inf")) < ARRIVED_S
        if not has_arrived and (before is None or before.owner != owner):
            return None
        arrived = frozenset(node for node, at in self._arrived.items() if now - at < ARRIVED_S)
        absent = arrived | {owner}
        if absent not in self._without:
            trusted = self._views[1]
            members = (trusted.members or frozenset()) - absent | {self._node}
            self._without[absent] = replace(trusted, members=members)
        found = decide(service, endpoints, self._without[absent], node=self._node, now=now)
        if not isinstance(found, Announce):
            return None
        missing = _missing(found, held)
        if missing and key not in self._missing:
            return None
        if before is None and not missing and self._claims.has_any(found.addresses, now=now):
            return None  # the new owner has spoken before this node knew that it is one
        if not all(self.inquiry.is_free(ip, now=now) for ip in missing):
            self._seek(key, missing, found.interfaces, owner, now=now)
            return replace(decision, recheck_at=self._arrived.get(owner, now) + ARRIVED_S)
        self._settle(key)
        self._taken[key] = _Taken(owner, found.addresses)
        return found

    def _seek(
        self,
        key: ServiceKey,
        missing: tuple[IPAddress, ...],
        rule: InterfaceRule,
        owner: NodeName,
        *,
        now: float,
    ) -> None:
        before = self._missing.get(key, ())
        self._taken.pop(key, None)
        self._missing[key] = missing
        self._sought = None
        for ip in missing:
            self._seekers.setdefault(ip, {})[key] = rule
            if not self.inquiry.is_free(ip, now=now):
                self.inquiry.seek(ip, owner, now=now)
        self._abandon(key, [ip for ip in before if ip not in missing])

    def _settle(self, key: ServiceKey) -> None:
        """Forget a Service's takeover, and stop probing its addresses."""
        self._taken.pop(key, None)
        self._abandon(key, self._missing.pop(key, ()))

    def _abandon(self, key: ServiceKey, ips: Iterable[IPAddress]) -> None:
        self._sought = None
        for ip in ips:
            seekers = self._seekers[ip]
            del seekers[key]
            if not seekers:
                del self._seekers[ip]
                self.inquiry.abandon(ip)

    def _views_of(self, view: View, now: float) -> tuple[View, View]:
        if self._views is None or self._views[0] is not view:
            members = view.members or frozenset()
            trusted = everybody = view
            if self._suspects & members:
                trusted = replace(view, members=members - self._suspects)
            if self._suspects & members or self._gone - members:
                everybody = replace(view, members=members | self._gone)
            self._views = (view, trusted, everybody)
            self._without.clear()
            self._with.clear()
            present = trusted.members or frozenset()
            self._arrived = {node: self._arrived.get(node, now) for node in present}
        return self._views[1:]


def _missing(decision: Announce, held: Collection[IPAddress]) -> tuple[IPAddress, ...]:
    """Return the addresses to announce that are not in `held`, without duplicates."""
    return tuple(dict.fromkeys(ip for ip in decision.addresses if ip not in held))
