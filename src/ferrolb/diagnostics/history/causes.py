"""Explains logged decisions of controller and speakers, such as the move of an address.

Each cause is a stable code, and a phrase that is printed after "because".
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import REASONS, IsFault, Reason, find_reason
from ferrolb.diagnostics.report import name_some
from ferrolb.model import SubnetAddress, quote_short, quote_some

if TYPE_CHECKING:
    from ferrolb.diagnostics.history.records import Record

_NO_SUCCESSOR: Final = ", and no other node was eligible"

_BEFORE_QUOTE: Final = "of this: "
"""Follows "because" to introduce a logged message verbatim: "because of this: <message>"."""

_REFUSALS: Final = {
    "otherClass": "the loadBalancerClass had changed",
    "noPools": "there was no pool",
    "noSuitablePool": "no pool was suitable",
    "pinnedElsewhere": "the pool was reserved for other Services",
}
"""The controller's reasons that are not among the speakers' `REASONS`."""


def _codes(is_fault: IsFault) -> frozenset[str]:
    return frozenset(reason.code for reason in REASONS if reason.is_fault is is_fault)


FAILURES: Final = _codes(IsFault.ALWAYS)
"""The codes of causes that are a fault even if another node takes the address over."""

INTENDED: Final = _codes(IsFault.NEVER) | {"otherClass"}
"""The codes of causes that are no fault even if the Service is left without an announcement."""


def node_cause(name: str, node: str) -> tuple[str, str]:
    """Return code and "because" phrase for a reason as it is logged, such as `crashed`."""
    reason = find_reason(name)
    return _code_and_phrase(reason, node) if reason else (name, _BEFORE_QUOTE + name)


def _code_and_phrase(reason: Reason, node: str) -> tuple[str, str]:
    return reason.code, reason.phrase.format(node)


def crash_cause(record: Record) -> tuple[str, str]:
    """Return cause code and "because" phrase for an address that left a crashed speaker's node."""
    code, text = node_cause("crashed", record.source)
    return code, text if record.target else text + _NO_SUCCESSOR


def layer2_cause(record: Record, earlier: Record | None) -> tuple[str, str]:
    """Return code and phrase for why the announcing node changed, given the `earlier` change."""
    if not record.target:
        return _unanswered_cause(record)
    if reason := _first_reason_against(record, record.source):
        return _code_and_phrase(reason, record.source)
    if earlier is not None and earlier.reason == "noEndpoints":
        return "announced", "an endpoint was ready"
    former = None if earlier is None else _first_reason_against(earlier, record.target)
    if former and former.word not in record.inputs.facts(record.target):
        return "nodeReturned", former.recovery.format(record.target)
    if record.source in {"", record.target}:
        return "announced", ""
    scores = record.inputs.scores
    if scores.get(record.target, 0) > scores.get(record.source, 0):
        return "preferred", f"an L2Advertisement preferred {record.target}"
    return "elected", f"{record.target} now came first in the election"


def _unanswered_cause(record: Record) -> tuple[str, str]:
    match record.reason:
        case "addressClaimed" if role := SubnetAddress.reported_as(record.text):
            return record.reason, f"the address was {role}"
        case "addressClaimed":
            return record.reason, f"the host {record.text} already used the address"
        case "noNode" if record.inputs.has("noAdvertisement"):
            return (
                "noAdvertisement",
                f"no L2Advertisement applied (pool {quote_short(record.pool)})",
            )
        case "noNode" if reason := _first_reason_against(record, record.source):
            code, text = _code_and_phrase(reason, record.source)
            return code, text + _NO_SUCCESSOR
        case "noNode":
            reasons = {node: _first_reason_against(record, node) for node in record.inputs.nodes}
            texts = name_some(why.phrase.format(node) for node, why in reasons.items() if why)
            return record.reason, "no node was eligible" + (f": {texts}" if texts else "")
        case _:
            return _plain_cause(record)


def route_cause(record: Record) -> tuple[str, str]:
    """Return why a node has withdrawn its routes."""
    if record.reason in {"notOwner", "noMatchingAdvertisement"}:
        return "noAdvertisement", f"no BGPAdvertisement applied (pool {quote_short(record.pool)})"
    return _plain_cause(record)


def refusal_cause(record: Record, *, follows_because: bool = True) -> tuple[str, str]:
    """Return why the controller has assigned no address."""
    inputs = record.inputs
    reason = record.reason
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
    reason = find_reason(record.reason)
    # the controller's other codes may have another meaning, and come with a text
    if reason and (record.kind != "address" or reason.code in INTENDED):
        return _code_and_phrase(reason, record.by)
    return record.reason, _REFUSALS.get(record.reason) or lead + (record.text or record.reason)


def _first_reason_against(record: Record, node: str) -> Reason | None:
    words = record.inputs.facts(node)
    return next((reason for reason in REASONS if reason.word and reason.word in words), None)
