"""Reads a snapshot from an API server or from saved files, and saves one. It changes no cluster."""

from __future__ import annotations

from ferrolb.diagnostics.collect.api import ApiSource
from ferrolb.diagnostics.collect.archive import STEM as ARCHIVE_STEM
from ferrolb.diagnostics.collect.changes import read_change
from ferrolb.diagnostics.collect.checking import ask_preflight, ask_status, read_everything
from ferrolb.diagnostics.collect.explaining import Explainer
from ferrolb.diagnostics.collect.files import open_saved
from ferrolb.diagnostics.collect.following import follow_answers
from ferrolb.diagnostics.collect.gathering import Gathered, gather
from ferrolb.diagnostics.collect.intent import (
    PLANNED,
    Intent,
    find_kind,
    parse_target,
    read_applied,
)
from ferrolb.diagnostics.collect.listing import Wanted, ask_list
from ferrolb.diagnostics.collect.migrating import read_migration, read_status_kinds
from ferrolb.diagnostics.collect.move_feed import MoveFeed
from ferrolb.diagnostics.collect.pod_logs import read_pod_logs
from ferrolb.diagnostics.collect.progress import Progress
from ferrolb.diagnostics.collect.reading import SnapshotReader
from ferrolb.diagnostics.collect.saved_logs import read_saved_logs, read_saved_moves
from ferrolb.diagnostics.collect.source import CollectError, Query
from ferrolb.diagnostics.collect.spelling import did_you_mean

__all__ = [
    "ARCHIVE_STEM",
    "PLANNED",
    "ApiSource",
    "CollectError",
    "Explainer",
    "Gathered",
    "Intent",
    "MoveFeed",
    "Progress",
    "Query",
    "SnapshotReader",
    "Wanted",
    "ask_list",
    "ask_preflight",
    "ask_status",
    "did_you_mean",
    "find_kind",
    "follow_answers",
    "gather",
    "open_saved",
    "parse_target",
    "read_applied",
    "read_change",
    "read_everything",
    "read_migration",
    "read_pod_logs",
    "read_saved_logs",
    "read_saved_moves",
    "read_status_kinds",
]
