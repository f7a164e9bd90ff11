"""Builds the answer of `ferrolb plan`: what the cluster would refuse, and the `forecast`.

It does no I/O: `collect` reads the cluster and turns the user's files into a `Change`.
"""

from __future__ import annotations

from ferrolb.diagnostics.forecast import Change, Step, Target
from ferrolb.diagnostics.plan.applying import RefusedError, apply_object
from ferrolb.diagnostics.plan.pruning import omission_warnings, omitted_from, releases_of
from ferrolb.diagnostics.plan.refusals import check_fields, check_webhooks, convert_version
from ferrolb.diagnostics.plan.report import CODES, answer_plan
from ferrolb.diagnostics.plan.reservations import reservation_patches
from ferrolb.diagnostics.plan.services import complete_service, families_of

__all__ = [
    "CODES",
    "Change",
    "RefusedError",
    "Step",
    "Target",
    "answer_plan",
    "apply_object",
    "check_fields",
    "check_webhooks",
    "complete_service",
    "convert_version",
    "families_of",
    "omission_warnings",
    "omitted_from",
    "releases_of",
    "reservation_patches",
]
