"""The rows of the pools."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ferrolb.decisions.announce import addresses_of
from ferrolb.decisions.config import BGP_ADVERTISEMENT_KIND, L2_ADVERTISEMENT_KIND, POOL_KIND
from ferrolb.diagnostics.explain import explain_pool
from ferrolb.diagnostics.report import Answer, Severity
from ferrolb.diagnostics.rows.order import natural
from ferrolb.model import array_at, object_at, text_at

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
    namespaces: frozenset[str] | None
    """The namespaces that may use it; None: all."""
    auto_assign: bool
    max_per_namespace: int | None
    state: str
    answer: Answer
    """That of `explain pool`."""

    def is_open_to(self, namespace: str) -> bool:
        """Return whether Services of a namespace may get new addresses from it."""
        return self.state != "retired" and (self.namespaces is None or namespace in self.namespaces)

    def as_json(self) -> JsonObject:
        """Return the item of `ferrolb get pools`."""
        has_fault = self.answer.severity is not Severity.OK
        found: JsonObject = {"name": self.name, "addresses": [*self.addresses]}
        for version in (4, 6):
            used, free = self.counters.get(version, (None, None))
            found |= {f"assignedIPv{version}": used, f"availableIPv{version}": free}
        return found | {
            "namespaces": None if self.namespaces is None else [*sorted(self.namespaces)],
            "autoAssign": self.auto_assign,
            "maxPerNamespace": self.max_per_namespace,
            "state": self.state,
            "code": str(self.answer.code) if has_fault else "",
            "why": self.answer.verdict if has_fault else "",
        }


def pool_names(decisions: Decisions) -> list[PoolName]:
    """Return the names of all pools, valid or not, sorted."""
    pools = decisions.pools.pools
    return sorted(sorted({*pools.pools, *pools.invalid}), key=natural)


def addresses_by_pool(decisions: Decisions, namespace: str) -> Counter[PoolName | None]:
    """Return how many addresses of each pool a namespace has, in its fuller IP family."""
    services = decisions.snapshot.services.values()
    ips = {ip for each in services if each.key.namespace == namespace for ip in addresses_of(each)}
    v4, v6 = (
        Counter(decisions.view.index.pool_of([ip]) for ip in ips if ip.version == version)
        for version in (4, 6)
    )
    return v4 | v6


def pool_row(examination: Examination, name: PoolName) -> PoolRow:
    """Return the row of one of `pool_names`."""
    decisions = examination.decisions
    written = object_at(decisions.snapshot.find(POOL_KIND, name), "spec")
    if pool := decisions.pools.pools.pools.get(name):
        addresses = tuple(entry.text for entry in pool.entries)
        namespaces: frozenset[str] | None = pool.allocation.namespaces if pool.allocation else None
    else:
        addresses = tuple(map(text_at, array_at(written, "addresses")))
        named = array_at(written, "serviceAllocation", "namespaces")
        namespaces = frozenset(map(text_at, named)) or None
    return PoolRow(
        name=name,
        addresses=addresses,
        counters=decisions.assigner.counters.get(name, {}),
        namespaces=namespaces,
        auto_assign=pool.auto_assign if pool else written.get("autoAssign") is not False,
        max_per_namespace=pool.rules.max_per_namespace if pool else None,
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
    if decisions.pools.pools.pools[name].rules.is_retired:
        return "retired"
    return "full" if decisions.assigner.full_versions(name) else "valid"
