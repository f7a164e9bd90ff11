"""A cluster's objects at one moment, and the assignments and announcements computed from them.

Pure: `collect` reads a snapshot, and the commands' packages turn it into answers.
"""

from __future__ import annotations

from ferrolb.diagnostics.snapshot.backends import (
    Backend,
    Backends,
    is_of_gateway,
    read_backend,
    read_targets,
)
from ferrolb.diagnostics.snapshot.cluster import Snapshot, Webhook
from ferrolb.diagnostics.snapshot.decisions import Decisions
from ferrolb.diagnostics.snapshot.installation import (
    DEFAULT_NAMESPACE,
    NODE_LOST,
    ProgramPod,
    find_installation,
    is_ferrolb,
    program_of,
    read_program_pod,
)
from ferrolb.diagnostics.snapshot.log_lines import error_in
from ferrolb.diagnostics.snapshot.marks import read_mark
from ferrolb.diagnostics.snapshot.release import Change, Release, read_release, release_of_image
from ferrolb.diagnostics.snapshot.starting import StatusChange, changes_at_start, losses_at_start
from ferrolb.diagnostics.snapshot.writes import (
    MOVE_S,
    MOVING_KINDS,
    NEW_S,
    STATUS_KINDS,
    Writes,
    service_of_status,
)

__all__ = [
    "DEFAULT_NAMESPACE",
    "MOVE_S",
    "MOVING_KINDS",
    "NEW_S",
    "NODE_LOST",
    "STATUS_KINDS",
    "Backend",
    "Backends",
    "Change",
    "Decisions",
    "ProgramPod",
    "Release",
    "Snapshot",
    "StatusChange",
    "Webhook",
    "Writes",
    "changes_at_start",
    "error_in",
    "find_installation",
    "is_ferrolb",
    "is_of_gateway",
    "losses_at_start",
    "program_of",
    "read_backend",
    "read_mark",
    "read_program_pod",
    "read_release",
    "read_targets",
    "release_of_image",
    "service_of_status",
]
