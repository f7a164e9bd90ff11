"""The types that describe how a decision of MetalLB compares with FerroLB's."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from functools import lru_cache
from typing import TYPE_CHECKING, Final

from ferrolb.model import clip

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.diagnostics.compare.rules import Rule
    from ferrolb.model import NodeName

TRANSITION_S: Final = 10.0
"""How long MetalLB may lag behind a cluster change before a difference from it is reported."""

SILENT_S: Final = 70.0
"""How long a difference from MetalLB goes unreported while MetalLB shows no sign of life.

Kubernetes needs up to 55 s to mark the Pods of a dead node, which look healthy until then.
"""

MAX_TEXT_CHARS: Final = 300
"""The length limit for describing MetalLB's or FerroLB's decision, which could name every node."""


class Subject(StrEnum):
    """The kind of decision that is compared between MetalLB and FerroLB."""

    ADDRESS = "address"
    REFUSAL = "refusal"
    CONFIGURATION = "configuration"
    NODE = "node"
    INTERFACES = "interfaces"
    ROUTES = "routes"


class Result(StrEnum):
    """The outcome of comparing a decision of MetalLB with FerroLB's."""

    SAME = "same"
    TRANSITION = "transition"
    DOCUMENTED = "documented"
    UNEXPLAINED = "unexplained"
    NOT_COMPARABLE = "not_comparable"


@dataclass(frozen=True, slots=True, kw_only=True)
class Comparison:
    """One decision of MetalLB, compared with FerroLB's at a single moment."""

    subject: Subject
    metallb: str = ""
    """MetalLB's decision as text; like `ferrolb`, it is empty unless the two differ."""
    ferrolb: str = ""
    rule: Rule | None = None
    obstacle: str = ""
    """Why MetalLB's decision cannot be compared with FerroLB's; empty if it can."""
    nodes: frozenset[NodeName] = frozenset()
    """The nodes whose failure would explain this difference between MetalLB and FerroLB."""
    patience_s: float = TRANSITION_S

    @property
    def result(self) -> Result:
        """Whether MetalLB and FerroLB agree, differ or are not comparable, ignoring delays."""
        if self.obstacle:
            return Result.NOT_COMPARABLE
        if not self.metallb:
            return Result.SAME
        return Result.DOCUMENTED if self.rule else Result.UNEXPLAINED


type Compared = tuple[str, list[Comparison]]
"""An object's name, and how MetalLB's decisions on it compare with ours; none if it is gone."""


@lru_cache
def same(subject: Subject) -> Comparison:
    """Return a comparison in which MetalLB and FerroLB agree."""
    return Comparison(subject=subject)


@lru_cache
def not_comparable(subject: Subject, obstacle: str) -> Comparison:
    """Return a comparison that could not be made, with `obstacle` as the reason."""
    return Comparison(subject=subject, obstacle=obstacle)


def different(
    subject: Subject,
    *,
    metallb: Iterable[object],
    ferrolb: Iterable[object],
    rule: Rule | None = None,
    nodes: Iterable[NodeName] = (),
) -> Comparison:
    """Return a comparison in which MetalLB and FerroLB have these differing values."""
    return Comparison(
        subject=subject,
        metallb=_text(metallb),
        ferrolb=_text(ferrolb),
        rule=rule,
        nodes=frozenset(nodes),
    )


def _text(values: Iterable[object]) -> str:
    return clip(", ".join(sorted(map(str, values))) or "none", MAX_TEXT_CHARS)
