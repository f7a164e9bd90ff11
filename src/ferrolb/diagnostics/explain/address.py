"""Which Service has an address, or why none has it."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.assign import address_request_of
from ferrolb.decisions.config import read_used_addresses
from ferrolb.diagnostics.explain.catalogue import Finding, of_answers, of_services
from ferrolb.diagnostics.explain.configuration import invalid_pool
from ferrolb.diagnostics.explain.finding import answer_of
from ferrolb.diagnostics.explain.former_addresses import former_holder_lines
from ferrolb.diagnostics.explain.ports import PORTS, SHARED, port_list
from ferrolb.diagnostics.explain.segment import unannounced_external_ip
from ferrolb.diagnostics.explain.service_answer import explain_service
from ferrolb.diagnostics.report import Answer, Cause, Severity, name_some
from ferrolb.model import IPAddress, Pool, Port, Service, ServiceKey, is_buggy

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ferrolb.diagnostics.explain.checks.examination import Examination
    from ferrolb.diagnostics.explain.clients import Connection
    from ferrolb.diagnostics.snapshot import Decisions

_MAX_USERS: Final = 20
"""The most Services that are explained for one IP address; each costs four API requests."""

_LEADING_LINES: Final = 2
"""The details of one Service that precede the others of its address, which must still fit."""


def users_of(decisions: Decisions, ip: IPAddress) -> list[ServiceKey]:
    """Return up to `_MAX_USERS` Services that hold or request the address, holders first."""
    found = [
        service
        for service in decisions.snapshot.services.values()
        if service.is_load_balancer
        and ip
        in (*service.addresses_in_status, *address_request_of(service, decisions.pools.pools).ips)
    ]
    return [
        service.key
        for service in sorted(
            found, key=lambda service: (ip not in service.addresses_in_status, service.key)
        )
    ][:_MAX_USERS]


def explain_address(
    examination: Examination,
    ip: IPAddress,
    *,
    connections: Sequence[Connection] = (),
    ignore: Collection[str] = (),
) -> Answer:
    """Explain who has or requests an IP address, and who has recently had it."""
    answer = _explain_users(examination, ip, connections=connections, ignore=ignore)
    former = former_holder_lines(examination.decisions, ip)
    return replace(answer, causes=(*former, *answer.causes))


def _explain_users(
    examination: Examination,
    ip: IPAddress,
    *,
    connections: Sequence[Connection],
    ignore: Collection[str],
) -> Answer:
    """Explain a Service with this IP address, preferably a faulty one, or why none has it."""
    decisions = examination.decisions
    snapshot = decisions.snapshot
    answers = {}
    keys = users_of(decisions, ip)
    for key in keys:
        own = [
            connection
            for connection in connections
            if Port("TCP", connection.port) in snapshot.services[key].ports
        ]
        answers[key] = explain_service(examination, key, connections=own, ignore=ignore)
    if not answers:
        return answer_of(
            _unused_address_finding(decisions, ip), snapshot, f"No LoadBalancer Service has {ip}:"
        )
    first = answers.pop(min(answers, key=lambda key: _soundness(answers[key])))
    others = [_sharer_line(snapshot.services[key], answer) for key, answer in answers.items()]
    if not others:
        return first
    ports = [cause for cause in first.causes if cause.subject == PORTS]
    rest = [cause for cause in first.causes if cause.subject not in (PORTS, SHARED)]
    lines = (*rest[:_LEADING_LINES], *ports, *others, *rest[_LEADING_LINES:])
    causes = tuple(sorted(lines, key=lambda line: not line.is_finding))
    holders = [key for key in keys if ip in snapshot.services[key].addresses_in_status]
    sharing = f" {ip} is shared by {name_some(holders)}." if holders[1:] else ""
    return replace(first, verdict=first.verdict + sharing, causes=causes)


def _sharer_line(service: Service, answer: Answer) -> Cause:
    text = f"on {port_list(service.ports)}, {answer.verdict}"
    return Cause("also", text, answer.code, is_finding=answer.tone is not Severity.OK)


def _soundness(answer: Answer) -> tuple[bool, bool]:
    return answer.severity is Severity.OK, answer.code == of_answers.WORKS.code


def _unused_address_finding(decisions: Decisions, ip: IPAddress) -> Finding:
    snapshot = decisions.snapshot
    pools = decisions.pools.pools
    for service in snapshot.services.values():
        if ip in service.external_ips and (
            found := unannounced_external_ip(decisions, service, ip)
        ):
            return found
    owners = [
        f"Node {node}" for node, addresses in snapshot.node_addresses.items() if ip in addresses
    ]
    for key, service in snapshot.services.items():
        if ip in (*service.cluster_ips, *service.external_ips):
            owners.append(f"{key} ({'clusterIP' if ip in service.cluster_ips else 'externalIPs'})")
    macs = (read_used_addresses(state).get(ip) for state in snapshot.own("ConfigurationState"))
    owners += [f"another host, {mac.hex(':')}" for mac in macs if mac]
    if owners:
        return of_services.ADDRESS_OWNED(owners=owners)
    if (pool := decisions.view.index.pool_of([ip])) is not None:
        return _unused_in_pool_finding(pools.pools[pool], ip)
    if withheld := pools.why_withheld([ip]):
        return invalid_pool(decisions, withheld.pool) or of_services.ADDRESS_WITHHELD(
            pool=withheld.pool, why=withheld.why
        )
    return of_answers.ADDRESS_UNKNOWN()


def _unused_in_pool_finding(pool: Pool, ip: IPAddress) -> Finding:
    if pool.avoid_buggy_ips and is_buggy(ip):
        return of_services.ADDRESS_BUGGY(pool=pool.name)
    if pool.rules.excludes(ip):
        return of_services.ADDRESS_LEFT_OUT(pool=pool.name)
    if owners := [line.service for line in pool.reservations if ip in line.ips]:
        return of_services.ADDRESS_KEPT_FREE(pool=pool.name, owners=owners)
    return of_answers.FREE(pool=pool.name)
