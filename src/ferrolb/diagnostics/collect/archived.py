"""Serves Kubernetes objects from an archive of `ferrolb gather`, in place of an API server."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

import msgspec

from ferrolb.diagnostics.collect.archive import DamageError
from ferrolb.diagnostics.collect.inputs import MAX_SAVED_JSON_BYTES
from ferrolb.diagnostics.collect.source import Listing
from ferrolb.diagnostics.report import AboutKind
from ferrolb.model import object_at
from ferrolb.platform.kube import ENDPOINT_SLICES

if TYPE_CHECKING:
    from ferrolb.diagnostics.collect.archive import Archive, Members
    from ferrolb.diagnostics.collect.source import Query
    from ferrolb.platform.kube import Resource

_OVERHEAD_BYTES: Final = 400
"""The memory that one stored object needs in addition to its JSON text."""

_WITHOUT_PORTS: Final = ("0.5.", "0.6.", "0.7.", "0.8.")
"""The releases whose archives omit the ports of all EndpointSlices."""


class _Names(msgspec.Struct):
    name: str
    namespace: str = ""


class _Head(msgspec.Struct):
    metadata: _Names


class _Stored(NamedTuple):
    names: _Names
    text: bytes


def file_of(resource: Resource) -> str:
    """Return the name of a kind's file in an archive."""
    return f"objects/{resource.plural}.json"


class ArchiveSource:
    """A `Source` that reads from an archive, holding up to `MAX_SAVED_JSON_BYTES` in memory."""

    def __init__(self, archive: Archive) -> None:
        self.time: Final = archive.index.time
        self.last_errors: Final = archive.index.last_errors
        self._lists = archive.index.lists
        self._objects: dict[str, list[_Stored]] = {}
        self._damage: dict[str, str] = {}
        self._room = MAX_SAVED_JSON_BYTES
        with archive.opened() as files:
            for name in archive.index.objects:
                try:
                    self._objects[name] = self._load(files, name)
                except DamageError as error:
                    self._damage[name] = str(error)
                except msgspec.DecodeError, UnicodeDecodeError, RecursionError:
                    self._damage[name] = f"{name} in {archive.path} has a line that is no object"
        if archive.index.ferrolb.startswith(_WITHOUT_PORTS):
            slices = self._objects.get(file_of(ENDPOINT_SLICES), [])
            slices[:] = map(_with_unknown_port, slices)

    async def read(self, resource: Resource, query: Query) -> Listing:
        """Return the selected objects, or why they were not gathered."""
        if damage := self._damage.get(file_of(resource)):
            return Listing(failure=damage)
        kind = resource.group, resource.kind
        lists = [listed for listed in self._lists if (listed.group, listed.kind) == kind]
        if not lists:
            return Listing(failure=AboutKind.of("the archive has no ", resource.plural))
        lists = (
            [listed for listed in lists if listed.namespace == query.namespace]
            or [listed for listed in lists if not listed.namespace]
            or lists
        )
        if failure := next((listed.failure for listed in lists if listed.failure), ""):
            return Listing(failure=f"when the archive was written: {failure}")
        return Listing(
            [
                msgspec.Raw(stored.text)
                for stored in self._objects.get(file_of(resource), ())
                if _is_selected(stored, query)
            ],
            is_undefined=all(listed.is_undefined for listed in lists),
        )

    def _load(self, files: Members, name: str) -> list[_Stored]:
        found = []
        for line in files.lines(name, limit=MAX_SAVED_JSON_BYTES):
            self._room -= len(line) + _OVERHEAD_BYTES
            if self._room < 0:
                limit = MAX_SAVED_JSON_BYTES >> 20
                raise DamageError(f"{name} is beyond the limit of {limit} MiB for all objects")
            found.append(_Stored(msgspec.json.decode(line, type=_Head).metadata, line))
        return found


def _with_unknown_port(stored: _Stored) -> _Stored:
    """Give an EndpointSlice a port without a number, so that its endpoints count."""
    fields = msgspec.json.decode(stored.text, type=dict[str, msgspec.Raw])
    return stored._replace(text=msgspec.json.encode({"ports": [{}], **fields}))


def _is_selected(stored: _Stored, query: Query) -> bool:
    if query.namespace not in {"", stored.names.namespace} or query.name not in {
        "",
        stored.names.name,
    }:
        return False
    if not (query.labels or query.fields):
        return True
    try:
        return query.selects(object_at(msgspec.json.decode(stored.text)))
    except msgspec.DecodeError, UnicodeDecodeError, RecursionError:
        return True  # its reader reports it as malformed
