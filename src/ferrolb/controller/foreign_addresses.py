"""Tells the allocator which addresses Nodes and other hosts use; it assigns those last."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import read_used_addresses
from ferrolb.model import NodeName, ServiceKey, parse_address

if TYPE_CHECKING:
    from ferrolb.controller.signals import Signals
    from ferrolb.controller.watches import Watches
    from ferrolb.decisions.assign import Engine
    from ferrolb.platform.kube import Cache, Change, NodeObject, RawObject

STILL_NEW: Final = timedelta(hours=1)
"""For so long after a Service's creation, what the previous controller chose is replaced too.

During an installation, the controller may restart before any speaker runs.
"""


class NodeAddresses:
    """Passes the Nodes' own IPs to the allocator, which avoids them; none if RBAC hides Nodes."""

    def __init__(self, nodes: Cache[NodeObject], engine: Engine, signals: Signals) -> None:
        self._nodes = nodes
        self._engine = engine
        self._signals = signals

    def load(self) -> None:
        """Pass all Nodes' IPs to the allocator; to be called before anything is assigned."""
        for obj in self._nodes.values():
            self._set(obj.metadata.name, obj.addresses)

    def on_change(self, change: Change[NodeObject]) -> None:
        """Notify the allocator of a Node that came, went, or has other addresses."""
        before = () if change.old is None else change.old.addresses
        after = () if change.new is None else change.new.addresses
        if before != after:
            self._set(change.key.name, after)

    def _set(self, name: str, addresses: tuple[str, ...]) -> None:
        parsed = [parse_address(text) for text in addresses]
        self._signals.wake(self._engine.set_node(NodeName(name), parsed))


def load_reports(watches: Watches, engine: Engine) -> None:
    """At takeover, resume replacing new Services' addresses that speakers find to be in use."""
    # the API writes all times in one format, in UTC
    since = f"{datetime.now(UTC) - STILL_NEW:%Y-%m-%dT%H:%M:%SZ}"
    engine.adopt_choices(
        ServiceKey(obj.metadata.namespace, obj.metadata.name)
        for obj in watches.services.values()
        if (obj.last_addresses or obj.condition) and (obj.metadata.creationTimestamp or "") >= since
    )
    for state in watches.speaker_states.values():
        for ip, mac in read_used_addresses(state.content).items():
            engine.set_host(ip, mac)


def apply_report(change: Change[RawObject], engine: Engine) -> set[ServiceKey]:
    """Tell the allocator which IPs a speaker saw other hosts use; return Services to requeue."""
    before, after = (
        {} if state is None else read_used_addresses(state.content)
        for state in (change.old, change.new)
    )
    woken: set[ServiceKey] = set()
    for ip in before.keys() ^ after.keys():
        woken |= engine.set_host(ip, after.get(ip))
    return woken
