"""Advice to delete an object. It first predicts what that costs, as `ferrolb plan` does."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final
from weakref import WeakKeyDictionary

from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.remedy import Remedy
from ferrolb.diagnostics.forecast import Change, Comparison, EffectCode, Step, Target
from ferrolb.diagnostics.report import advice, command, name_some
from ferrolb.model import Endpoints, quote_some

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.snapshot import Decisions, Snapshot
    from ferrolb.model import ObjectRef, ServiceKey

_MAX_DELETIONS: Final = 3
"""The most objects in one remedy, which has to fit the screen. Each costs a forecast."""

_LOSSES: Final = {
    EffectCode.ADDRESS_LOST: "takes the address of {}",
    EffectCode.ADDRESS_CHANGED: "changes the address of {}",
    EffectCode.ANNOUNCEMENT_LOST: "ends the announcement of {}",
    EffectCode.ADDRESS_MOVED: "moves {} to other nodes or BGPPeers",
}

_KNOWN: Final = WeakKeyDictionary["Decisions", dict[object, tuple[str, ...]]]()
"""The losses by cluster and deleted objects. Each Service of an invalid pool asks for the same."""


def with_deletion_advice(
    decisions: Decisions, found: Finding, leftovers: Sequence[ObjectRef]
) -> Finding:
    """Add the advice to delete the objects that an invalid one may be meant to replace.

    The finding's text suggests it only if no Service would notice.
    """
    refs = tuple(leftovers[:_MAX_DELETIONS])
    if not refs:
        return found
    names = quote_some([ref.name for ref in refs])
    losses = losses_without(decisions, refs)
    if losses is None:
        targets = (f"--delete={ref.kind.lower()}/{ref.name}" for ref in refs)
        lines = (
            advice(f"or, if {names} is no longer needed, see what its deletion would cost:"),
            command("ferrolb", "plan", *targets),
        )
        return replace(found, do=(*found.do, *lines))
    commands = tuple(kubectl.run("delete", ref) for ref in refs)
    if losses:
        opening = f"or delete {names}, but this"
        return replace(found, do=(*found.do, *Remedy(commands, losses).lines(opening)))
    return replace(
        found,
        text=f"{found.text}; delete {names} if no longer needed",
        do=(*found.do, *(advice(f"or, if it is no longer needed: {line}") for line in commands)),
    )


def losses_without(decisions: Decisions, refs: tuple[ObjectRef, ...]) -> tuple[str, ...] | None:
    """Return what other Services would lose if these objects were deleted, as side effects.

    Return None if too little of the cluster has been read to know that.
    """
    snapshot = decisions.snapshot
    if not snapshot.has_all_services or "Node" in snapshot.unread:
        return None
    known = _KNOWN.setdefault(decisions, {})
    if refs not in known:
        known[refs] = _predict_losses(snapshot, refs)
    return known[refs]


def _predict_losses(snapshot: Snapshot, refs: Sequence[ObjectRef]) -> tuple[str, ...]:
    """A Service whose endpoints were not read is assumed to have some on each node."""
    anywhere = Endpoints(has_usable=True, nodes=frozenset(snapshot.nodes))
    endpoints = {**dict.fromkeys(snapshot.services, anywhere), **snapshot.endpoints}
    steps = tuple(Step(Target(ref.kind, ref.namespace, ref.name)) for ref in refs)
    change = Change(steps=steps, endpoints={}, drained=frozenset(), problems=(), unknown=())
    losers: dict[EffectCode, list[ServiceKey]] = {}
    for effect in Comparison(replace(snapshot, endpoints=endpoints), change).effects():
        losers.setdefault(effect.code, []).append(effect.key)
    return tuple(
        text.format(name_some(losers[code])) for code, text in _LOSSES.items() if code in losers
    )
