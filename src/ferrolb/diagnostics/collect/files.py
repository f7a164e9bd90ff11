"""Objects from saved files: the output of `kubectl get`, `cluster-info dump` or a must-gather."""

from __future__ import annotations

import json
from difflib import get_close_matches
from functools import cache
from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.diagnostics.collect import resources
from ferrolb.diagnostics.collect.archive import find_archive
from ferrolb.diagnostics.collect.archived import ArchiveSource
from ferrolb.diagnostics.collect.documents import parse_documents
from ferrolb.diagnostics.collect.inputs import MAX_SAVED_JSON_BYTES, read_file
from ferrolb.diagnostics.collect.source import CollectError, Listing
from ferrolb.diagnostics.report import AboutKind
from ferrolb.model import quote_short, text_at
from ferrolb.platform import kube

if TYPE_CHECKING:
    from pathlib import Path

    from ferrolb.diagnostics.collect.source import Query
    from ferrolb.model import JsonObject
    from ferrolb.platform.kube import Resource

_SUFFIXES: Final = frozenset({".yaml", ".yml", ".json"})

_READ: Final = (
    *resources.CONFIGURATION,
    *(kube.SERVICE_L2_STATUSES, kube.SERVICE_BGP_STATUSES),
    *(kube.SERVICES, kube.ENDPOINT_SLICES, kube.NODES, kube.NAMESPACES, kube.PODS),
)


def read_documents(path: Path) -> list[JsonObject]:
    """Return the objects in a saved file.

    Raises:
        CollectError: it cannot be read, or is too large.
    """
    return parse_documents(read_file(path, json_limit=MAX_SAVED_JSON_BYTES), str(path))


def open_saved(root: Path) -> FileSource | ArchiveSource:
    """Open the files or archive of `--from`; raise `CollectError` if nothing is readable."""
    archive = find_archive(root)
    return ArchiveSource(archive) if archive else FileSource(root)


@cache
def _meant_kind(group: str, kind: str) -> str:
    """Return the kind that commands read, of which this one is a misspelling; else ""."""
    known = {each.kind.lower(): each.kind for each in _READ if each.group == group}
    similar = get_close_matches(kind[:64].lower(), known, n=1, cutoff=0.75)
    return known[similar[0]] if similar and known[similar[0]] != kind else ""


class FileSource:
    """A `Source` that reads one file, or all YAML and JSON files below a directory."""

    def __init__(self, root: Path) -> None:
        self._objects: dict[tuple[str, str], dict[tuple[str, str], JsonObject]] = {}
        self.skipped: list[str] = []
        """The reasons why some of the saved files were not loaded."""
        below = (
            path for path in root.rglob("*") if path.suffix.lower() in _SUFFIXES and path.is_file()
        )
        try:
            paths = sorted(below) if root.is_dir() else [root]
        except OSError as error:
            raise CollectError("badFile", f"{root} cannot be read: {error.strerror}.") from error
        for path in paths:
            try:
                for obj in read_documents(path):
                    self._add(obj, path)
            except CollectError as error:
                self.skipped.append(str(error))
        if not self._objects:
            raise CollectError(
                "badFile", next(iter(self.skipped), f"{root} has no Kubernetes objects.")
            )

    async def read(self, resource: Resource, query: Query) -> Listing:
        """Return the selected objects.

        An empty list leaves no trace in kubectl's output. So a missing configuration kind counts
        as empty if others of its group were saved; any other missing kind is unknown.
        """
        found = self._objects.get((resource.group, resource.kind))
        if found is None:
            is_saved = (
                resource.group == "metallb.io"
                and not resource.kind.endswith(("Status", "State"))
                and any(group == resource.group for group, _ in self._objects)
            )
            return Listing(
                failure="" if is_saved else AboutKind.of("the files have no ", resource.plural)
            )
        selected = (obj for obj in found.values() if query.selects(obj))
        return Listing([msgspec.Raw(json.dumps(obj).encode()) for obj in selected])

    def _add(self, obj: JsonObject, path: Path) -> None:
        kind, name = text_at(obj, "kind"), text_at(obj, "metadata", "name")
        if kind and name and kind != "Secret":
            group = text_at(obj, "apiVersion").rpartition("/")[0]
            if meant := _meant_kind(group, kind):
                self.skipped.append(
                    f"{path} has {quote_short(name)} with the unknown kind {quote_short(kind)}, "
                    f"which may mean {meant}."
                )
                return
            self._objects.setdefault((group, kind), {})[
                text_at(obj, "metadata", "namespace"), name
            ] = obj
