"""What becomes of a Service: its addresses, its events, and which Services that wakes.

Here belong requests, legality, order of steps and event texts. Address ownership is `ipam`'s;
reading and writing is the controller's.
"""

from __future__ import annotations

from ferrolb.converge.condition import decide_condition, reason_of
from ferrolb.converge.engine import Engine
from ferrolb.converge.ignored import explain_other_class, meant_annotation
from ferrolb.converge.notes import MESSAGE_LIMIT_BYTES
from ferrolb.converge.outcome import Outcome
from ferrolb.converge.shadow import Shadow
from ferrolb.converge.urgency import Urgency
from ferrolb.converge.uses import uses_of_node, uses_of_service
from ferrolb.converge.wish import wish_of

__all__ = [
    "MESSAGE_LIMIT_BYTES",
    "Engine",
    "Outcome",
    "Shadow",
    "Urgency",
    "decide_condition",
    "explain_other_class",
    "meant_annotation",
    "reason_of",
    "uses_of_node",
    "uses_of_service",
    "wish_of",
]
