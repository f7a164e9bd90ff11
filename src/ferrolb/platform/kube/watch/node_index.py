"""Tracks the cached Nodes, ignoring changes that cannot affect which node announces."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from ferrolb.model import EXCLUDE_LABEL, NodeName
from ferrolb.platform import clock
from ferrolb.platform.kube.decoding.speaker_objects import node_from

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.model import Node
    from ferrolb.platform.kube.decoding.speaker_objects import NodeObject
    from ferrolb.platform.kube.watch.cache import Cache, Change


class NodeIndex:
    """The cluster's Nodes with only the labels that selectors use, and which Nodes changed."""

    def __init__(
        self,
        cache: Cache[NodeObject],
        *,
        with_readiness: bool,
        with_cordon: bool = False,
        on_change: Callable[[], None] = lambda: None,
    ) -> None:
        """Create an index that subscribes to the cache of Nodes.

        Without `with_readiness`, every Node counts as ready, and without `with_cordon` as
        schedulable. `on_change` is also called when a network plugin's time to restart is over,
        which no watch reports.
        """
        self._cache = cache
        self._on_change = on_change
        self._with_readiness = with_readiness
        self._with_cordon = with_cordon
        self._labels: frozenset[str] | None = None  # None until `nodes` is called
        self._nodes: dict[NodeName, Node] = {}
        self.changed: set[NodeName] = set()
        """The Nodes that have come, gone or changed since `nodes` was last called."""
        # Counted from the first sight, so a wrong clock or a renewed condition cannot extend it.
        self._plugin_deadlines: dict[NodeName, float] = {}
        self._timer = clock.Timer(self._end_plugin_restarts)
        cache.subscribe(self._follow)

    def nodes(self, labels: frozenset[str]) -> dict[NodeName, Node]:
        """Return all Nodes by name, and reset `changed`.

        Each Node keeps only the labels whose keys are in `labels`, and `EXCLUDE_LABEL`.
        """
        labels |= {EXCLUDE_LABEL}
        if labels != self._labels:
            self._labels = labels
            self._nodes = {node.name: node for node in map(self._reduce, self._cache.values())}
        self.changed = set()
        return self._nodes.copy()

    def _follow(self, change: Change[NodeObject]) -> None:
        if self._labels is not None:
            name = NodeName(change.key.name)
            node = None if change.new is None else self._reduce(change.new)
            if node == self._nodes.get(name):
                return
            if node is None:
                del self._nodes[name]
                self._plugin_deadlines.pop(name, None)
            else:
                self._nodes[name] = node
            self.changed.add(name)
        self._on_change()

    def _reduce(self, obj: NodeObject) -> Node:
        node = node_from(
            obj,
            labels=self._labels,
            with_readiness=self._with_readiness,
            with_cordon=self._with_cordon,
        )
        if obj.plugin_stopped_at is None:
            self._plugin_deadlines.pop(node.name, None)
            return node
        deadline = clock.now() + obj.plugin_restart_left_s(datetime.now(UTC))
        deadline = min(deadline, self._plugin_deadlines.get(node.name, deadline))
        self._plugin_deadlines[node.name] = deadline
        if deadline <= clock.now():
            return node
        self._timer.set_no_later_than(deadline)
        return replace(node, is_plugin_restarting=True)

    def _end_plugin_restarts(self) -> None:
        for name, deadline in self._plugin_deadlines.items():
            if deadline > clock.now():
                self._timer.set_no_later_than(deadline)
            elif self._nodes[name].is_plugin_restarting:
                self._nodes[name] = replace(self._nodes[name], is_plugin_restarting=False)
                self.changed.add(name)
                self._on_change()
