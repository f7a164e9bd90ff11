"""Lists the cluster checks of `status` and `preflight`, runs them, and caches their findings."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import PEER_KIND
from ferrolb.diagnostics.explain.catalogue import Kind
from ferrolb.diagnostics.explain.checks.assignments import (
    KEPT_ADDRESSES,
    OVERWRITTEN,
    SERVED_CLASSES,
)
from ferrolb.diagnostics.explain.checks.check import Check
from ferrolb.diagnostics.explain.checks.cluster import CLUSTER, STRICT_ARP
from ferrolb.diagnostics.explain.checks.failover import FAILOVER
from ferrolb.diagnostics.explain.checks.fields import FIELDS
from ferrolb.diagnostics.explain.checks.health import (
    ANNOUNCERS,
    HEALTH,
    LEADER,
    POOL_USAGE,
    UNUSED_PEERS,
)
from ferrolb.diagnostics.explain.checks.leftovers import LEFTOVERS
from ferrolb.diagnostics.explain.checks.network import (
    ECHO,
    NETWORK,
    NODE_ADDRESSES,
    POSSIBLE_RP_FILTER,
)
from ferrolb.diagnostics.explain.checks.replies import REPLY_PATH, REPLY_RULES
from ferrolb.diagnostics.explain.checks.spread import SPREAD
from ferrolb.diagnostics.explain.configuration import broken_rules, configuration_remarks
from ferrolb.diagnostics.explain.events import REVIEWED_KINDS, other_warnings
from ferrolb.diagnostics.explain.node_values import unserved_nodes
from ferrolb.diagnostics.explain.probes import ProbeReports
from ferrolb.diagnostics.explain.programs import program_remarks

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.diagnostics.explain.catalogue import Finding, Path
    from ferrolb.diagnostics.report import Cause
    from ferrolb.diagnostics.snapshot import Decisions

_NODE_VALUES: Final = Check("nodes' own BGP values", unserved_nodes, ("Node", PEER_KIND))

_SURROUNDINGS: Final = (
    STRICT_ARP,
    *CLUSTER,
    *HEALTH,
    _NODE_VALUES,
    *NETWORK,
    REPLY_PATH,
    REPLY_RULES,
    LEFTOVERS,
)
PREFLIGHT: Final = (OVERWRITTEN, *_SURROUNDINGS, KEPT_ADDRESSES)

STATUS: Final = (
    *HEALTH,
    _NODE_VALUES,
    *FAILOVER,
    ANNOUNCERS,
    LEADER,
    STRICT_ARP,
    REPLY_RULES,
    ECHO,
    NODE_ADDRESSES,
    UNUSED_PEERS,
    SERVED_CLASSES,
    FIELDS,
)
"""The cluster checks of `ferrolb status`.

The command also reports the Services' problems, `POOL_USAGE`, `SPREAD`, and those findings of
`NETWORK` that impair Services.
"""

_EVERY: Final = (
    *_SURROUNDINGS,
    *FAILOVER,
    ANNOUNCERS,
    LEADER,
    POOL_USAGE,
    SPREAD,
    POSSIBLE_RP_FILTER,
    FIELDS,
    Check("programs' remarks", program_remarks),
    Check("remarks", configuration_remarks, REVIEWED_KINDS),
    Check("rules of pools", broken_rules),
    Check("events", other_warnings),
)


class Examination:
    """Runs diagnostic checks on a cluster snapshot, each once on demand, and keeps the findings."""

    def __init__(self, decisions: Decisions) -> None:
        self.decisions = decisions
        self._results: dict[Check, list[Finding]] = {}

    @cached_property
    def probes(self) -> ProbeReports:
        """The results of the speakers' probes."""
        return ProbeReports(self.decisions)

    def results(self, checks: Iterable[Check]) -> dict[str, list[Finding]]:
        """Return the findings by check, without the checks whose input could not be read."""
        decisions = self.decisions
        snapshot = self.decisions.snapshot
        possible = [
            check
            for check in checks
            if snapshot.unread.keys().isdisjoint(check.kinds)
            and (snapshot.installation.is_found or not check.needs_installation)
            and (decisions.facts or not check.needs_facts)
        ]
        for check in possible:
            if check not in self._results:
                self._results[check] = list(filter(None, check.run(decisions)))
        return {check.name: self._results[check] for check in possible}

    def findings(self, checks: Iterable[Check] = _EVERY) -> list[Finding]:
        """Return the problems and remarks that these checks find in the cluster."""
        return [finding for findings in self.results(checks).values() for finding in findings]

    def on_path(self, path: Path) -> list[Finding]:
        """Return the findings about the objects on which a Service depends."""
        names = ("", *path.get(Kind.SERVICE, ()))
        places = sorted({at for name in names for at in self._positions_by_service.get(name, ())})
        return [self._all_findings[at] for at in places if self._all_findings[at].lies_on(path)]

    def remarks(self, about: Path, known: Iterable[Finding]) -> list[Cause]:
        """Return an output line per finding about these objects, except for the `known` codes."""
        codes = {finding.code for finding in known}
        return [
            finding.as_cause("not known" if finding.entry.is_uncertain else "also")
            for finding in self._all_findings
            if finding.code not in codes
            and any(name in about.get(kind, ()) for kind, name in finding.objects)
        ]

    @cached_property
    def _all_findings(self) -> list[Finding]:
        return self.findings()

    @cached_property
    def _positions_by_service(self) -> dict[str, list[int]]:
        """Indexes into `_all_findings` by Service; under "", the findings that name none."""
        places: dict[str, list[int]] = {}
        for at, finding in enumerate(self._all_findings):
            for name in finding.names(Kind.SERVICE) or [""]:
                places.setdefault(name, []).append(at)
        return places
