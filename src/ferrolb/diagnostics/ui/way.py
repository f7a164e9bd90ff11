"""The picture of a request's way: client, ARP or route, node, Pods and reply."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.diagnostics.explain import Health, Stage, suspected_stages
from ferrolb.diagnostics.report import Severity, name_some
from ferrolb.model import Endpoints, ServiceKey, array_at, text_at

if TYPE_CHECKING:
    from ferrolb.diagnostics.report import Answer
    from ferrolb.diagnostics.snapshot import Snapshot

_TONES: Final = {"ok": Severity.OK, "fails": Severity.ERROR, "unknown": Severity.UNKNOWN}
"""By the `result` of a step in an answer."""

_RESULTS: Final = {
    Severity.OK: "ok",
    Severity.WARNING: "in doubt",
    Severity.ERROR: "fails",
    Severity.UNKNOWN: "not known",
}

_UNTESTED: Final = {
    Stage.ARRIVAL: (Severity.OK, "announced"),
    Stage.NODE: (Severity.UNKNOWN, "not tested"),
    Stage.POD: (Severity.OK, "ready"),
    Stage.REPLY: (Severity.UNKNOWN, "not tested"),
}
"""What the objects say about a step of a Service without a fault, if no probe has passed it."""


class Box(NamedTuple):
    """One step of the picture, after the client."""

    title: str
    caption: str
    tone: Severity
    result: str
    """What was seen of the step, in words."""


def way_of(answer: Answer, snapshot: Snapshot) -> list[Box]:
    """Return the steps for an answer of `explain`; none unless its Service has an address."""
    details = answer.details
    addresses = [*map(text_at, array_at(details, "addresses"))]
    if not addresses:
        return []
    namespace, _, name = text_at(details, "service").partition("/")
    endpoints = snapshot.endpoints.get(ServiceKey(namespace, name), Endpoints())
    where = f"on {name_some(sorted(endpoints.nodes))}" if endpoints.nodes else ""
    tones = _tones(answer)
    if not (endpoints.has_usable or "EndpointSlice" in snapshot.unread):
        tones[Stage.POD] = Severity.ERROR
        where = "none is ready"
    arrival = next((text_at(step, "step") for step in array_at(details, "steps")), "ARP or route")
    is_sound = details["health"] == Health.NO_FAULT
    seen = {
        stage: _UNTESTED[stage] if is_sound and tone is Severity.UNKNOWN else (tone, _RESULTS[tone])
        for stage, tone in tones.items()
    }
    return [
        Box(arrival[0].upper() + arrival[1:], name_some(addresses), *seen[Stage.ARRIVAL]),
        Box("Node", name_some(map(text_at, array_at(details, "nodes"))), *seen[Stage.NODE]),
        Box("Pods", where, *seen[Stage.POD]),
        Box("Reply", "back to the client", *seen[Stage.REPLY]),
    ]


def _tones(answer: Answer) -> dict[Stage, Severity]:
    """Return what was seen of each step. If none fails, mark those that the verdict suspects."""
    steps = array_at(answer.details, "steps")
    if not steps:  # no node was seen to announce it
        is_failing = answer.details["health"] == Health.FAILING
        arrival = Severity.ERROR if is_failing else Severity.UNKNOWN
        return dict.fromkeys(Stage, Severity.UNKNOWN) | {Stage.ARRIVAL: arrival}
    tones = dict(zip(Stage, (_TONES[text_at(step, "result")] for step in steps), strict=True))
    if Severity.ERROR in tones.values() or answer.details["health"] == Health.NO_FAULT:
        return tones
    suspects = suspected_stages(answer.code)
    unproven = {stage for stage in suspects if tones[stage] is Severity.UNKNOWN}
    return tones | dict.fromkeys(unproven or suspects, Severity.WARNING)
