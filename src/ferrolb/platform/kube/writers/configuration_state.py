"""Writes a program's ConfigurationState, which says whether its configuration is valid.

Each reconciler applies its status conditions under its own field manager; `result` and
`errorSummary` follow from all conditions. An unchanged status is not written again, even after a
restart, so `lastTransitionTime` remains the time of the last change.
"""

from __future__ import annotations

import asyncio
import time
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import configuration_status, read_conditions
from ferrolb.model import object_at
from ferrolb.platform.kube.api.client import PatchType, parse_object
from ferrolb.platform.kube.errors import AlreadyExistsError, ForbiddenError, NotFoundError
from ferrolb.platform.kube.resource import CONFIGURATION_STATES
from ferrolb.platform.reconcile import Need, Overwrites
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ferrolb.decisions.config import Condition
    from ferrolb.model import Json, JsonObject
    from ferrolb.platform.kube.api.client import ApiClient
    from ferrolb.platform.kube.errors import ApiError
    from ferrolb.platform.kube.resource import ApiPath

MAX_LABEL_VALUE: Final = 63
"""The most characters in a label's value; a node's name may be longer."""

_STATUS: Final = "status"
_COMPONENT_LABEL: Final = "metallb.io/component-type"
_NODE_LABEL: Final = "metallb.io/node-name"


_TYPE: Final[JsonObject] = {
    "apiVersion": CONFIGURATION_STATES.api_version,
    "kind": CONFIGURATION_STATES.kind,
}


@dataclass(frozen=True, slots=True, kw_only=True)
class StateIdentity:
    """The name, labels and owner of one program's ConfigurationState."""

    namespace: str
    name: str
    labels: Mapping[str, str]
    owner_name: str = ""
    """The name of the Pod that owns the ConfigurationState, for garbage collection, or empty."""
    owner_uid: str = ""
    features: Mapping[Condition, bool] = field(default_factory=dict)
    """Conditions that show a flag, each with whether this program has it or must remove it."""

    @classmethod
    def for_controller(
        cls, namespace: str, *, owner_name: str = "", owner_uid: str = ""
    ) -> StateIdentity:
        """Return the identity of the controller's ConfigurationState."""
        return cls(
            namespace=namespace,
            name="controller",
            labels={_COMPONENT_LABEL: "controller"},
            owner_name=owner_name,
            owner_uid=owner_uid,
        )

    @classmethod
    def for_speaker(
        cls, namespace: str, *, node: str, owner_name: str = "", owner_uid: str = ""
    ) -> StateIdentity:
        """Return the name, labels and owner of a speaker's ConfigurationState.

        The label that names the node is omitted if the name is too long for a label value.
        """
        labels = {_COMPONENT_LABEL: "speaker"}
        if len(node) <= MAX_LABEL_VALUE:
            labels[_NODE_LABEL] = node
        return cls(
            namespace=namespace,
            name=f"speaker-{node}",
            labels=labels,
            owner_name=owner_name,
            owner_uid=owner_uid,
        )

    def owner_references(self) -> list[Json]:
        """Return `metadata.ownerReferences`; empty without an owner."""
        if not self.owner_uid:
            return []
        return [{"apiVersion": "v1", "kind": "Pod", "name": self.owner_name, "uid": self.owner_uid}]


def _utc_now() -> datetime:
    return datetime.now(UTC)


