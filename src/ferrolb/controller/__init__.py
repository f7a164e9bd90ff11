"""The controller: watches Services and pools, assigns addresses, writes status and events.

This package starts the parts in order and connects watches to queues. `decisions.assign` makes the
decisions, and `platform.kube` sends the requests.
"""

from __future__ import annotations

from ferrolb.controller.options import ControllerOptions
from ferrolb.controller.program import run_controller
from ferrolb.controller.webhook_only import run_bystander

__all__ = ["ControllerOptions", "run_bystander", "run_controller"]
