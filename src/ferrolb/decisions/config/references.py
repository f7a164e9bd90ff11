"""Checks that the pools, nodes and interfaces named by advertisements and BGPPeers can exist."""

from __future__ import annotations

import re
from functools import cached_property
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.errors import MAX_ERRORS_PER_OBJECT, Issue
from ferrolb.decisions.config.names import explain_name
from ferrolb.model import Operator, label_keys, quote_short, quote_some

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence

    from ferrolb.model import LabelSelector


_INTERFACE: Final = re.compile(r"""[^\s/:,;"'*$<>{}\[\]]{1,15}""")
"""Matches a plausible Linux interface name.

It rejects characters that suggest a mistake, as in `"eth0"`, `eth0,eth1`, `eth*` or `${NIC}`.
"""


class LabelIndex[Name: str]:
    """An index of objects by label, for evaluating many label selectors quickly.

    A cluster with one BGPPeer per node can have thousands of selectors.
    """

    def __init__(self, kind: str, labels: Mapping[Name, Mapping[str, str]]) -> None:
        self.names = frozenset(labels)
        self._kind = kind
        self.labels = labels
        self.used_keys: set[str] = set()
        """The label keys of all selectors that were passed to `select`."""

    def select(self, selectors: Sequence[LabelSelector]) -> frozenset[Name]:
        """Return the objects that match any of the selectors; all of them without selectors."""
        if not selectors:
            return self.names
        self.used_keys |= label_keys(selectors)
        return frozenset(
            name
            for selector in selectors
            for name in self._candidates(selector)
            if selector.matches(self.labels[name])
        )

    def unmatched(self, selectors: Sequence[LabelSelector], field: str) -> list[Issue]:
        """Return a configuration issue if the selectors match nothing in this non-empty index."""
        if not self.names or self.select(selectors):
            return []
        text = (
            f"no {self._kind} has labels that match its {field} ({quote_some(selectors)}); "
            "correct the selector or the labels"
        )
        return [Issue(f"spec.{field}", text)]

    def _candidates(self, selector: LabelSelector) -> Collection[Name]:
        narrowed: list[Collection[Name]] = [self.names]
        for requirement in selector.requirements:
            if requirement.operator in (Operator.IN, Operator.EXISTS):
                by_value = self._by_label.get(requirement.key, {})
                values = requirement.values if requirement.operator is Operator.IN else by_value
                narrowed.append([name for value in values for name in by_value.get(value, ())])
        return min(narrowed, key=len)

    @cached_property
    def _by_label(self) -> Mapping[str, Mapping[str, Sequence[Name]]]:
        """The objects by key and value. One pass serves all selectors, whatever their keys."""
        found: dict[str, dict[str, list[Name]]] = {}
        for name, own in self.labels.items():
            for key, value in own.items():
                found.setdefault(key, {}).setdefault(value, []).append(name)
        return found


def missing_names(
    names: Iterable[str], existing: frozenset[str], *, kind: str, path: str
) -> list[Issue]:
    """Return an issue for each name that no object of this kind has."""
    missing = sorted(set(names) - existing)[:MAX_ERRORS_PER_OBJECT]
    ordered = sorted(existing) if missing else []
    return [
        Issue(
            path,
            f"it names the {kind} {quote_short(name)}, which does not exist in its namespace; "
            f"{explain_name(name, ordered) or 'create it there'}",
        )
        for name in missing
    ]


def impossible_interfaces(names: Iterable[str]) -> list[Issue]:
    """Return a configuration issue for each name that is malformed as an interface name."""
    return [
        Issue(
            "spec.interfaces",
            f"{quote_short(name)} is not an interface name; list each interface by itself, exactly "
            "as `ip link` shows it, without quotes, spaces or patterns",
        )
        for name in sorted(names)
        if not _INTERFACE.fullmatch(name)
    ]
