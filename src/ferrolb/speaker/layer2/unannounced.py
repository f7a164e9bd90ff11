"""Warns about a Service that no node announces although the configuration allows it.

The controller reports causes in the configuration, but it may not read EndpointSlices.
Every speaker sees the other causes, such as missing endpoints, so only one
reports them: the first FerroLB speaker in the gossip, by name. In a partition each side has such a
reporter, and their reports merge into one event.

Before it reports that a node has no speaker, the reporter lists the speakers' Pods: a speaker on
the other side of a partition still announces.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import (
    NO_JOINT_ELECTION,
    Sharers,
    Unannounced,
    UnannouncedReason,
    View,
    WarningDelays,
    find_unannounced,
)
from ferrolb.model import NodeName, ServiceKey
from ferrolb.platform import clock
from ferrolb.platform.kube import ApiError, announced_service_from, find_subject, half_to_full
from ferrolb.platform.reconcile import Backoff
from ferrolb.platform.runtime import UnannouncedWarner

if TYPE_CHECKING:
    import asyncio
    from collections.abc import Awaitable, Callable, Collection, Iterable

    from ferrolb.platform.kube import (
        AnnouncedServiceObject,
        Cache,
        Change,
        EventRecorder,
        PodObject,
    )

ASKING: Final = Backoff(base_s=5.0, cap_s=300.0)
"""Backoff for listing speakers' Pods, to confirm that a node absent from the gossip has none.

The list is repeated because a Pod's status shows a speaker's exit only after a second or two. The
delay grows because, while the gossip is blocked, every speaker keeps listing the Pods.
"""


class UnannouncedReporter:
    """Warns about Services that no node announces; only one speaker at a time does so."""

    def __init__(
        self,
        *,
        node: NodeName,
        services: Cache[AnnouncedServiceObject],
        sharers: Sharers,
        recorder: EventRecorder,
        turn: asyncio.Event,
        list_speakers: Callable[[], Awaitable[Collection[PodObject]]] | None,
    ) -> None:
        """Create the reporter of unannounced Services; it is silent until this speaker is chosen.

        `list_speakers` returns the speakers' Pods, and may raise `ApiError`. It is None if the
        gossip is disabled.
        """
        self._node = node
        self._services = services
        self._sharers = sharers
        self._list_speakers = list_speakers
        self._warner = UnannouncedWarner(
            explain=self._explain,
            subject=lambda key: find_subject(services, key),
            recorder=recorder,
            turn=turn,
            silences=WarningDelays(is_steady=True),
        )
        self._view = View()
        # a reason that this view gives holds for any set of members
        self._view_without_gossip = self._view
        # nodes whose speaker's Pod works, whether or not the gossip knows that speaker
        self._working: frozenset[NodeName] = frozenset()
        # the view in which these nodes are members too
        self._view_by_pods = self._view
        # Services that are unannounced only because the gossip shows no speaker on some node
        self._lacking_speaker: set[ServiceKey] = set()
        # lists of Pods since the members last changed
        self._asked = 0
        self._ask_at = float("-inf")
        # members that report nothing
        self._others: frozenset[NodeName] = frozenset()
        self._is_reporter = False

    def reasons(self) -> Iterable[UnannouncedReason]:
        """Return the reason of each unannounced Service that this speaker reports."""
        return self._warner.reasons()

    def set_others(self, others: frozenset[NodeName]) -> None:
        """Leave these members out when choosing the reporter: MetalLB's speakers do not report."""
        if others != self._others:
            self._others = others
            self._choose()

    def set_view(self, view: View) -> None:
        """Find unannounced Services by this snapshot of configuration, nodes and speakers."""
        if view.members != self._view.members:
            self._asked = 0
            self._ask_at = float("-inf")
        self._view = view
        self._view_without_gossip = replace(view, members=None)
        self._view_by_pods = self._view_with_working_nodes()
        self._lacking_speaker.clear()
        self._choose()

    def on_service(self, change: Change[AnnouncedServiceObject]) -> None:
        """Check again whether any node announces a Service that has changed."""
        self._warner.on_service(change)
        self.on_endpoints(ServiceKey(*change.key))

    def on_endpoints(self, key: ServiceKey) -> None:
        """Check again whether any node announces a Service whose endpoints have changed."""
        if self._is_reporter:
            self._warner.look_at([key])

    async def run(self) -> None:
        """Warn about changed Services that no node announces, until cancelled."""
        while True:
            await self._warner.wait(until=self._ask_at if self._lacking_speaker else None)
            await self._warner.look()
            if self._lacking_speaker and self._ask_at <= clock.now():
                await self._ask()
                await self._warner.look()
            self._warner.tell()

    async def _ask(self) -> None:
        """List the speakers' Pods, to find speakers that run but are missing from the gossip."""
        self._asked += 1
        self._ask_at = clock.now() + ASKING.delay_s(self._asked, half_to_full)
        try:
            pods = () if self._list_speakers is None else await self._list_speakers()
        except ApiError:
            working = frozenset(self._view.nodes)  # unknown, so assume that all work
        else:
            working = frozenset(NodeName(pod.node) for pod in pods if pod.is_at_work)
        if working != self._working:
            self._working = working
            self._view_by_pods = self._view_with_working_nodes()
            self._warner.look_at(list(self._lacking_speaker))

    def _view_with_working_nodes(self) -> View:
        members = self._view.members
        return replace(self._view, members=None if members is None else members | self._working)

    def _choose(self) -> None:
        """Choose the speaker that warns of unannounced Services; if it is this one, check all."""
        speakers = self._view.members
        if speakers is None:
            speakers = frozenset(self._view.nodes)
        self._is_reporter = self._node == min(speakers - self._others, default=None)
        if self._is_reporter:
            self._warner.look_at(ServiceKey(*key) for key in self._services)
        else:
            self._warner.forget_all()

    def _explain(self, key: ServiceKey) -> Unannounced | str | None:
        self._lacking_speaker.discard(key)
        obj = self._services.get(key)
        if obj is None or not obj.ingress:
            return None
        joint = self._sharers.joint(announced_service_from(obj), self._view)
        if joint.warning:
            return joint.warning
        service, endpoints, _ = joint
        why = find_unannounced(service, endpoints, self._view)
        if why is None and self._sharers.lacks_joint_election(service, self._view):
            return NO_JOINT_ELECTION
        if why is None or find_unannounced(service, None, self._view_without_gossip) is not None:
            return None
        lasting = find_unannounced(service, endpoints, self._view_without_gossip)
        if lasting is not None:
            return lasting
        self._lacking_speaker.add(key)
        return find_unannounced(service, endpoints, self._view_by_pods)
