"""Compares the addresses that MetalLB's controller assigns or refuses with FerroLB's choice."""

from __future__ import annotations

from collections import deque
from dataclasses import replace
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.assign import Shadow
from ferrolb.diagnostics.compare.address_rules import addresses_shown, find_rule, pool_mark
from ferrolb.diagnostics.compare.choices import Choices, address_difference
from ferrolb.diagnostics.compare.configuration import compare_configuration, find_obstacle
from ferrolb.diagnostics.compare.rules import Rule
from ferrolb.diagnostics.compare.values import (
    SILENT_S,
    TRANSITION_S,
    Result,
    Subject,
    not_comparable,
    same,
)
from ferrolb.diagnostics.snapshot import Decisions, Snapshot

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.compare.values import Compared, Comparison
    from ferrolb.model import IPAddress, Service, ServiceKey

_LAG_S: Final = 1.0
"""Seconds until a changed Service is compared with FerroLB's choice.

The cause of the change, such as an edited pool, may arrive later through another watch.
"""

_CONTROLLER: Final = "controller"


class _Change(NamedTuple):
    key: ServiceKey
    service: Service | None
    at: float
    is_in_order: bool


class AddressComparer:
    """Compares MetalLB's address assignments with those that FerroLB would make.

    It adopts each of MetalLB's assignments, so one difference does not cause further ones.
    """

    subjects: Final = (Subject.ADDRESS, Subject.REFUSAL, Subject.CONFIGURATION)

    def __init__(self) -> None:
        self._state = Decisions(Snapshot())
        self._engine = Shadow()
        self._inputs: object = None
        self._obstacle = ""
        self._acceptance = compare_configuration(None, ())
        self._stale_at = -inf
        self._written_at = -inf
        self._services: dict[ServiceKey, Service] = {}
        self._changes = deque[_Change]()
        self._choices = Choices()
        self._chosen: dict[ServiceKey, Comparison] = {}
        self._due: set[ServiceKey] = set()
        self._waiting: set[ServiceKey] = set()
        self._differing: dict[ServiceKey | None, float] = {}
        # addresses of Services that were edited since MetalLB last looked at all waiting ones
        self._edited: dict[IPAddress, float] = {}
        self._changed_at: dict[ServiceKey, float] = {}

    def on_service(
        self, key: ServiceKey, service: Service | None, *, now: float, is_in_order: bool
    ) -> None:
        """Queue a changed or deleted Service for comparing its addresses with FerroLB's choice.

        `is_in_order` is false if the change came from a list, and not from a watch.
        """
        if self._inputs is not None:
            self._changes.append(_Change(key, service, now, is_in_order))
        elif service is not None:
            self._services[key] = service
        else:
            self._services.pop(key, None)

    def on_pool(self, name: str, *, now: float) -> None:
        """Record that a pool has just changed, so MetalLB may still act on its former version.

        Comparing snapshots would miss a change that is undone before the next one.
        """
        if self._inputs is not None:
            self._choices.changed_pools.add(name, now=now)

    def configure(self, snapshot: Snapshot, *, now: float) -> None:
        """Update pools, nodes and MetalLB's state from a snapshot; its Services are ignored."""
        before, self._state = self._state.pools.pools.pools, Decisions(snapshot)
        config = self._state.pools
        installation = snapshot.installation
        for name, pool in config.pools.pools.items():
            if pool != before.get(name):
                self.on_pool(name, now=now)
        pods = (
            pod
            for pod in installation.controllers
            if (pod.flags or {}).get("webhook-mode") != "onlywebhook"
        )
        self._obstacle = find_obstacle(snapshot, pods, component=_CONTROLLER)
        self._acceptance = compare_configuration(snapshot.state(_CONTROLLER), config.errors)
        inputs = (config.pools, installation.lb_class, snapshot.node_addresses, self._obstacle)
        if self._inputs is None:
            self._written_at = now
        if inputs != self._inputs:
            self._inputs = inputs
            self._engine = self._engine.restart(lb_class=installation.lb_class)
            self._engine.set_pools(config.pools)
            for node, addresses in snapshot.node_addresses.items():
                self._engine.set_node(node, addresses)
            self._engine.adopt(self._services.values())
            self._due.update(self._services)

    def compare(self, *, now: float) -> Iterator[Compared]:
        """Compare MetalLB's addresses with FerroLB's for Services that changed or still differ."""
        if self._acceptance.is_stale:
            self._stale_at = now
        while self._changes and self._changes[0].at <= now - _LAG_S:
            yield from self._follow(self._changes.popleft())
        self._choices.expire(now=now - _LAG_S)
        due, self._due = self._due, set()
        for key in due.union(self._waiting if due else (), filter(None, self._differing)):
            found = self._extend_delay_if_idle(key, self._compare(key), now)
            yield str(key), found
        configuration = self._acceptance.comparison
        if self._obstacle:
            configuration = not_comparable(Subject.CONFIGURATION, self._obstacle)
        yield _CONTROLLER, self._extend_delay_if_idle(None, configuration, now)

    def _follow(self, change: _Change) -> Iterator[Compared]:
        key = change.key
        new = change.service
        old = self._services.pop(key, None)
        self._due.add(key)
        self._choices.expire(now=change.at)
        self._engine.advance(change.at)
        if old is not None and self._is_served(old):
            if new is None or addresses_shown(new) != addresses_shown(old):
                self._chosen.pop(key, None)
                self._differing.pop(key, None)
                yield str(key), []
                if new is not None and change.is_in_order and not self._obstacle:
                    yield str(key), self._judge(old, new, change.at)
            self._choices.on_change(self._engine, old, new, now=change.at)
            self._edited |= dict.fromkeys(addresses_shown(old), change.at)
            if new is None and old.ingress:
                self._edited.clear()
        if new is None:
            self._engine.forget(key)
            self._changed_at.pop(key, None)
        else:
            self._changed_at[key] = change.at
            self._services[key] = new
            self._engine.follow(new, before=old)

    def _judge(self, old: Service, new: Service, at: float) -> list[Comparison]:
        # MetalLB removes its pool annotation with the addresses; otherwise a user cleared them
        if not self._is_served(new) or (not new.ingress and new.allocated_from):
            return []
        self._written_at = at
        if pool_mark(new) == "" and new.ingress and self._state.snapshot.state(_CONTROLLER):
            return []  # another program wrote it: this MetalLB would set the pool annotation
        found = self._choices.judge(self._engine, self._state, old=old, new=new)
        if found is None:
            return []
        if found.rule is None and at < self._stale_at + TRANSITION_S:
            found = replace(found, rule=Rule.INVALID_OBJECT)
        self._chosen[new.key] = replace(found, patience_s=0)
        return [self._chosen[new.key]]

    def _compare(self, key: ServiceKey) -> Comparison | None:
        service = self._services.get(key)
        self._waiting.discard(key)
        if service is None or not service.is_load_balancer:
            return None
        theirs = addresses_shown(service)
        subject = Subject.ADDRESS if theirs else Subject.REFUSAL
        if self._obstacle:
            self._chosen.pop(key, None)
            return not_comparable(subject, self._obstacle)
        if len(theirs) < len(service.cluster_ips):
            self._waiting.add(key)
        ours = self._engine.trial(service)
        if theirs == frozenset(ours.addresses):
            if not theirs:
                self._chosen.pop(key, None)
            return self._chosen.get(key, same(subject)) if self._is_served(service) else None
        self._chosen.pop(key, None)
        rule = find_rule(self._state, service, ours=ours, theirs=theirs)
        if self._acceptance.is_stale:
            rule = rule or Rule.INVALID_OBJECT
        wanted = frozenset(ours.addresses)
        tried_at = self._changed_at.get(key, -inf) - TRANSITION_S
        if theirs < wanted and any(self._edited.get(ip, -inf) > tried_at for ip in wanted - theirs):
            rule = rule or Rule.NOT_RETRIED
        return address_difference(ours, theirs, rule)

    def _extend_delay_if_idle(
        self, key: ServiceKey | None, found: Comparison | None, now: float
    ) -> list[Comparison]:
        """Return the comparison as a list, with a longer reporting delay if MetalLB seems idle.

        The delay becomes `SILENT_S` for an unexplained difference if MetalLB has written nothing
        since that difference appeared.
        """
        if found is None or not found.metallb or not found.patience_s:
            self._differing.pop(key, None)
            return [found] if found else []
        is_silent = self._written_at < self._differing.setdefault(key, now)
        if is_silent and found.result is Result.UNEXPLAINED:
            return [replace(found, patience_s=SILENT_S)]
        return [found]

    def _is_served(self, service: Service) -> bool:
        return service.is_load_balancer and self._state.view.handles(service)
