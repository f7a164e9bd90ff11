"""The order in which a speaker starts, once it has the other speakers' records."""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.decisions.failover.machine import Ownership


class StartStep(Enum):
    """What a starting speaker has to do next."""

    RECALL_OWNERS = auto()
    """Pass what the ServiceL2Status objects say to `Ownership.on_reported`."""
    DECIDE_ALL = auto()
    """Begin to evaluate Services, and wait until each has had its turn."""
    REPORT_START = auto()
    """Tell the other speakers whether this node is ready, and wait until elections use that."""


def start_steps(machine: Ownership) -> Iterator[StartStep]:
    """Yield the steps of a start; finish each before taking the next.

    Deciding comes first if an address has an owner: once told, the others rely on this speaker to
    answer and to stand in. Otherwise it comes last, because the report changes every election.
    """
    if not machine.is_plain:
        yield StartStep.RECALL_OWNERS
    decides_first = not machine.is_plain and bool(machine.records)
    if decides_first:
        yield StartStep.DECIDE_ALL
    yield StartStep.REPORT_START
    machine.on_start_reported()
    if not decides_first:
        yield StartStep.DECIDE_ALL
    machine.on_decided()
