"""Summarizes a snapshot for the web page: its status, and a row per Service, node and pool."""

from __future__ import annotations

from collections import Counter
from functools import cached_property
from typing import TYPE_CHECKING

from ferrolb.decisions.assign import address_request_of
from ferrolb.decisions.config import PEER_KIND
from ferrolb.diagnostics.explain import (
    Health,
    Kind,
    ServiceCounts,
    State,
    Verdicts,
    as_sentence,
    carried_by_node,
    cluster_status,
    current_findings,
    readiness,
    silent_nodes,
    stand_ins,
)
from ferrolb.diagnostics.report import Answer, Severity
from ferrolb.diagnostics.rows import (
    address_order,
    natural,
    pool_names,
    service_rows,
    services_by_node,
    session_rows,
)
from ferrolb.diagnostics.ui.messages import Entry
from ferrolb.diagnostics.ui.search import port_words, words_of
from ferrolb.diagnostics.ui.usage_bars import pool_strips
from ferrolb.model import BadAddress, parse_address, text_at

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ferrolb.diagnostics.rows import ServiceRow, SessionRow
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.diagnostics.ui.usage_bars import UsageBar
    from ferrolb.model import NodeName, PoolName, RequestedAddress, Service


class Overview:
    """The status, Services, pools and sessions of one snapshot, computed once for all views."""

    def __init__(self, decisions: Decisions) -> None:
        self.decisions = decisions
        self.service_counts = ServiceCounts(decisions)
        self._verdicts = Verdicts(self.service_counts)
        self.status = cluster_status(decisions, service_counts=self.service_counts)
        self.failover = readiness(decisions)
        self._findings = current_findings(self._verdicts)
        self.problems = [
            Answer(
                # a remark gets no green mark
                severity=Severity.WARNING if finding.severity is Severity.OK else finding.severity,
                code=finding.code,
                verdict=as_sentence(finding),
                do=finding.do,
            )
            for finding in self._findings
        ]
        self._rows = service_rows(self._verdicts)
        services = decisions.snapshot.services
        self.services = {key: _entry_of(row, services[key]) for key, row in self._rows.items()}

    @property
    def headline(self) -> str:
        """`summary`, or the worst finding if it is a lost node, or an error beside good news."""
        first = next(iter(self._findings), None)
        if first is None or first.severity is not Severity.ERROR:
            return self.summary
        is_loss = not silent_nodes(self.decisions).isdisjoint(first.names(Kind.NODE))
        if is_loss or self._verdicts.are_faultless:
            return as_sentence(first).removesuffix(".")
        return self.summary

    @property
    def summary(self) -> str:
        """A sentence that says how many Services are announced, and how many of them are amiss."""
        counts = self._verdicts.of_announced()
        amiss = [health for health in (Health.FAILING, Health.IN_DOUBT) if counts[health]]
        if not amiss:
            return self._announced_count
        if len(self.service_counts.states) == 1:
            return f"The only Service is {amiss[0].label}"
        parts = (
            f"{counts[health]:,} {'is' if counts[health] == 1 else 'are'} {health.label}"
            for health in amiss
        )
        return f"{self._announced_count}, but {' and '.join(parts)}"

    @property
    def _announced_count(self) -> str:
        counts = self.service_counts.counts()
        total = len(self.service_counts.states)
        if not total:
            return "There are no Services to serve"
        if counts[State.UNKNOWN]:
            return f"The state of {counts[State.UNKNOWN]:,} of {total:,} Services is not known"
        served = counts[State.SERVED]
        if total == 1:
            return f"The only Service is {'' if served else 'not '}announced"
        if served == total:
            return f"All {total:,} Services are announced"
        return f"{served:,} of {total:,} Services {'is' if served == 1 else 'are'} announced"

    @cached_property
    def entries(self) -> tuple[Entry, ...]:
        """The rows for all nodes, pools, BGPPeers and Services, which the search looks through."""
        snapshot = self.decisions.snapshot
        peers = {
            text_at(peer, "metadata", "name"): text_at(peer, "spec", "peerAddress")
            for peer in snapshot.own(PEER_KIND)
        }
        return (
            *(_named("node", name, snapshot.node_addresses.get(name, ())) for name in self.nodes),
            *(_named("pool", name) for name in pool_names(self.decisions)),
            *(
                _named("peer", name, [parse_address(peers[name])])
                for name in sorted(peers, key=natural)
            ),
            *self.services.values(),
        )

    @cached_property
    def usage(self) -> dict[int, tuple[int, int]]:
        """By IP version, how many addresses of all pools are assigned, and of how many."""
        counters = self.decisions.assigner.counters.values()
        totals = {}
        for version in (4, 6):
            pairs = [own[version] for own in counters if version in own]
            if total := sum(used + max(free, 0) for used, free in pairs):
                totals[version] = (sum(used for used, _ in pairs), total)
        return totals

    @cached_property
    def nodes(self) -> list[NodeName]:
        """The names of all nodes, sorted."""
        return sorted(self.decisions.snapshot.nodes, key=natural)

    @cached_property
    def by_node(self) -> dict[str, list[ServiceRow]]:
        """The Services that each node announces."""
        return services_by_node(self._rows.values())

    @cached_property
    def stand_ins(self) -> dict[NodeName, dict[NodeName, int]]:
        """By absent speaker's node, which nodes answer ARP/NDP for it, for how many Services."""
        return stand_ins(self.decisions)

    @cached_property
    def stands_in_for(self) -> dict[NodeName, list[NodeName]]:
        """By node, the nodes with an absent speaker for which it answers ARP and NDP."""
        found: dict[NodeName, list[NodeName]] = {}
        for absent in sorted(self.stand_ins, key=natural):
            for node in self.stand_ins[absent]:
                found.setdefault(node, []).append(absent)
        return found

    @cached_property
    def carried(self) -> dict[str, int]:
        """By node, how many connections it still serves for addresses that have moved away."""
        return carried_by_node(self.decisions.facts.values())

    @cached_property
    def pools(self) -> dict[PoolName, list[UsageBar]]:
        """The usage bars of each pool: its free, assigned and reserved addresses."""
        return pool_strips(self.decisions)

    @cached_property
    def sessions(self) -> dict[NodeName, dict[str, SessionRow]]:
        """The sessions of each node, by BGPPeer; nodes with a session that is not up come first."""
        found: dict[NodeName, dict[str, SessionRow]] = {}
        for row in session_rows(self.decisions):
            found.setdefault(row.node, {})[row.peer.name] = row
        return dict(
            sorted(found.items(), key=lambda own: all(row.is_up for row in own[1].values()))
        )

    @cached_property
    def states(self) -> Counter[str]:
        """The number of Services in each state."""
        return Counter(entry.state for entry in self.services.values())

    def affected(self, code: str) -> list[Entry]:
        """Return the rows of the Services whose main problem or doubt has this finding code."""
        verdicts = self._verdicts.by_service
        doubted = {key for key, one in verdicts.items() if one.doubt and one.doubt.code == code}
        codes = self.service_counts.codes
        return [
            entry
            for key, entry in self.services.items()
            if key in doubted or codes.get(key) == code
        ]


def _entry_of(row: ServiceRow, service: Service) -> Entry:
    is_granted = row.addresses and row.cause is None
    requested = () if is_granted else map(str, address_request_of(service).ips)
    ports = (word for port in row.ports for word in port_words(port))
    return Entry(
        "service",
        str(row.key),
        row.severity.value,
        row.state,
        row.addresses,
        row.nodes,
        words_of(
            str(row.key), row.key.name, *row.addresses, *row.nodes, row.pool, *ports, *requested
        ),
        pool=row.pool,
        ports=row.ports,
        address_key=_address_key(row.addresses),
    )


def _named(kind: str, name: str, ips: Iterable[RequestedAddress] = ()) -> Entry:
    addresses = tuple(str(ip) for ip in ips if not isinstance(ip, BadAddress))
    words = words_of(name, *addresses)
    return Entry(kind, name, addresses=addresses, words=words, address_key=_address_key(addresses))


def _address_key(addresses: Sequence[str]) -> bytes:
    version, number = address_order(addresses[0]) if addresses else (0, 0)
    return bytes([version]) + number.to_bytes(16)
