"""The forwarding check: finds nodes that run but do not serve. `check` has the overview."""

from __future__ import annotations

from ferrolb.decisions.forwarding.check import ROUND_S, ForwardingCheck
from ferrolb.decisions.forwarding.context import Peer, Target
from ferrolb.decisions.forwarding.jobs import HostQuery, PodQuery, Query, Syn
from ferrolb.decisions.forwarding.rollout import Rollout
from ferrolb.decisions.forwarding.signs import Sign
from ferrolb.decisions.forwarding.texts import cure_of, not_serving, symptom_of

__all__ = [
    "ROUND_S",
    "ForwardingCheck",
    "HostQuery",
    "Peer",
    "PodQuery",
    "Query",
    "Rollout",
    "Sign",
    "Syn",
    "Target",
    "cure_of",
    "not_serving",
    "symptom_of",
]
