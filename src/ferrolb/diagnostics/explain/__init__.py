"""Why a Service, address, pool, node or peer works or does not, and what to do.

Pure. The programs' own rules decide, through `snapshot.Decisions`; this package compares their
result with what the programs report, and reports entries of the `catalogue`.
"""

from __future__ import annotations

from ferrolb.diagnostics.explain.address import explain_address, users_of
from ferrolb.diagnostics.explain.backends import are_backends_unread
from ferrolb.diagnostics.explain.candidates import next_hops
from ferrolb.diagnostics.explain.catalogue import CATALOGUE, Entry, Finding, Kind
from ferrolb.diagnostics.explain.checks.assignments import overwritten_services
from ferrolb.diagnostics.explain.checks.examination import Examination
from ferrolb.diagnostics.explain.checks.moves import last_move, recent_moves
from ferrolb.diagnostics.explain.checks.replies import (
    ineffective_annotations,
    reply_path_needs_endpoints,
)
from ferrolb.diagnostics.explain.clients import Connection, Symptom
from ferrolb.diagnostics.explain.conflicts import concerned_services
from ferrolb.diagnostics.explain.exclusions import node_obstacle
from ferrolb.diagnostics.explain.failover_readiness import readiness
from ferrolb.diagnostics.explain.failover_time import needless_moves
from ferrolb.diagnostics.explain.finding import as_sentence
from ferrolb.diagnostics.explain.former_addresses import LOSS_REASON
from ferrolb.diagnostics.explain.gossip import silent_nodes
from ferrolb.diagnostics.explain.installers import Installer, installer_of
from ferrolb.diagnostics.explain.migration.additions import additions
from ferrolb.diagnostics.explain.migration.installed import Migration
from ferrolb.diagnostics.explain.migration.report import check_migration, check_way_back
from ferrolb.diagnostics.explain.net_admin import NetAdminTrial, needs_trial, trial_pod
from ferrolb.diagnostics.explain.node import explain_node
from ferrolb.diagnostics.explain.peer import explain_peer
from ferrolb.diagnostics.explain.pending import can_decide, needs_all_services
from ferrolb.diagnostics.explain.pool import explain_pool
from ferrolb.diagnostics.explain.preflight import cluster_preflight
from ferrolb.diagnostics.explain.segment import carried_by_node, stand_ins
from ferrolb.diagnostics.explain.service import diagnose
from ferrolb.diagnostics.explain.service_answer import explain_service
from ferrolb.diagnostics.explain.service_counts import MAX_EXPLAINED, ServiceCounts, State
from ferrolb.diagnostics.explain.sessions import session_state
from ferrolb.diagnostics.explain.sources import for_sources
from ferrolb.diagnostics.explain.status import (
    cluster_status,
    current_findings,
    needs_explanations,
)
from ferrolb.diagnostics.explain.steps import Stage, suspected_stages
from ferrolb.diagnostics.explain.summaries import depends_on_summary
from ferrolb.diagnostics.explain.verdict import Health
from ferrolb.diagnostics.explain.verdicts import Verdicts

__all__ = [
    "CATALOGUE",
    "LOSS_REASON",
    "MAX_EXPLAINED",
    "Connection",
    "Entry",
    "Examination",
    "Finding",
    "Health",
    "Installer",
    "Kind",
    "Migration",
    "NetAdminTrial",
    "ServiceCounts",
    "Stage",
    "State",
    "Symptom",
    "Verdicts",
    "additions",
    "are_backends_unread",
    "as_sentence",
    "can_decide",
    "carried_by_node",
    "check_migration",
    "check_way_back",
    "cluster_preflight",
    "cluster_status",
    "concerned_services",
    "current_findings",
    "depends_on_summary",
    "diagnose",
    "explain_address",
    "explain_node",
    "explain_peer",
    "explain_pool",
    "explain_service",
    "for_sources",
    "ineffective_annotations",
    "installer_of",
    "last_move",
    "needless_moves",
    "needs_all_services",
    "needs_explanations",
    "needs_trial",
    "next_hops",
    "node_obstacle",
    "overwritten_services",
    "readiness",
    "recent_moves",
    "reply_path_needs_endpoints",
    "session_state",
    "silent_nodes",
    "stand_ins",
    "suspected_stages",
    "trial_pod",
    "users_of",
]
