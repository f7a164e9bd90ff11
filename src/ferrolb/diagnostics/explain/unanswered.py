"""Finds announcing nodes through which all probes fail, without diagnosing each Service."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ferrolb.diagnostics.explain.finding import Announcement
from ferrolb.diagnostics.explain.forwarding import not_serving
from ferrolb.diagnostics.explain.programs import speaker_problem
from ferrolb.diagnostics.explain.trace import trace_of
from ferrolb.diagnostics.report import advice, command
from ferrolb.model import NodeName

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.explain.checks.examination import Examination
    from ferrolb.model import ServiceKey


def unanswered_probes(
    examination: Examination, settled: Collection[ServiceKey] = ()
) -> Iterator[Finding]:
    """Yield a remark for each group of such nodes, leaving out the `settled` Services."""
    groups: dict[frozenset[NodeName], dict[ServiceKey, Finding]] = {}
    for key, announcement in _services_on_suspect_nodes(examination):
        service = examination.decisions.snapshot.services[key]
        trace = None if key in settled else trace_of(examination, service, ways=[announcement])
        if trace is None or trace.probes.silent <= trace.probes.forwarding:
            continue
        if remark := trace.remark():
            groups.setdefault(trace.probes.silent, {})[key] = remark
    for remarks in groups.values():
        key, first = next(iter(remarks.items()))
        more = f" and {len(remarks) - 1} more" if len(remarks) > 1 else ""
        yield replace(
            first.after(f"{key}{more} may be unreachable:", is_name=True),
            do=(advice("on a client:"), command("ferrolb", "explain", "service", key, "--connect")),
            objects=frozenset().union(*(remark.objects for remark in remarks.values())),
        )


def _services_on_suspect_nodes(
    examination: Examination,
) -> Iterator[tuple[ServiceKey, Announcement]]:
    """Yield the Services that a node with failing probes announces, unless it has a finding."""
    decisions = examination.decisions
    snapshot = decisions.snapshot
    suspects = {
        node
        for node in map(NodeName, examination.probes.suspects)
        if not (speaker_problem(decisions, node) or not_serving(decisions, node))
    }
    for key in sorted(snapshot.services) if suspects else ():
        announcers = (*snapshot.layer2.get(key, ()), *snapshot.bgp.get(key, ()))
        if nodes := suspects.intersection(announcers):
            yield key, Announcement(nodes=tuple(nodes))
