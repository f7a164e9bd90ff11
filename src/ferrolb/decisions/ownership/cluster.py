"""What one speaker knows about the other nodes: its elections among them, and its duties."""

from __future__ import annotations

from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import judge

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping, Sequence

    from ferrolb.decisions.announce import Judgement, View
    from ferrolb.decisions.ownership.parts import Pass
    from ferrolb.decisions.ownership.speakers import Speakers
    from ferrolb.model import InterfaceRule, IPAddress, MacAddress, NodeName
    from ferrolb.protocols.records import Facts, Port

NEIGHBOURS: Final = 2
"""So many speakers watch each owner, and so many stand in for it on each segment."""

MAX_VIEWS: Final = 64
"""Derived views that are kept; one is needed for each absent owner."""


class Cluster:
    """Answers from the members and their facts, cached until `on_changed`."""

    def __init__(
        self,
        node: NodeName,
        speakers: Speakers,
        facts: Mapping[NodeName, Facts],
        *,
        node_at: Callable[[MacAddress], NodeName | None],
    ) -> None:
        """`node_at` is asked for MAC addresses that no facts name."""
        self._node = node
        self._speakers = speakers
        self._facts = facts
        self._look_up = node_at
        self._view: View | None = None
        self._views: dict[object, View] = {}
        self._by_mac: dict[MacAddress, NodeName] | None = None
        self._stands_in: dict[tuple[NodeName, str], bool] = {}

    def on_changed(self) -> None:
        """The members or their facts have changed."""
        self._views, self._by_mac, self._stands_in = {}, None, {}

    def elect(
        self, run: Pass, *, owner: NodeName | None = None, without: Collection[NodeName] = ()
    ) -> Judgement:
        """Hold the election among the members that are not suspected.

        An `owner` takes part even if its speaker is absent. While its grace lasts, it does not
        count as starting: its node has been serving all along.
        """
        speakers = self._speakers
        if run.view is not self._view or len(self._views) > MAX_VIEWS:
            self._view, self._views = run.view, {}
        if owner in speakers.running and not self._is_returning(owner):
            owner = None
        is_kept = owner is not None and run.now < speakers.grace_end(owner, now=run.now)
        key = (owner, is_kept, frozenset(without))
        if key not in self._views:
            waiting = speakers.present - speakers.running
            waiting = waiting.union(filter(self._is_returning, speakers.running))
            self._views[key] = replace(
                run.view,
                members=speakers.present.difference(without).union([owner] if owner else []),
                fitness=replace(
                    run.view.fitness,
                    starting=waiting - {owner} if is_kept else waiting,
                    knows_failback=True,
                ),
            )
        return judge(run.service, run.endpoints, self._views[key], now=run.now)

    def node_at(self, mac: MacAddress) -> NodeName | None:
        """Return the node that has a MAC address, if that is known."""
        if self._by_mac is None:
            every = self._facts.items()
            self._by_mac = {port.mac: name for name, facts in every for port in facts.ports}
        return self._by_mac.get(mac) or self._look_up(mac)

    def shared_segments(
        self, ports: Sequence[Port], node: NodeName, rule: InterfaceRule
    ) -> Iterator[tuple[Port, Port]]:
        """Yield each of these interfaces with those of a node on its segment that a rule admits."""
        for other in self._ports(node):
            if rule.admits(other.name):
                yield from ((own, other) for own in ports if own.segments & other.segments)

    def neighbour(self, port: Port) -> IPAddress | None:
        """Return the address of a running speaker's node on the segment of an interface."""
        names = sorted(self._speakers.running - {self._node})
        others = (other for name in names for other in self._ports(name))
        found = (other.address_beside(own.ip) for other in others for own in port.addresses)
        return next((ip for ip in found if ip is not None), None)

    def watches(self, owner: NodeName) -> bool:
        """Return whether this speaker is one of the watchers of a node."""
        return len([*islice(self._speakers.after(owner), NEIGHBOURS)]) < NEIGHBOURS

    def stands_in(self, owner: NodeName, port: Port) -> bool:
        """Return whether this speaker stands in for a node on an interface's segment."""
        if (owner, port.name) not in self._stands_in:
            before = (
                name
                for name in self._speakers.after(owner)
                if any(port.segments & other.segments for other in self._ports(name))
            )
            self._stands_in[owner, port.name] = len([*islice(before, NEIGHBOURS)]) < NEIGHBOURS
        return self._stands_in[owner, port.name]

    def _ports(self, node: NodeName) -> Sequence[Port]:
        return self._facts[node].ports if node in self._facts else ()

    def _is_returning(self, node: NodeName | None) -> bool:
        return node is not None and node in self._facts and self._facts[node].is_returning
