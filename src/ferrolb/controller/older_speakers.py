"""Finds speakers too old to announce several addresses of one IP family for a Service.

The speakers' Pods are listed only before reconciling a Service that may want several such
addresses, so clusters without one make no extra API requests.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.controller.speakers import SELECTORS
from ferrolb.decisions.config import SEVERAL_ADDRESSES, read_facts, speakers_without
from ferrolb.model import NodeName, ServiceKey
from ferrolb.platform import clock
from ferrolb.platform.kube import ForbiddenError, contents, each_pod

if TYPE_CHECKING:
    from ferrolb.controller.signals import Signals
    from ferrolb.controller.watches import Watches
    from ferrolb.decisions.assign import Engine
    from ferrolb.platform.kube import ApiClient, Change, RawObject, ServiceObject

PODS_S: Final = 5.0
"""Seconds for which a list of the speakers' Pods is used."""


class OlderSpeakers:
    """Finds speakers too old to announce several addresses of one IP family for a Service.

    It compares their ConfigurationStates with the running Pods.
    """

    def __init__(
        self, client: ApiClient, watches: Watches, *, engine: Engine, signals: Signals
    ) -> None:
        self._client = client
        self._watches = watches
        self._engine = engine
        self._signals = signals
        self._pods: dict[str, NodeName] = {}
        self._list_at = float("-inf")
        self._are_known = False

    async def check(self, obj: ServiceObject | None) -> None:
        """Tell the allocator which speakers are too old, if the Service may want several IPs.

        Raises:
            ApiError: the Pods could not be listed; try again.
        """
        if obj is None or clock.now() < self._list_at:
            return
        key = ServiceKey(obj.metadata.namespace, obj.metadata.name)
        if not (_may_want_several(obj) or self._engine.has_several_reserved(key)):
            return
        await self._watches.speaker_states.synced.wait()
        self._pods = await self._running_pods()
        self._list_at = clock.now() + PODS_S
        self._update()

    def on_state(self, change: Change[RawObject]) -> None:
        """Requeue the Services that wait for a speaker upgrade, if the set of speakers changed.

        `change` is that of a ConfigurationState, which shows a speaker that is new, gone or
        replaced.
        """
        if self._are_known and _identity(change.old) != _identity(change.new):
            self._list_at = float("-inf")
            self._signals.wake(self._engine.waiting_for_speakers())

    def _update(self) -> None:
        self._are_known = True
        states = contents(self._watches.speaker_states)
        nodes = speakers_without(SEVERAL_ADDRESSES, states, pods=self._pods)
        self._signals.wake(self._engine.set_older_speakers(nodes))

    async def _running_pods(self) -> dict[str, NodeName]:
        namespace = self._watches.namespace
        try:
            return {
                pod.metadata.name: NodeName(pod.node)
                for selector in SELECTORS
                async for pod in each_pod(
                    self._client, namespace=namespace, label_selector=selector
                )
                if pod.is_at_work
            }
        except ForbiddenError:
            return {}


def _may_want_several(obj: ServiceObject) -> bool:
    annotated = obj.metadata.annotations
    if annotated is not None and (annotated.address_count or annotated.addresses):
        return True
    return obj.spec is not None and len(obj.spec.externalIPs or ()) > 1


def _identity(state: RawObject | None) -> object:
    facts = None if state is None else read_facts(state.content)
    return (facts.pod, facts.features) if facts is not None else state is None
