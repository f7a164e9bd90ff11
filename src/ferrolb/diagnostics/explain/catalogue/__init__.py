"""Declares every fault and remark that diagnostics report; the source of docs/codes.md.

Detectors call an entry with the concerned objects and the values of its fields. They write no
sentence and no advice themselves.
"""

from __future__ import annotations

from typing import Final

from ferrolb.diagnostics.explain.catalogue import (
    of_admission,
    of_answers,
    of_bgp,
    of_cluster,
    of_events,
    of_failover,
    of_layer2,
    of_migration,
    of_node_values,
    of_nodes,
    of_pools,
    of_programs,
    of_replies,
    of_requests,
    of_services,
    of_switching,
)
from ferrolb.diagnostics.explain.catalogue.entry import Entry, Finding, Kind, Path
from ferrolb.diagnostics.report import Severity

CATALOGUE: Final = {
    title: {name: entry for name, entry in vars(table).items() if isinstance(entry, Entry)}
    for title, table in {
        "Services": of_services,
        "Pools and advertisements": of_pools,
        "Nodes": of_nodes,
        "Dead and paused nodes": of_failover,
        "Layer 2": of_layer2,
        "The way of a request": of_requests,
        "Replies and ping": of_replies,
        "BGP": of_bgp,
        "A node's own ASN and source address": of_node_values,
        "Controller and speakers": of_programs,
        "The cluster": of_cluster,
        "Refused Pods": of_admission,
        "Findings from events": of_events,
        "Migration from MetalLB": of_migration,
        "Objects and routes at a switch": of_switching,
        "No fault": of_answers,
    }.items()
}
"""All kinds of findings, by their section of docs/codes.md and by their constant's name."""

REPORTED: Final = {
    entry.code: entry.variant("the controller reports: {message}", concerns=(Kind.SERVICE,))
    for table in (of_services, of_pools)
    for entry in vars(table).values()
    if isinstance(entry, Entry) and entry.severity is Severity.ERROR
}
"""Maps reasons for refusing an address to findings that quote the Service's status condition.

They are used when RBAC does not let the user read enough to recompute the controller's decision.
"""

DECIDED: Final = {
    entry.code: entry
    for table in (of_services, of_pools)
    for entry in vars(table).values()
    if isinstance(entry, Entry) and entry.text == "{why}"
}
"""The kinds of findings for a Service that was refused an address, by the refusal's reason code.

It lists only those that print the allocator's explanation instead of a text of their own.
"""

__all__ = ["CATALOGUE", "DECIDED", "REPORTED", "Entry", "Finding", "Kind", "Path"]
