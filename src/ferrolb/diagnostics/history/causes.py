"""Explains logged decisions of controller and speakers, such as the move of an address.

Each cause is a stable code, and a phrase that is printed after "because".
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.report import name_some
from ferrolb.model import EXCLUDE_LABEL, quote_short, quote_some

if TYPE_CHECKING:
    from ferrolb.diagnostics.history.records import Record

_NO_SUCCESSOR: Final = ", and no other node was eligible"

_BEFORE_QUOTE: Final = "of this: "
"""Follows "because" to introduce a logged message verbatim: "because of this: <message>"."""

_BACK: Final = "the speaker on {} was back"
_NODE_FACTS: Final = {
    "crashed": ("speakerCrashed", "the speaker on {} had crashed", _BACK),
    "silent": ("speakerSilent", "the speaker on {} was silent", _BACK),
    "stopped": ("speakerStopped", "the speaker on {} was stopped", _BACK),
    "deleted": ("nodeDeleted", "the Node {} was deleted", "the Node {} was created"),
    "notSelected": (
        "notSelected",
        "no L2Advertisement selected {}",
        "an L2Advertisement selected {}",
    ),
    "excludedByLabel": (
        "excludedByLabel",
        f"{{}} had the label {EXCLUDE_LABEL}",
        "{} was no longer excluded by a label",
    ),
    "networkUnavailable": (
        "networkUnavailable",
        "{} had the condition NetworkUnavailable",
        "the network of {} was available again",
    ),
    "noEndpoint": (
        "noLocalEndpoints",
        "{} had no ready endpoint (policy Local)",
        "{} had a ready endpoint",
    ),
    "notReady": ("nodeNotReady", "{} was not ready", "{} was ready again"),
    "noInterface": (
        "noInterface",
        "{} could use none of the advertised interfaces",
        "the interface of {} was usable again",
    ),
    "interfaceFailed": (
        "noInterface",
        "the interface of {} that served the address had failed",
        "the interface of {} was usable again",
    ),
    "notServing": ("nodeNotServing", "{} had failed the forwarding check", "{} served again"),
    "starting": (
        "nodeStarting",
        "the speaker on {} waited for its Node or its service proxy",
        "{} and its service proxy were ready",
    ),
    "maintenance": ("maintenance", "{} was in maintenance", "the maintenance of {} had ended"),
    "terminating": (
        "localEndpointsTerminating",
        "the endpoints on {} were terminating",
        "{} had a ready endpoint",
    ),
}
"""Explanations for address moves, by a node's logged state, such as `crashed`.

Each has a cause code, a phrase for a node in that state, and a phrase for one that has recovered.
If a node is in several states, the first in this table is reported.
"""

_ROUTE_FACTS: Final = {
    "nodeNetworkUnavailable": "networkUnavailable",
    "nodeLabeledExcludeBalancers": "excludedByLabel",
    "nodeInMaintenance": "maintenance",
    "nodeStarting": "starting",
    "nodeNotServing": "notServing",
    "localEndpointsArriving": "noEndpoint",
    "noLocalEndpoints": "noEndpoint",
    "localEndpointsTerminating": "terminating",
}

_REASONS: Final = {
    "notLoadBalancer": "the type was no longer LoadBalancer",
    "classNotHandled": "the loadBalancerClass had changed",
    "otherClass": "the loadBalancerClass had changed",
    "noIPAllocated": "the status had no address",
    "invalidIP": "the address in the status was invalid",
    "ipNotAllowed": "no pool contained the address",
    "sharedIPWithServiceSelector": "an advertisement with serviceSelectors met a shared address",
    "noEndpoints": "no endpoint was ready",
    "conflictingAdvertisements": "BGPAdvertisements had different localPref values",
    "noPeer": "no BGPPeer could take the route",
    "noPools": "there was no pool",
    "noSuitablePool": "no pool was suitable",
    "pinnedElsewhere": "the pool was reserved for other Services",
}

FAILURES: Final = frozenset(
    {"speakerCrashed", "speakerSilent", "cutOff", "partition", "noInterface", "nodeNotReady"}
)
"""The cause codes for an address move forced by a failure, such as a crash of the old speaker."""


def node_cause(fact: str, node: str) -> tuple[str, str]:
    """Return a cause code and a "because" phrase for a node's logged state, such as `crashed`."""
    code, text, _ = _NODE_FACTS[fact]
    return code, text.format(node)


