"""Which interfaces an address lacks, and which changes of a node matter."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection

    from ferrolb.model import InterfaceRule, IPAddress, Node


def unusable(
    addresses: tuple[IPAddress, ...], rule: InterfaceRule, existing: Collection[str]
) -> tuple[IPAddress, ...]:
    """Return all the addresses if none of the rule's interfaces exists, otherwise none.

    They count as not announced: no responder, no `nodeAssigned`, no metric, no status.
    """
    if rule.names is None or not rule.names.isdisjoint(existing):
        return ()
    return addresses


def node_matters(old: Node | None, new: Node | None) -> bool:
    """Return whether a change of a Node can change a decision; None stands for a node not there.

    Nodes are updated every few seconds; heartbeats, taints and cordons are no matter.
    """
    if old is None or new is None:
        return old is not new
    return old != new
