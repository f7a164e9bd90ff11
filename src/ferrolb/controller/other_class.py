"""Reports Services that have our annotations, another loadBalancerClass, and no address."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.assign import explain_other_class
from ferrolb.model import EventNote, EventType, ServiceKey, is_served
from ferrolb.platform.kube import find_subject, service_from
from ferrolb.platform.runtime import UnannouncedWarner

if TYPE_CHECKING:
    import asyncio

    from ferrolb.platform.kube import Cache, Change, EventRecorder, ServiceObject

REASON: Final = "OtherLoadBalancerClass"


async def report_other_classes(
    services: Cache[ServiceObject], recorder: EventRecorder, *, lb_class: str, turn: asyncio.Event
) -> None:
    """Warn of Services with our annotations, another loadBalancerClass and no address.

    The other load balancer has 10 s to assign one before the event is sent. Runs until cancelled.
    """

    def is_other(obj: ServiceObject | None) -> bool:
        spec = None if obj is None else obj.spec
        return spec is not None and not is_served(spec.loadBalancerClass, lb_class)

    def explain(key: ServiceKey) -> str | None:
        obj = services.get(key)
        return None if obj is None else explain_other_class(service_from(obj), lb_class)

    def on_change(change: Change[ServiceObject]) -> None:
        if is_other(change.old) or is_other(change.new):
            reporter.on_service(change)
            reporter.look_at([ServiceKey(*change.key)])

    reporter = UnannouncedWarner(
        explain=explain,
        subject=lambda key: find_subject(services, key),
        recorder=recorder,
        turn=turn,
        note=lambda text: EventNote(EventType.WARNING, REASON, text),
    )
    services.subscribe(on_change)
    reporter.look_at(ServiceKey(*key) for key in services if is_other(services.get(key)))
    while True:
        await reporter.wait()
        await reporter.look()
        reporter.tell()
