"""Reports advertisements and BGPPeers that are invalid, misplaced or without effect.

Speakers use these objects, but the controller sends the events: once, not once per node.
"""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import TYPE_CHECKING

from ferrolb.controller.misplaced import misplaced_remarks
from ferrolb.decisions.config import (
    BFD_PROFILE_KIND,
    BGP_ADVERTISEMENT_KIND,
    PEER_KIND,
    ConfigRemark,
    review_configuration,
    stray_annotations,
)
from ferrolb.model import NodeName, ObjectRef
from ferrolb.platform.kube import NAMESPACES, NODES, NamespaceObject, is_selected_anew, node_from
from ferrolb.platform.runtime import ObjectEvents, report_lasting

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ferrolb.controller.watches import Watches
    from ferrolb.decisions.config import Review
    from ferrolb.platform.kube import Change, EventRecorder, NodeObject, RawObject
    from ferrolb.platform.runtime import Finding


class ConfigurationReviewer:
    """Looks for invalid or ineffective advertisements and BGPPeers after each change."""

    def __init__(
        self,
        watches: Watches,
        recorder: EventRecorder,
        *,
        on_review: Callable[[Review], None],
        on_remarks: Callable[[], None],
    ) -> None:
        """Create a reviewer of the configuration objects in `watches`.

        `on_review` gets each validation result; `on_remarks` is called when the warnings change.
        """
        self._watches = watches
        self._annotated = ((NODES, watches.nodes), (NAMESPACES, watches.namespaces))
        self._events = ObjectEvents([*watches.sources(), *self._annotated], recorder)
        self._on_review = on_review
        self._on_remarks = on_remarks
        self._changed = asyncio.Event()
        self._remarks: list[ConfigRemark] = []
        self._node_labels: frozenset[str] = frozenset()  # that the last review has read

    def remarks(self) -> Sequence[ConfigRemark]:
        """Return the configuration warnings to publish in the controller's ConfigurationState.

        Errors are left out, because the speakers report those.
        """
        return self._remarks

    async def run(self) -> None:
        """Recheck the configuration after each change, until cancelled.

        Call it only after the caches of pools and Nodes have been filled.
        """
        watches = self._watches
        watches.nodes.subscribe(self._on_node)
        watches.nodes.subscribe(self._on_annotated)
        watches.namespaces.subscribe(self._on_annotated)
        for cache in (
            watches.pools,
            watches.legacy_pools,
            watches.communities,
            watches.l2_advertisements,
            watches.bgp_advertisements,
            watches.bgp_peers,
            watches.bfd_profiles,
        ):
            cache.subscribe(self._on_object)
            await cache.synced.wait()
        for cache in watches.elsewhere.values():
            cache.subscribe(self._on_object)
        await report_lasting(self._changed, find=self._find, report=self._report)

    def _on_object(self, change: Change[RawObject]) -> None:
        before, after = (obj and "status" in obj.content for obj in (change.old, change.new))
        if is_selected_anew(change) or before != after:
            self._changed.set()

    def _on_node(self, change: Change[NodeObject]) -> None:
        before, after = (
            None if node is None else node_from(node, labels=self._node_labels).labels
            for node in (change.old, change.new)
        )
        if before != after:
            self._changed.set()

    def _on_annotated(self, change: Change[NodeObject] | Change[NamespaceObject]) -> None:
        before = () if change.old is None else change.old.unknown_annotations
        if before != (() if change.new is None else change.new.unknown_annotations):
            self._changed.set()

    def _stray_annotations(self) -> list[ConfigRemark]:
        """Return warnings for misspelt or misplaced FerroLB annotations on Nodes and Namespaces."""
        return [
            ConfigRemark(
                object=ObjectRef(resource.kind, "", obj.metadata.name),
                path=issue.path,
                message=issue.message,
            )
            for resource, cache in self._annotated
            for obj in cache.values()
            for issue in stray_annotations(resource.kind, obj.unknown_annotations)
        ]

    def _find(self) -> Sequence[Finding]:
        watches = self._watches
        optional = {PEER_KIND: watches.bgp_peers, BFD_PROFILE_KIND: watches.bfd_profiles}
        review = review_configuration(
            watches.configuration_objects(),
            node_labels={
                NodeName(node.metadata.name): node.metadata.labels or {}
                for node in watches.nodes.values()
            },
            incomplete_kinds={
                kind for kind, cache in optional.items() if cache.is_absent or cache.is_polled
            },
            accepted=watches.restored(PEER_KIND, BGP_ADVERTISEMENT_KIND).bgp,
        )
        review = replace(review, remarks=(*review.remarks, *misplaced_remarks(watches)))
        self._node_labels = review.node_labels
        self._on_review(review)
        return (*review.errors, *review.remarks, *self._stray_annotations())

    def _report(self, findings: Sequence[Finding]) -> None:
        self._events.tell(findings)
        remarks = [finding for finding in findings if isinstance(finding, ConfigRemark)]
        if remarks != self._remarks:
            self._remarks = remarks
            self._on_remarks()
