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
from ferrolb.diagnostics.snapshot.marks import read_mark
from ferrolb.diagnostics.snapshot.release import Change, Release, read_release, release_of_image
from ferrolb.diagnostics.snapshot.starting import StatusChange, changes_at_start, losses_at_start

__all__ = [
    "DEFAULT_NAMESPACE",
    "NODE_LOST",
    "Backend",
    "Backends",
    "Change",
    "Decisions",
    "ProgramPod",
    "Release",
    "Snapshot",
    "StatusChange",
    "Webhook",
    "changes_at_start",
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
]
