"""What a program knows and reports of itself in the API: its Pod and its ConfigurationState."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import rights_condition
from ferrolb.platform.kube.decoding.service_status_objects import PodOwner
from ferrolb.platform.kube.errors import ApiError, ForbiddenError
from ferrolb.platform.kube.pods import find_pod
from ferrolb.platform.kube.watch.queue import RequeueAfter
from ferrolb.platform.kube.writers.configuration_state import ConfigurationState
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from datetime import datetime

    from ferrolb.decisions.config import Condition
    from ferrolb.platform.kube.api.client import ApiClient
    from ferrolb.platform.kube.api.rights import Rights
    from ferrolb.platform.kube.decoding.objects import RawObject
    from ferrolb.platform.kube.decoding.speaker_objects import PodObject
    from ferrolb.platform.kube.watch.cache import Change
    from ferrolb.platform.kube.writers.configuration_state import StateIdentity

REPORT_RETRY_S: Final = 60.0
"""Seconds until a ConfigurationState is written again after its CRD or a right was missing."""


class OwnPod:
    """Fetches, once, the Pod in which this program runs.

    The objects that the program creates name this Pod in their `ownerReferences`.
    """

    def __init__(self, client: ApiClient, *, namespace: str, name: str) -> None:
        self._client = client
        self._namespace = namespace
        self._name = name
        self._is_known = not name
        self._pod: PodObject | None = None

    async def owner(self) -> PodOwner | None:
        """Return this program's Pod for use in `ownerReferences`; None if there is no such Pod.

        Raises:
            ApiError: the API failed; ask again.
        """
        pod = await self._read()
        return None if pod is None else PodOwner(pod.metadata.name, pod.metadata.uid)

    async def was_unready_for(self, seconds: float, *, wall: datetime) -> bool:
        """Return whether this program's Pod has been unready for `seconds`; False if unknown.

        Call it at start-up, before a readiness probe can succeed and make the Pod ready again.
        """
        try:
            pod = await self._read()
        except ApiError:
            return False
        since = None if pod is None else pod.unready_since
        return since is not None and (wall - since).total_seconds() >= seconds

    async def _read(self) -> PodObject | None:
        if not self._is_known:
            self._pod = await self._find()
            self._is_known = True
        return self._pod

    async def _find(self) -> PodObject | None:
        try:
            pod = await find_pod(self._client, namespace=self._namespace, name=self._name)
        except ForbiddenError:
            pod = None
        if pod is None:
            get_logger().warning("own pod not found, its objects get no owner", pod=self._name)
        return pod


class OwnState:
    """Writes conditions to the program's ConfigurationState, which its Pod owns."""

    def __init__(
        self,
        client: ApiClient,
        identity: StateIdentity,
        *,
        pod: OwnPod,
        manager: str,
        rights: Rights,
    ) -> None:
        """Prepare to write a program's ConfigurationState; nothing is sent yet.

        Args:
            client: writes the object.
            identity: names the ConfigurationState; its owner is taken from `pod`.
            pod: the Pod in which this program runs.
            manager: the field manager of the conditions.
            rights: the RBAC rights that the program lacks, which are added to every report.
        """
        self._client = client
        self._identity = identity
        self._pod = pod
        self._manager = manager
        self._rights = rights
        self._state: ConfigurationState | None = None

    async def report(self, conditions: Iterable[Condition]) -> RequeueAfter | None:
        """Write conditions to the program's ConfigurationState.

        Return None on success, or the delay for a retry if the CRD or an RBAC right is missing.

        Raises:
            ApiError: the request failed for another reason; the caller should retry.
        """
        if self._state is None:
            owner = await self._pod.owner()
            identity = self._identity
            if owner is not None:
                identity = replace(identity, owner_name=owner.name, owner_uid=owner.uid)
            self._state = ConfigurationState(self._client, identity)
        lacking = rights_condition(self._rights.lines())
        is_reported = await self._state.report(self._manager, [*conditions, lacking])
        return None if is_reported else RequeueAfter(REPORT_RETRY_S)

    def on_change(self, change: Change[RawObject], report_again: Callable[[], None]) -> None:
        """Call `report_again` if the ConfigurationState was created or deleted; ignore edits."""
        if change.old is not None and change.new is not None:
            return
        if self._state is not None:
            self._state.forget()
        report_again()