class ConfigurationState:
    """Creates a program's ConfigurationState if it is missing, and keeps its status current.

    If the cluster lacks the resource or the roles forbid it, that is logged once and the program
    works on. If another client keeps deleting the object, it is created again only after a pause.
    """

    def __init__(
        self,
        client: ApiClient,
        identity: StateIdentity,
        *,
        wall: Callable[[], datetime] = _utc_now,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._client = client
        self._identity = identity
        self._wall = wall
        self._clock = clock
        self._log = get_logger(object=f"{identity.namespace}/{identity.name}")
        self._lock = asyncio.Lock()
        self._is_known = False
        self._is_reported = False
        self._status: JsonObject = {}
        self._overwrites: Overwrites[str] = Overwrites()

    async def ensure(self) -> bool:
        """Create the object if it is missing; False where that is not possible.

        Raises:
            ApiError: the API failed; try again.
        """
        async with self._lock:
            return await self._ensure()

    async def report(self, manager: str, conditions: Sequence[Condition]) -> bool:
        """Write these status conditions, and the `result` and `errorSummary` that follow.

        Returns:
            False where that is not possible for now: no such resource, or no right.

        `manager` is the field manager: MetalLB's are `poolReconciler` and `configReconciler`. A
        condition that it reported before and does not report now is removed.

        Raises:
            ApiError: the API failed; report again.
        """
        async with self._lock:
            if not self._is_known and not await self._ensure():
                return False
            try:
                return await self._report_again(manager, conditions)
            except (NotFoundError, ForbiddenError) as error:
                self._give_up(error)
                return False

    async def set_condition(self, manager: str, condition: Condition) -> None:
        """Write a condition that has no bearing on `result`, in a single request.

        Raises:
            ApiError: the API failed, or the object does not exist yet.
        """
        await self._apply(manager, [condition])

    def forget(self) -> None:
        """Drop the remembered ConfigurationState, so that it is read before the next write."""
        self._is_known = False

    async def _ensure(self) -> bool:
        try:
            found = await self._find_or_create()
            if found is None:
                self._is_known = False
                return False
            self._read(found)
            await self._sum_up()
        except (NotFoundError, ForbiddenError) as error:
            self._give_up(error)
            return False
        self._is_known = True
        return True

    def _give_up(self, error: ApiError) -> None:
        self._is_known = False
        if not self._is_reported:
            self._is_reported = True
            self._log.warning("no ConfigurationState can be written", error=str(error))

    async def _find_or_create(self) -> JsonObject | None:
        """Return the ConfigurationState, creating it if it is missing.

        Return None while creation is paused because another client keeps deleting the object.
        """
        collection = CONFIGURATION_STATES.path(self._identity.namespace)
        try:
            return await self._adopt(await self._get())
        except NotFoundError:
            pass
        name = self._identity.name
        need = Need(wanted=True, found=False)
        now = self._clock()
        if self._overwrites.wait_s(name, need, now=now):
            return None
        try:
            created = await self._client.create(collection, self._new_object())
        except AlreadyExistsError:
            return await self._get()
        self._overwrites.written(name, need, left=True, now=now)
        return parse_object(created)

    async def _get(self) -> JsonObject:
        path = CONFIGURATION_STATES.path(self._identity.namespace, self._identity.name)
        return parse_object(await self._client.get(path))

    async def _adopt(self, found: JsonObject) -> JsonObject:
        """Make our Pod own the ConfigurationState, so it is not deleted with the previous Pod."""
        metadata = found.get("metadata")
        owners = self._identity.owner_references()
        if not owners or not isinstance(metadata, dict):
            return found
        if metadata.get("ownerReferences") == owners:
            return found
        path = CONFIGURATION_STATES.path(self._identity.namespace, self._identity.name)
        change: JsonObject = {"metadata": {"ownerReferences": owners}}
        try:
            return parse_object(await self._client.patch(path, change))
        except ForbiddenError as error:
            # some clusters let only clients that may delete change owners; what vanishes is
            # recreated
            self._log.info("the object keeps its former owner", error=str(error))
            return found

    def _new_object(self) -> JsonObject:
        metadata: JsonObject = {
            "namespace": self._identity.namespace,
            "name": self._identity.name,
            "labels": dict(self._identity.labels),
        }
        if owners := self._identity.owner_references():
            metadata["ownerReferences"] = owners
        return {**_TYPE, "metadata": metadata}

    async def _report_again(self, manager: str, conditions: Sequence[Condition]) -> bool:
        """Write the conditions; if the object was deleted, create it and write them again."""
        try:
            await self._report(manager, conditions)
        except NotFoundError:
            if not await self._ensure():
                return False
            await self._report(manager, conditions)
        return True

    async def _report(self, manager: str, conditions: Sequence[Condition]) -> None:
        standing = read_conditions({_STATUS: self._status})
        wanted = {**dict.fromkeys(conditions, True), **self._identity.features}
        if any((condition in standing) != wanted[condition] for condition in wanted):
            await self._apply(manager, [condition for condition in wanted if wanted[condition]])
        await self._sum_up()

    async def _sum_up(self) -> None:
        amounts_to = configuration_status(read_conditions({_STATUS: self._status}))
        summary: JsonObject = {
            "result": amounts_to.result.value,
            "errorSummary": amounts_to.error_summary,
        }
        if any(self._status.get(name) != value for name, value in summary.items()):
            change: JsonObject = {_STATUS: summary}
            self._read(parse_object(await self._client.patch(self._status_path(), change)))

    async def _apply(self, manager: str, conditions: Sequence[Condition]) -> None:
        entries: list[Json] = [self._entry(condition) for condition in conditions]
        body: JsonObject = {
            **_TYPE,
            "metadata": {"namespace": self._identity.namespace, "name": self._identity.name},
            _STATUS: {"conditions": entries},
        }
        answer = await self._client.patch(
            self._status_path(),
            body,
            content_type=PatchType.APPLY,
            params={"fieldManager": manager, "force": "true"},
        )
        self._read(parse_object(answer))

    def _entry(self, condition: Condition) -> JsonObject:
        status = "True" if condition.is_true else "False"
        changed_at: Json = self._wall().astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        for entry in _conditions(self._status):
            if entry.get("type") == condition.type and entry.get("status") == status:
                changed_at = entry.get("lastTransitionTime", changed_at)
        return {
            "type": condition.type,
            "status": status,
            "reason": condition.reason,
            "message": condition.message,
            "lastTransitionTime": changed_at,
        }

    def _status_path(self) -> ApiPath:
        return CONFIGURATION_STATES.path(self._identity.namespace, self._identity.name, "status")

    def _read(self, content: JsonObject) -> None:
        self._status = object_at(content, _STATUS)


def _conditions(status: JsonObject) -> list[JsonObject]:
    conditions = status.get("conditions")
    if not isinstance(conditions, list):
        return []
    return [condition for condition in conditions if isinstance(condition, dict)]
