"""Reports how and why a planned change would alter each Service's IPs and announcing nodes."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.diagnostics.forecast.announcers import Announcers, Routing
from ferrolb.diagnostics.forecast.future import predict
from ferrolb.diagnostics.snapshot import Decisions
from ferrolb.model import BadAddress, Reason, quote

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.forecast.change import Change
    from ferrolb.diagnostics.snapshot import Snapshot
    from ferrolb.model import IPAddress, NodeName, RequestedAddress, Service, ServiceKey


class EffectCode(StrEnum):
    """What a planned change would do to a Service's addresses or nodes, the worst first."""

    ADDRESS_LOST = "addressLost"
    ADDRESS_CHANGED = "addressChanged"
    ANNOUNCEMENT_LOST = "announcementLost"
    ADDRESS_RELEASED = "addressReleased"
    NO_ADDRESS = "noAddress"
    ADDRESS_MOVED = "addressMoved"
    ADDRESS_ASSIGNED = "addressAssigned"
    ANNOUNCEMENT_ADDED = "announcementAdded"


class Placement(NamedTuple):
    """The addresses of a Service, and the nodes that announce them."""

    addresses: frozenset[RequestedAddress] = frozenset()
    layer2: frozenset[tuple[IPAddress, NodeName]] = frozenset()
    bgp: Routing = Routing()

    def nodes(self) -> frozenset[NodeName]:
        """Return the nodes that receive the Service's traffic."""
        routing = frozenset(node for node, _ in self.bgp.peers)
        return routing | {node for _, node in self.layer2}

    def announced(self) -> frozenset[RequestedAddress]:
        """Return the addresses that some node announces."""
        ips = (ip for ip in self.addresses if not isinstance(ip, BadAddress))
        answered = dict(self.layer2)
        return frozenset(ip for ip in ips if ip in answered or ip.version in self.bgp.versions)


@dataclass(frozen=True, slots=True, kw_only=True)
class Effect:
    """What a change would do to one Service: its addresses and nodes now and then, and why."""

    key: ServiceKey
    code: EffectCode
    now: Placement
    then: Placement
    why: str


class Comparison:
    """Compares each Service's addresses and announcing nodes before and after a planned change."""

    def __init__(self, snapshot: Snapshot, change: Change) -> None:
        self.before: Final = Decisions(snapshot)
        self.after, self.assignments = predict(self.before, change)
        self._present = Announcers(self.before, self.before)
        self.announcers: Final = Announcers(self.after, self.before, drained=change.drained)
        self._concerns_all = self._present.shared_inputs() != self.announcers.shared_inputs()
        self.keys: Final = sorted(
            {
                key
                for state in (self.before, self.after)
                for key, service in state.snapshot.services.items()
                if self._is_ours(service)
            }
        )
        """The Services that this load balancer serves before or after the planned change."""

    def effects(self) -> Iterator[Effect]:
        """Yield how the plan changes each affected Service's addresses or nodes, in name order."""
        for key in self.keys:
            old, new = self.before.snapshot.services.get(key), self.after.snapshot.services.get(key)
            if old and new and self._has_same_inputs(old, new):
                continue
            now, then = _place(old, self._present), _place(new, self.announcers)
            if now == then and self._is_ours(old):
                continue
            if new is None or not new.is_load_balancer:
                code = EffectCode.ADDRESS_RELEASED
                why = "it would be deleted" if new is None else "it would be no load balancer"
            elif self.after.view.handles(new) and (
                now.addresses != then.addresses or not then.addresses
            ):
                code, why = self._address_effect(key, now, then)
            else:
                code, why = self._node_effect(new, now, then)
            yield Effect(key=key, code=code, now=now, then=then, why=why)

    def _has_same_inputs(self, old: Service, new: Service) -> bool:
        if self._concerns_all:
            return False
        return self._present.inputs_of(old) == self.announcers.inputs_of(new)

    def _is_ours(self, service: Service | None) -> bool:
        views = self.before.view, self.after.view
        return (
            service is not None
            and service.is_load_balancer
            and any(view.announces(service) for view in views)
        )

    def _address_effect(
        self, key: ServiceKey, now: Placement, then: Placement
    ) -> tuple[EffectCode, str]:
        outcome = self.assignments.outcomes[key]
        verdict = outcome.verdict
        write = self.assignments.writes.get(key)
        loss = write.outcome.verdict.loss if write else ""
        if not then.addresses:
            code = EffectCode.ADDRESS_LOST if now.addresses else EffectCode.NO_ADDRESS
            if verdict.reason is Reason.NOT_IN_POOL and verdict.explanation == verdict.text:
                return code, "it asks for an address that no pool would have"
            if competitor := self.assignments.competitor_of(key):
                return code, f"{competitor} may take its address just before it: apply {key} first"
            is_same = loss in verdict.explanation
            return code, verdict.explanation if is_same else f"{loss}; {verdict.explanation}"
        if now.addresses < then.addresses and now.announced() <= then.announced():
            rule = write.outcome.verdict.rule if write and not now.addresses else None
            source = f"from pool {quote(outcome.pool)}"
            return EffectCode.ADDRESS_ASSIGNED, f"{source}: {rule}" if rule else source
        if now.addresses < then.addresses:
            return self._node_effect(self.after.snapshot.services[key], now, then)
        return EffectCode.ADDRESS_CHANGED, loss

    def _node_effect(
        self, service: Service, now: Placement, then: Placement
    ) -> tuple[EffectCode, str]:
        is_lost = not now.announced() <= then.announced()
        if is_lost and (refusal := self.after.refused_other_classes.get(service.key)):
            return EffectCode.ANNOUNCEMENT_LOST, refusal
        left = sorted(now.layer2 - then.layer2, key=str)
        ip, node = left[0] if left else (None, _first_withdrawing_node(now.bgp, then.bgp))
        if node is None and is_lost:
            return EffectCode.ANNOUNCEMENT_LOST, "no BGPPeer would carry one of its IP families"
        if node is None:
            return EffectCode.ANNOUNCEMENT_ADDED, "more nodes or routers would have it"
        reason = self.announcers.why_not(service, node, ip=ip)
        forecast = reason.forecast if reason else "another node would be elected before {}"
        why = forecast.format(node)
        if is_lost and then.announced():
            silent = sorted(map(str, now.announced() - then.announced()))
            why = f"{', '.join(silent)}: {why}"
        return EffectCode.ANNOUNCEMENT_LOST if is_lost else EffectCode.ADDRESS_MOVED, why


def _place(service: Service | None, announcers: Announcers) -> Placement:
    if service is None:
        return Placement()
    addresses = frozenset(service.addresses_in_status)
    places = announcers.layer2(service)
    layer2 = frozenset((ip, place.node) for place in places if place.node for ip in place.addresses)
    return Placement(addresses, layer2, announcers.bgp(service))


def _first_withdrawing_node(now: Routing, then: Routing) -> NodeName | None:
    later = dict(then.peers)
    return next(
        (node for node, peers in now.peers if set(peers).difference(later.get(node, ()))), None
    )
