"""State machines of the control loop: work queue, backoff, overwrites, reflector, events.

They are pure: they take the time as an argument and return what to do. `platform.kube` sends the
requests.
"""

from __future__ import annotations

from ferrolb.platform.reconcile.backoff import Backoff, Jitter
from ferrolb.platform.reconcile.errors import ReconcileError
from ferrolb.platform.reconcile.events import (
    Admission,
    EventAggregator,
    EventKey,
    EventLimits,
    EventSubject,
    EventWrite,
)
from ferrolb.platform.reconcile.lasting import Recorder
from ferrolb.platform.reconcile.overwrites import CALM_S, Need, Overwrites
from ferrolb.platform.reconcile.queue import Queue
from ferrolb.platform.reconcile.reflector import (
    ListComplete,
    ListPage,
    Page,
    ReflectorState,
    ReflectorTiming,
    Request,
    Watch,
)
from ferrolb.platform.reconcile.retention import Retention

__all__ = [
    "CALM_S",
    "Admission",
    "Backoff",
    "EventAggregator",
    "EventKey",
    "EventLimits",
    "EventSubject",
    "EventWrite",
    "Jitter",
    "ListComplete",
    "ListPage",
    "Need",
    "Overwrites",
    "Page",
    "Queue",
    "ReconcileError",
    "Recorder",
    "ReflectorState",
    "ReflectorTiming",
    "Request",
    "Retention",
    "Watch",
]
