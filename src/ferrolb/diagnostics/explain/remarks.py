"""The findings on an announced Service that do not affect its clients, and so are only remarks."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.explain.catalogue import (
    of_bgp,
    of_layer2,
    of_nodes,
    of_pools,
    of_services,
)
from ferrolb.diagnostics.report import Severity

if TYPE_CHECKING:
    from ferrolb.diagnostics.explain.catalogue import Finding

_HARMLESS: Final = frozenset(
    (
        of_bgp.BFD_DOWN,
        of_bgp.FLAPPING,
        of_bgp.NO_GRACEFUL_RESTART,
        of_layer2.GOSSIP_ONE_PROTOCOL,
        of_layer2.PLACEMENT_NOT_IN_FORCE,
        of_layer2.SPREAD_NOT_IN_FORCE,
        of_layer2.STANDING_IN,
        of_nodes.RECOVERING,
        of_pools.POOL_INVALID,
        of_services.ANNOTATION_IGNORED,
        of_services.POOL_NOT_FOUND,
    )
)
"""Warnings about past outages, a later failover or assignment, or a wish that was not granted."""


def is_remark(finding: Finding) -> bool:
    """Return whether a finding needs attention, although an announced Service works despite it."""
    if finding.entry is of_layer2.OUTSIDE_SUBNETS:
        # clients keep their ARP entries across a move; a failed `--connect` makes it a warning
        return finding.severity is Severity.UNKNOWN
    return finding.severity is Severity.WARNING and finding.entry in _HARMLESS
