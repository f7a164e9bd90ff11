"""Decides a Service's addresses and events, and which waiting Services to reconcile next.

Start at `engine`; `decision` has the steps of one pass, and `history` what Services had before.
`decisions.ipam` tracks who holds which address, and the controller reads and writes the objects.
"""

from __future__ import annotations

from ferrolb.decisions.assign.address_request import address_request_of
from ferrolb.decisions.assign.condition import (
    POOL_REASONS,
    decide_condition,
    reason_of,
    refusal_text,
)
from ferrolb.decisions.assign.engine import Engine
from ferrolb.decisions.assign.ignored import explain_other_class, meant_annotation
from ferrolb.decisions.assign.near_misses import find_near_misses
from ferrolb.decisions.assign.outcome import Outcome
from ferrolb.decisions.assign.shadow import Shadow
from ferrolb.decisions.assign.urgency import Urgency
from ferrolb.decisions.assign.uses import uses_of_node, uses_of_service
from ferrolb.decisions.ipam import RuleViolation
from ferrolb.model import MESSAGE_LIMIT_BYTES

__all__ = [
    "MESSAGE_LIMIT_BYTES",
    "POOL_REASONS",
    "Engine",
    "Outcome",
    "RuleViolation",
    "Shadow",
    "Urgency",
    "address_request_of",
    "decide_condition",
    "explain_other_class",
    "find_near_misses",
    "meant_annotation",
    "reason_of",
    "refusal_text",
    "uses_of_node",
    "uses_of_service",
]
