"""The rows of the pools."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ferrolb.decisions.config import BGP_ADVERTISEMENT_KIND, L2_ADVERTISEMENT_KIND, POOL_KIND
from ferrolb.diagnostics.explain import explain_pool
from ferrolb.diagnostics.report import Answer, Severity
from ferrolb.diagnostics.rows.order import natural
from ferrolb.model import array_at, text_at

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.diagnostics.explain import Examination
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import JsonObject, PoolName


@dataclass(frozen=True, slots=True, kw_only=True)
class PoolRow:
    """A pool, and how full it is."""

    name: PoolName
    addresses: tuple[str, ...]
    """The entries in force; as they are written if no version of the pool is."""
    counters: Mapping[int, tuple[int, int]]
    """The assigned and the available addresses by IP version, as far as they are known."""
    state: str
    answer: Answer
    """That of `explain pool`."""

    def as_json(self) -> JsonObject:
        """Return the item of `ferrolb get pools`."""
        has_fault = self.answer.severity is not Severity.OK
        found: JsonObject = {"name": self.name, "addresses": [*self.addresses]}
        for version in (4, 6):
            used, free = self.counters.get(version, (None, None))
            found |= {f"assignedIPv{version}": used, f"availableIPv{version}": free}
        return found | {
            "state": self.state,
            "code": str(self.answer.code) if has_fault else "",
            "why": self.answer.verdict if has_fault else "",
        }


def pool_names(decisions: Decisions) -> list[PoolName]:
    """Return the names of all pools, valid or not, sorted."""
    pools = decisions.pools.pools
    return sorted(sorted({*pools.pools, *pools.invalid}), key=natural)


def pool_row(examination: Examination, name: PoolName) -> PoolRow:
    """Return the row of one of `pool_names`."""
    decisions = examination.decisions
    if pool := decisions.pools.pools.pools.get(name):
        addresses = tuple(entry.text for entry in pool.entries)
    else:
        written = array_at(decisions.snapshot.find(POOL_KIND, name), "spec", "addresses")
        addresses = tuple(map(text_at, written))
    return PoolRow(
        name=name,
        addresses=addresses,
        counters=decisions.assigner.counters.get(name, {}),
        state=_state(decisions, name),
        answer=pool_answer(examination, name),
    )


def pool_answer(examination: Examination, name: PoolName) -> Answer:
    """Return the answer of `explain pool`, or that what it needs could not be read."""
    unread = examination.decisions.snapshot.unread
    kinds = (POOL_KIND, L2_ADVERTISEMENT_KIND, BGP_ADVERTISEMENT_KIND)
    if why := "; ".join(unread[kind] for kind in kinds if kind in unread):
        verdict = f"The answer is not known: {why}."
        return Answer(severity=Severity.UNKNOWN, code="notReadable", verdict=verdict)
    return explain_pool(examination, name)


def _state(decisions: Decisions, name: PoolName) -> str:
    if name in decisions.pools.pools.invalid:
        return "invalid"
    return "full" if decisions.assigner.full_versions(name) else "valid"
