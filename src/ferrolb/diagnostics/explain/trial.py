"""Tries edits of Services with the controller's and the speakers' rules, to find what they cost."""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING

from ferrolb.decisions.announce import Advertise, addresses_of
from ferrolb.decisions.assign import address_request_of
from ferrolb.model import Endpoints, Ingress

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Sequence

    from ferrolb.decisions.announce import Election
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import IPAddress, NodeName, Service, ServiceKey


class Trial:
    """Some edited Services, and the others at their addresses, before and after the edits.

    All other Services are left out, so that a trial is cheap in a large cluster. Of a Service that
    has to leave its address and requests none, it therefore shows only the new pool.
    """

    def __init__(
        self, decisions: Decisions, edited: Sequence[Service], *, joined: Sequence[IPAddress] = ()
    ) -> None:
        """`joined` are the addresses that a pending Service is meant to share without a request."""
        self._decisions = decisions
        self.edited = {service.key: service for service in edited}
        self._chosen = {
            service.key: joined or decisions.assigner.decide_anew(service).addresses
            for service in edited
            if not (service.ingress or self._requested_by(service))
        }
        ips = [ip for chosen in self._chosen.values() for ip in chosen]
        for service in edited:
            ips += (*addresses_of(service), *self._requested_by(service))
        self.before = {key: decisions.snapshot.services[key] for key in self.edited}
        self.before |= {holder.key: holder for holder in decisions.holders_of(ips)}

    @cached_property
    def after(self) -> dict[ServiceKey, Service]:
        """The Services once the controller has reacted."""
        services = self.before | self.edited
        engine = self._decisions.engine(services=services.values())
        for key, ips in self._chosen.items():
            services[key] = _with_addresses(services[key], ips)
        # the second round gives out what the first has freed
        for key in [key for key in services if self._chosen.get(key) != ()] * 2:
            outcome = engine.converge(services[key])
            if outcome.is_changed:
                services[key] = _with_addresses(services[key], outcome.addresses)
                engine.on_status_written(services[key])
        return services

    @cached_property
    def answering(self) -> set[ServiceKey]:
        """The Services whose clients get an answer afterwards."""
        return self._answering(self.after.values())

    @property
    def moved(self) -> list[ServiceKey]:
        """The Services that lose an address."""
        return [
            key
            for key, service in self.before.items()
            if not {*addresses_of(service)} <= {*addresses_of(self.after[key])}
        ]

    @cached_property
    def cut_off(self) -> list[ServiceKey]:
        """The Services whose clients get an answer only before the edits."""
        return sorted(self._answering(self.before.values()) - self.answering)

    def _requested_by(self, service: Service) -> tuple[IPAddress, ...]:
        request = address_request_of(service, self._decisions.pools.pools)
        return request.ips or request.reserved

    def _answering(self, services: Collection[Service]) -> set[ServiceKey]:
        """Return the Services that are announced, and only by nodes that deliver their traffic."""
        election = self._decisions.election_among(services)
        announcers = {service.key: {*self._announcers(election, service)} for service in services}
        drawing: dict[IPAddress, set[NodeName]] = {}
        for service in services:
            for ip in addresses_of(service):
                drawing.setdefault(ip, set()).update(announcers[service.key])

        def is_delivered(service: Service) -> bool:
            pod_nodes = self._decisions.snapshot.endpoints.get(service.key, Endpoints()).nodes
            return not service.is_local or all(
                drawing[ip] <= pod_nodes for ip in addresses_of(service)
            )

        return {each.key for each in services if announcers[each.key] and is_delivered(each)}

    def _announcers(self, election: Election, service: Service) -> Iterator[NodeName]:
        """Yield the nodes that would have a Service's routes, or may win its addresses."""
        decisions = self._decisions
        ips = addresses_of(service)
        pool = decisions.view.pool_of(service, ips) if ips else None
        if pool is None:
            return
        for address_election in election.layer2(service):
            verdict = address_election.verdict()
            yield from (node for node in verdict.order if node not in verdict.unfit)
        if pool in decisions.view.routed_pools:
            routes = election.bgp(service, decisions.any_bgp)
            for node in decisions.snapshot.nodes:
                if isinstance(routes.decide(node, decisions.bgp(node)), Advertise):
                    yield node


def _with_addresses(service: Service, ips: Iterable[IPAddress]) -> Service:
    return replace(service, ingress=tuple(Ingress(ip=ip) for ip in ips))
