"""Why a Service, address, pool, node or peer works or does not, and what to do.

Pure. The programs' own rules decide, through `snapshot.Decisions`; this room compares their result
with what the programs report, and adds words and remedies.
"""

from __future__ import annotations

from ferrolb.explain.address import explain_address, users_of
from ferrolb.explain.checks.moves import last_move, recent_moves
from ferrolb.explain.checks.preflight import cluster_preflight
from ferrolb.explain.checks.services import Census, State
from ferrolb.explain.checks.status import as_sentence, cluster_status, needs_explanations
from ferrolb.explain.finding import Finding
from ferrolb.explain.migration.installed import Migration
from ferrolb.explain.migration.report import check_migration, check_way_back
from ferrolb.explain.migration.services import has_newer_selectors
from ferrolb.explain.node import explain_node
from ferrolb.explain.peer import explain_peer
from ferrolb.explain.pending import needs_all_services
from ferrolb.explain.pool import explain_pool
from ferrolb.explain.programs import controller_problem, unreached_webhook
from ferrolb.explain.service import Connection, explain_service

__all__ = [
    "Census",
    "Connection",
    "Finding",
    "Migration",
    "State",
    "as_sentence",
    "check_migration",
    "check_way_back",
    "cluster_preflight",
    "cluster_status",
    "controller_problem",
    "explain_address",
    "explain_node",
    "explain_peer",
    "explain_pool",
    "explain_service",
    "has_newer_selectors",
    "last_move",
    "needs_all_services",
    "needs_explanations",
    "recent_moves",
    "unreached_webhook",
    "users_of",
]
