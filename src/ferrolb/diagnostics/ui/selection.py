"""Filters and sorts the list of Services."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any, Final

from ferrolb.diagnostics.explain import State
from ferrolb.diagnostics.report import Severity
from ferrolb.diagnostics.rows import address_order, natural
from ferrolb.diagnostics.ui.search import matching

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from ferrolb.diagnostics.ui.messages import Entry, Selection

_MAX_CHOICES: Final = 200
"""The most values in a filter's menu, by frequency. The browser compares each at an update."""

_WORST_FIRST: Final = (Severity.ERROR, Severity.UNKNOWN, Severity.WARNING, Severity.OK)

_FILTERS: Final[dict[str, Callable[[Entry], Sequence[str]]]] = {
    "state": lambda entry: (entry.state,),
    "pool": lambda entry: (entry.pool,) if entry.pool else (),
    "node": lambda entry: entry.nodes,
    "port": lambda entry: entry.ports,
}
"""By filter name, the function that returns a Service's values for that filter."""

_STATE_LABELS: Final = {state.value: state.label for state in State}
"""Links may name a state as JSON does."""


_ORDERS: Final[dict[str, Callable[[Entry], Sequence[Any]]]] = {
    "name": lambda entry: natural(entry.name),
    "state": lambda entry: [_WORST_FIRST.index(Severity(entry.severity)), entry.state],
    "address": lambda entry: [*map(address_order, entry.addresses)],
    "pool": lambda entry: natural(entry.pool) if entry.pool else [],
    "port": lambda entry: [natural(port)[1:] for port in entry.ports],
    "node": lambda entry: [*map(natural, entry.nodes)],
}
"""By column, the function that returns a row's sort key; it is empty for an empty cell."""


def select(entries: Iterable[Entry], selection: Selection) -> list[Entry]:
    """Return the Service rows that pass the user's filters, sorted; empty cells are always last."""
    found = matching(entries, selection.match)
    for name, values_of in _FILTERS.items():
        if wanted := chosen_value(selection, name):
            found = [entry for entry in found if wanted in values_of(entry)]
    column, is_descending = order_of(selection)
    keyed = [([*_ORDERS[column](entry)], entry) for entry in found]
    keyed.sort(key=lambda pair: pair[0], reverse=is_descending)
    return [entry for _, entry in sorted(keyed, key=lambda pair: not pair[0])]


def chosen_value(selection: Selection, name: str) -> str:
    """Return what the user has chosen in a filter of the Service list."""
    value: str = getattr(selection, name)
    return _STATE_LABELS.get(value, value) if name == "state" else value


def order_of(selection: Selection) -> tuple[str, bool]:
    """Return the column to sort by, and whether the order is descending."""
    column = selection.sort.removeprefix("-")
    return (column, selection.sort != column) if column in _ORDERS else ("name", False)


def choices(entries: Sequence[Entry], selection: Selection) -> dict[str, list[str]]:
    """Return the menu values of each filter of the Service list, always with the chosen one."""
    menus = {}
    for name, values_of in _FILTERS.items():
        counts = Counter(value for entry in entries for value in values_of(entry))
        values = {value for value, _ in counts.most_common(_MAX_CHOICES)}
        menus[name] = sorted((values | {chosen_value(selection, name)}) - {""}, key=natural)
    return menus
