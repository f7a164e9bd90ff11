"""Whether a failover would work: for each pool, which nodes serve its Services."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.diagnostics.explain.candidates import Candidate, Sessions, candidates
from ferrolb.diagnostics.explain.probes import probers
from ferrolb.diagnostics.report import Severity, name_some
from ferrolb.model import ProbeOutcome

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import JsonObject, NodeName, PoolName, ServiceKey


class Readiness(NamedTuple):
    """The nodes that may announce a pool's addresses, by what is known of them."""

    serving: list[NodeName]
    failing: list[NodeName]
    unchecked: dict[str, list[NodeName]]
    """By the reason why nothing is known."""
    interfaces: list[Finding]
    """A warning for each failing node that has no interface to answer on."""
    backups: list[NodeName]
    """Those that send only a backup route for some Service."""
    in_maintenance: list[NodeName]

    @property
    def text(self) -> str:
        """One line, with the bad news first."""
        parts = [f"not serving: {name_some(self.failing)}"] if self.failing else []
        parts += (f"not known: {name_some(nodes)} ({why})" for why, nodes in self.unchecked.items())
        parts += [f"only a backup: {name_some(self.backups)}"] if self.backups else []
        parts += (
            [f"in maintenance: {name_some(self.in_maintenance)}"] if self.in_maintenance else []
        )
        has_others = bool(parts)
        parts += [f"serving: {name_some(self.serving)}"] if self.serving else []
        if len(self.serving) == 1 and not has_others:
            parts.append("no other node may announce")
        return "; ".join(parts)

    def as_json(self) -> JsonObject:
        """Return it for `-o json`."""
        return {
            "serving": [*self.serving],
            "notServing": [*self.failing],
            "backup": [*self.backups],
            "inMaintenance": [*self.in_maintenance],
            "notKnown": {node: why for why, nodes in self.unchecked.items() for node in nodes},
        }


def readiness(
    decisions: Decisions, keys: Iterable[ServiceKey] | None = None
) -> dict[PoolName, Readiness]:
    """Return for each pool in use which nodes serve; with `keys`, for these Services alone.

    Only steady probes show that. A node that announces only by BGP also needs a session.
    """
    probes = defaultdict[tuple[str, str], set[str]](set)
    for prober in probers(decisions):
        for probe in decisions.facts[prober].probes:
            probes[probe.node, probe.pool].add(
                ProbeOutcome.PASSING if probe.passes else probe.seen or ProbeOutcome.SILENT.value
            )
    places = defaultdict[tuple["PoolName", "NodeName"], list[Candidate]](list)
    services = decisions.snapshot.services
    chosen = services.values() if keys is None else (services[key] for key in keys)
    for candidate in candidates(decisions, chosen):
        places[candidate.pool, candidate.node].append(candidate)
    found: dict[PoolName, Readiness] = {}
    for (pool, node), roles in sorted(places.items()):
        own = found.setdefault(pool, Readiness([], [], {}, [], [], []))
        if any(each.is_failing for each in roles):
            own.failing.append(node)
            own.interfaces.extend(
                each.interface.rated(Severity.WARNING) for each in roles if each.interface
            )
        elif any(each.is_backup for each in roles):
            own.backups.append(node)
        elif decisions.view.maintenance_of(node):
            own.in_maintenance.append(node)
        elif ProbeOutcome.PASSING not in probes[node, pool]:
            why = max(probes[node, pool], default="") or _why_unprobed(decisions, node)
            own.unchecked.setdefault(why, []).append(node)
        elif any(each.sessions is Sessions.UNKNOWN for each in roles):
            own.unchecked.setdefault("BGP sessions not reported", []).append(node)
        else:
            own.serving.append(node)
    return found


def _why_unprobed(decisions: Decisions, node: NodeName) -> str:
    facts = decisions.facts.get(node)
    if "ConfigurationState" in decisions.snapshot.undefined:
        return "no ConfigurationState CRD"
    if facts is None and not decisions.snapshot.installation.is_metallb:
        return "no report from a speaker"
    is_on = facts and facts.gossip and facts.gossip.forwarding_check != "off"
    return "not probed" if is_on else "no forwarding check"
