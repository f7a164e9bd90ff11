"""Reads a snapshot from an API server or from saved files. It writes nothing."""

from __future__ import annotations

from ferrolb.survey.api import ApiSource
from ferrolb.survey.changes import read_change
from ferrolb.survey.checking import ask_preflight, ask_status, read_everything
from ferrolb.survey.documents import parse_documents
from ferrolb.survey.explaining import Explainer
from ferrolb.survey.files import FileSource, read_documents
from ferrolb.survey.following import follow_answers
from ferrolb.survey.intent import (
    PLANNED,
    Intent,
    find_kind,
    parse_target,
    read_applied,
    read_manifests,
)
from ferrolb.survey.live import LiveSource
from ferrolb.survey.migrating import read_migration
from ferrolb.survey.move_feed import MoveFeed
from ferrolb.survey.pod_logs import read_pod_logs
from ferrolb.survey.reading import Survey
from ferrolb.survey.saved_logs import read_saved_logs, read_saved_moves
from ferrolb.survey.source import Query, SurveyError
from ferrolb.survey.spelling import did_you_mean

__all__ = [
    "PLANNED",
    "ApiSource",
    "Explainer",
    "FileSource",
    "Intent",
    "LiveSource",
    "MoveFeed",
    "Query",
    "Survey",
    "SurveyError",
    "ask_preflight",
    "ask_status",
    "did_you_mean",
    "find_kind",
    "follow_answers",
    "parse_documents",
    "parse_target",
    "read_applied",
    "read_change",
    "read_documents",
    "read_everything",
    "read_manifests",
    "read_migration",
    "read_pod_logs",
    "read_saved_logs",
    "read_saved_moves",
]
