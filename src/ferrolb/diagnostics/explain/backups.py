"""Which nodes send backup routes, and why. Only their speakers know: no status object shows it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.announce import addresses_of
from ferrolb.diagnostics.explain.catalogue import of_bgp

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from ferrolb.decisions.config import BackupFacts
    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import IPAddress, NodeName, ServiceKey


def backup_nodes(decisions: Decisions, ips: Collection[IPAddress]) -> frozenset[NodeName]:
    """Return the nodes that send a backup for one of these addresses, if they send any route."""
    return frozenset(
        node for node, own in decisions.backups.items() if any(each.covers(ips) for each in own)
    )


def backup_routes(decisions: Decisions) -> Iterator[Finding]:
    """Yield a remark for each node that sends backups, and each node that it would give way to."""
    snapshot = decisions.snapshot
    for node, own in sorted(decisions.backups.items()):
        routed = [
            each for key, each in snapshot.services.items() if node in snapshot.bgp.get(key, ())
        ]
        for backup in own:
            keys = sorted(each.key for each in routed if backup.covers(addresses_of(each)))
            if keys:
                yield backup_route(node, backup, keys)


def backup_route(node: NodeName, backup: BackupFacts, keys: Collection[ServiceKey] = ()) -> Finding:
    """Return the remark on one report of a node's speaker."""
    return of_bgp.BACKUP_ROUTE(node=node, service=keys, other=backup.node, why=backup.text)
