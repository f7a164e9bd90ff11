"""The four steps of a request to an announced Service, and the findings that belong to each."""

from __future__ import annotations

from enum import Enum, StrEnum, auto
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.diagnostics.explain.catalogue import (
    of_failover,
    of_layer2,
    of_nodes,
    of_pools,
    of_replies,
    of_requests,
    of_services,
)
from ferrolb.diagnostics.report import Cause

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.model import JsonObject


class Stage(Enum):
    """A part of a request's way, in order."""

    ARRIVAL = auto()
    """ARP, NDP or a route leads the request to a node."""
    NODE = auto()
    """The node's firewall, service proxy and Pod network pass it on."""
    POD = auto()
    REPLY = auto()


class Result(StrEnum):
    """What was seen of a step."""

    OK = "ok"
    FAILS = "fails"
    UNKNOWN = "not known"


class Step(NamedTuple):
    """One step for output."""

    name: str
    result: Result

    def as_json(self) -> JsonObject:
        """Return it as an item of `steps` in the output of `-o json`."""
        return {"step": self.name, "result": self.result.name.lower()}


_HEADINGS: Final = {Result.FAILS: "fails", Result.OK: "works", Result.UNKNOWN: "not tested"}

_PHRASES: Final = {
    "ARP": "the client's ARP",
    "NDP": "the client's NDP",
    "route": "the route to the node",
    "node": "forwarding in the node",
    "Pod": "the Pod",
    "reply": "the way back",
}


def steps_line(steps: Iterable[Step]) -> Cause:
    """Return all steps in one line, grouped by their results, with the bad news first."""
    names: dict[Result, list[str]] = {result: [] for result in _HEADINGS}
    for step in steps:
        names[step.result].append(_PHRASES.get(step.name, step.name))
    parts = (f"{_HEADINGS[result]}: {', '.join(own)}" for result, own in names.items() if own)
    return Cause("steps", "; ".join(parts))


BROKEN_BY: Final = {
    of_layer2.CLAIMED.code: Stage.ARRIVAL,
    of_layer2.NO_INTERFACE.code: Stage.ARRIVAL,
    of_layer2.NO_NDP.code: Stage.ARRIVAL,
    of_layer2.SOCKET_NOT_OPENED.code: Stage.ARRIVAL,
    of_layer2.WRONG_INTERFACE.code: Stage.ARRIVAL,
    of_nodes.NOT_SERVING.code: Stage.NODE,
    of_services.NO_TARGET_PORT.code: Stage.POD,
}
"""The step that fails if a Service has an error with this code."""

MAY_BREAK: Final[dict[str, set[Stage]]] = {
    **{code: {stage} for code, stage in BROKEN_BY.items()},
    of_layer2.NO_CARRIER.code: {Stage.ARRIVAL},
    of_layer2.NO_STRICT_ARP.code: {Stage.ARRIVAL},
    of_layer2.OUTSIDE_SUBNETS.code: {Stage.ARRIVAL},
    of_pools.NOT_ON_LAYER2.code: {Stage.ARRIVAL},
    of_layer2.NO_FORWARDING.code: {Stage.NODE},
    of_layer2.RP_FILTER_WITHOUT_ADDRESS.code: {Stage.NODE},
    of_layer2.STRICT_RP_FILTER.code: {Stage.NODE},
    of_services.NETWORK_POLICY.code: {Stage.NODE, Stage.POD},
    of_services.TARGET_PORT_NOT_DECLARED.code: {Stage.POD},
    of_failover.ENDPOINT_ON_SILENT_NODE.code: {Stage.NODE, Stage.POD},
    of_replies.ASYMMETRIC.code: {Stage.REPLY},
    of_replies.NOT_ROUTED.code: {Stage.REPLY},
    of_replies.LOCAL_OFF_BRIDGE.code: {Stage.NODE, Stage.POD, Stage.REPLY},
}
"""The steps whose failure a finding with this code can explain."""

OF_ROUTED_CLIENTS: Final = frozenset(
    entry.code
    for entry in (
        of_layer2.RP_FILTER_WITHOUT_ADDRESS,
        of_layer2.STRICT_RP_FILTER,
        of_replies.ASYMMETRIC,
    )
)
"""Findings that do not concern a client in the subnet of the interface that they name."""


def suspected_stages(code: str) -> set[Stage]:
    """Return the steps to which a verdict with this code points."""
    if code == of_requests.PROBES_UNANSWERED.code:
        return {Stage.NODE, Stage.POD}
    return MAY_BREAK.get(code, set())