def crash_cause(record: Record) -> tuple[str, str]:
    """Return cause code and "because" phrase for an address that left a crashed speaker's node."""
    code, text = node_cause("crashed", record.source)
    return code, text if record.target else text + _NO_SUCCESSOR


def layer2_cause(record: Record, earlier: Record | None) -> tuple[str, str]:
    """Return code and phrase for why the announcing node changed, given the `earlier` change."""
    if not record.target:
        return _unanswered_cause(record)
    if fact := _first_fact(record, record.source):
        return node_cause(fact, record.source)
    if earlier is not None and earlier.reason == "noEndpoints":
        return "announced", "an endpoint was ready"
    fact = "" if earlier is None else _first_fact(earlier, record.target)
    if fact and fact not in record.inputs.facts(record.target):
        return "nodeReturned", _NODE_FACTS[fact][2].format(record.target)
    if record.source in {"", record.target}:
        return "announced", ""
    scores = record.inputs.scores
    if scores.get(record.target, 0) > scores.get(record.source, 0):
        return "preferred", f"an L2Advertisement preferred {record.target}"
    return "elected", f"{record.target} now came first in the election"


def _unanswered_cause(record: Record) -> tuple[str, str]:
    match record.reason:
        case "addressClaimed":
            return record.reason, f"the host {record.text} already used the address"
        case "noInterface":
            return node_cause(record.reason, record.by)
        case "noNode" if record.inputs.has("noAdvertisement"):
            return (
                "noAdvertisement",
                f"no L2Advertisement applied (pool {quote_short(record.pool)})",
            )
        case "noNode" if fact := _first_fact(record, record.source):
            code, text = node_cause(fact, record.source)
            return code, text + _NO_SUCCESSOR
        case "noNode":
            facts = ((_first_fact(record, node), node) for node in record.inputs.nodes)
            texts = name_some(node_cause(fact, node)[1] for fact, node in facts if fact)
            return record.reason, "no node was eligible" + (f": {texts}" if texts else "")
        case _:
            return _plain_cause(record)


def route_cause(record: Record) -> tuple[str, str]:
    """Return why a node has withdrawn its routes."""
    if record.reason in {"notOwner", "noMatchingAdvertisement"}:
        return "noAdvertisement", f"no BGPAdvertisement applied (pool {quote_short(record.pool)})"
    if record.reason in _ROUTE_FACTS:
        return node_cause(_ROUTE_FACTS[record.reason], record.by)
    return _plain_cause(record)


def refusal_cause(record: Record, *, follows_because: bool = True) -> tuple[str, str]:
    """Return why the controller has assigned no address."""
    inputs, reason = record.inputs, record.reason
    requested = ", ".join(inputs.request.ips)
    full = [name for name, pool in inputs.pools.items() if pool.full]
    if reason in {"noFreeAddress", "sharingRefused", "portInUse"} and full:
        sharing = "" if reason == "noFreeAddress" else ", and none could be shared"
        return reason, f"no address was free in pool {quote_some(full)}{sharing}"
    if reason == "notInPool" and requested:
        return reason, f"no pool contained the requested address {requested}"
    if reason in {"addressInUse", "sharingRefused", "portInUse"} and inputs.holders:
        how = "with the same port" if reason == "portInUse" else "and sharing was not allowed"
        return reason, f"{name_some(inputs.holders)} had the requested address {requested}, {how}"
    return _plain_cause(record, _BEFORE_QUOTE if follows_because else "")


def _plain_cause(record: Record, lead: str = _BEFORE_QUOTE) -> tuple[str, str]:
    return record.reason, _REASONS.get(record.reason) or lead + (record.text or record.reason)


def _first_fact(record: Record, node: str) -> str:
    facts = record.inputs.facts(node)
    return next((fact for fact in _NODE_FACTS if fact in facts), "")
