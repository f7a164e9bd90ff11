"""Reads and writes the object that controllers elect their leader by.

It is a Lease, or an empty Secret: the only kind that MetalLB's manifests let its controller
create, read and update. An annotation holds the whole record. A Lease also has the usual `spec`,
which other programs read and may change.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.controller.leader_election.election import LeaseRecord
from ferrolb.model import object_at
from ferrolb.platform.kube import (
    LEASES,
    Cache,
    ConflictError,
    NotFoundError,
    RawObject,
    Reflector,
    ReflectorOptions,
    decode_answer,
    decode_raw,
)
from ferrolb.platform.reconcile import EventSubject

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.model import Json, JsonObject
    from ferrolb.platform.kube import ApiClient, Resource

_RECORD: Final = "ferrolb.io/election"


class LeaseStore:
    """Reads, writes and watches one Lease or Secret. Every request may raise `ApiError`."""

    def __init__(self, client: ApiClient, resource: Resource, *, namespace: str, name: str) -> None:
        self._client = client
        self.resource = resource
        self._namespace = namespace
        self._name = name
        self._last: RawObject | None = None

    @property
    def subject(self) -> EventSubject:
        """The Lease or Secret, as the subject of Kubernetes events."""
        return EventSubject(
            api_version=self.resource.api_version,
            kind=self.resource.kind,
            namespace=self._namespace,
            name=self._name,
            uid="" if self._last is None else self._last.metadata.uid,
        )

    async def watch(self, on_version: Callable[[str], None]) -> None:
        """Report each new resourceVersion of the Lease; "" on deletion or a lost connection."""
        cache: Cache[RawObject] = Cache()
        cache.subscribe(
            lambda change: on_version(change.new.metadata.resourceVersion if change.new else "")
        )
        cache.subscribe_to_checks(lambda: on_version(""))
        options = ReflectorOptions(
            namespace=self._namespace, field_selector=f"metadata.name={self._name}", optional=True
        )
        await Reflector(
            self._client, self.resource, cache, decode=decode_raw, options=options
        ).run()

    async def read(self) -> LeaseRecord | None:
        """Read the election record from the Lease or Secret; None if that does not exist."""
        try:
            answer = await self._client.get(self.resource.path(self._namespace, self._name))
        except NotFoundError:
            self._last = None
            return None
        return self._decode(answer)

    async def write(self, record: LeaseRecord) -> LeaseRecord:
        """Write the election record, unless the Lease or Secret changed since we last saw it."""
        body = self._encode(record)
        if self._last is None:
            if self.resource is not LEASES:
                await self._require_update(body)
            request = self._client.create(self.resource.path(self._namespace), body)
        else:
            request = self._client.update(self.resource.path(self._namespace, self._name), body)
        return self._decode(await request)

    async def _require_update(self, body: JsonObject) -> None:
        """Raise `ForbiddenError` if the Secret could never be renewed, as on OpenShift 4.12.

        RBAC is checked first, and the outdated resourceVersion keeps the request from any effect.
        """
        outdated: JsonObject = {**body, "metadata": {"name": self._name, "resourceVersion": "1"}}
        with suppress(ConflictError, NotFoundError):
            await self._client.update(self.resource.path(self._namespace, self._name), outdated)

    def _encode(self, record: LeaseRecord) -> JsonObject:
        before = {} if self._last is None else self._last.content
        metadata = object_at(before, "metadata")
        # with the version before it, no write equals the last one, which the server would skip
        stored = replace(record, version=str(metadata.get("resourceVersion", "")))
        text = msgspec.json.encode(stored).decode()
        annotations = {**object_at(metadata, "annotations"), _RECORD: text}
        body: JsonObject = {
            **before,
            "apiVersion": self.resource.api_version,
            "kind": self.resource.kind,
            "metadata": {**metadata, "name": self._name, "annotations": annotations},
        }
        if self.resource is LEASES:
            body["spec"] = _spec(record, object_at(before, "spec"))
        return body

    def _decode(self, answer: bytes) -> LeaseRecord:
        obj = self._last = decode_answer(answer, decode_raw, what=f"the {self.resource.kind}")
        text = object_at(obj.content, "metadata", "annotations").get(_RECORD)
        try:
            record = msgspec.json.decode(str(text), type=LeaseRecord)
        except msgspec.DecodeError, RecursionError:
            record = LeaseRecord(is_edited=True)
        if self.resource is LEASES:
            spec = object_at(obj.content, "spec")
            holder = str(spec.get("holderIdentity") or "")
            record = replace(
                record,
                holder=holder,
                term=_number(spec.get("leaseTransitions")),
                duration_s=max(record.duration_s, _number(spec.get("leaseDurationSeconds"))),
                is_edited=record.is_edited or holder != record.holder,
            )
        return replace(record, version=obj.metadata.resourceVersion)


def _spec(record: LeaseRecord, before: JsonObject) -> JsonObject:
    now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    is_renewal = before.get("holderIdentity") == record.holder
    return {
        "holderIdentity": record.holder,
        "leaseDurationSeconds": record.duration_s,
        "leaseTransitions": record.term,
        "acquireTime": before.get("acquireTime") if is_renewal else now,
        "renewTime": now,
    }


def _number(value: Json) -> int:
    return value if isinstance(value, int) else 0
