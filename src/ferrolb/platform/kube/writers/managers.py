"""Finds out from `metadata.managedFields` which other client writes our fields of a Service.

That field is often larger than the rest of the object, so no cache keeps it. It is read when
needed, by a list of one object, which needs no more rights than a watch.
"""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING, Any, Final

import msgspec

from ferrolb.model import Annotation
from ferrolb.platform.kube.api.client import ListOptions, decode_answer
from ferrolb.platform.kube.decoding.objects import OWN_MANAGER
from ferrolb.platform.kube.resource import SERVICES

if TYPE_CHECKING:
    from ferrolb.platform.kube.api.client import ApiClient
    from ferrolb.platform.kube.decoding.objects import ObjectMeta

CONTROLLER_MANAGERS: Final = (OWN_MANAGER, "controller")
"""The field managers of FerroLB and of MetalLB's controller."""


class WrittenField(Enum):
    """What the controller writes in a Service; the value is its path in `fieldsV1`."""

    ADDRESSES = ("f:status", "f:loadBalancer", "f:ingress")
    POOL = ("f:metadata", "f:annotations", f"f:{Annotation.IP_ALLOCATED_FROM_POOL.stable}")


class ManagedFields(msgspec.Struct, frozen=True):
    """One entry of `metadata.managedFields`."""

    manager: str = ""
    subresource: str = ""
    time: str | None = None
    fieldsV1: dict[str, Any] | None = None

    def owns(self, path: tuple[str, ...]) -> bool:
        """Return whether the entry names this field, or something in it."""
        fields: Any = self.fieldsV1
        for name in path:
            if not isinstance(fields, dict) or name not in fields:
                return False
            fields = fields[name]
        return True


class _Meta(msgspec.Struct):
    managedFields: list[ManagedFields] | None = None


class _Object(msgspec.Struct):
    metadata: _Meta = msgspec.field(default_factory=_Meta)


class _ObjectList(msgspec.Struct):
    items: list[_Object] | None = None


_list_decoder: Final = msgspec.json.Decoder(_ObjectList)


async def find_writer(client: ApiClient, service: ObjectMeta, field: WrittenField) -> str:
    """Ask the API server which field manager has overwritten our value in a Service's field.

    It is `OWN_MANAGER` for another FerroLB, and empty if unknown.

    Raises:
        ApiError: the API refused or could not be reached.
    """
    options = ListOptions(field_selector=f"metadata.name={service.name}")
    answer = await client.list_page(SERVICES.path(service.namespace), options)
    items = decode_answer(answer, _list_decoder.decode, what="the list of Services").items or ()
    return next((writer_of(item.metadata.managedFields or (), field) for item in items), "")


def decode_address_writer(service: bytes | msgspec.Raw) -> str:
    """Return which client wrote the addresses of a Service; raise `msgspec.DecodeError`."""
    entries = msgspec.json.decode(service, type=_Object).metadata.managedFields
    return writer_of(entries or (), WrittenField.ADDRESSES)


def writer_of(entries: list[ManagedFields] | tuple[()], field: WrittenField) -> str:
    """Return the field manager that last wrote a Service's field; "" if unknown.

    Other managers take precedence over `OWN_MANAGER`. A client that removed all addresses from the
    status may own no field that shows it. So if nobody owns the addresses, the last other client to
    write any part of the status is returned.
    """
    others = [entry for entry in entries if entry.manager != OWN_MANAGER]
    owners = [entry for entry in others if entry.owns(field.value)]
    if not owners and any(entry.owns(field.value) for entry in entries):
        return OWN_MANAGER
    if not owners and field is WrittenField.ADDRESSES:
        owners = [
            entry
            for entry in others
            if entry.subresource == "status" or entry.owns(field.value[:-1])
        ]
    newest = max(owners, key=lambda entry: entry.time or "", default=None)
    return "" if newest is None else newest.manager
