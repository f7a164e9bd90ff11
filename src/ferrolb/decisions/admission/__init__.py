"""Decides the responses of the validating and conversion webhooks.

An AdmissionReview or ConversionReview of any shape comes in, with the existing objects that it is
checked against, and the response comes out. `decisions.config` defines what is valid.
`controller.webhook` handles certificates and HTTP, and reads those objects.

An update is checked only if it changes `spec`, or adds or changes one of FerroLB's annotations, so
an invalid object can still be labelled or deleted. In a dry run, a conflict is only a warning: the
run stores nothing, so the same manifests may also fix the other object.
"""

from __future__ import annotations

from ferrolb.decisions.admission.conversion import convert_review
from ferrolb.decisions.admission.decision import decide, objects_needed
from ferrolb.decisions.admission.reviews import (
    AdmissionRequest,
    AdmissionResult,
    BadReview,
    Refusal,
    answer,
    answer_to_unreadable,
    read_review,
)
from ferrolb.decisions.admission.rules import RULES, Existing, Rule

__all__ = [
    "RULES",
    "AdmissionRequest",
    "AdmissionResult",
    "BadReview",
    "Existing",
    "Refusal",
    "Rule",
    "answer",
    "answer_to_unreadable",
    "convert_review",
    "decide",
    "objects_needed",
    "read_review",
]
