"""What an API server fills in and refuses in a CustomResourceDefinition, and its status.

A definition takes effect with its own write. A real server establishes it a moment later, which
would need a worker here only for the delay. A client that forgets to wait fails there, not here.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, override

from ferrolb.model import object_at
from ferrolb.sandbox.devserver.definitions.custom_resources import storage_of, storage_version
from ferrolb.sandbox.devserver.definitions.names import accept_names, accepted_names, status_of
from ferrolb.sandbox.devserver.definitions.validation import validate_definition
from ferrolb.sandbox.devserver.kinds.strategies import Prepared, Strategy

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import datetime

    from ferrolb.model import JsonObject
    from ferrolb.sandbox.devserver.apimachinery import FieldError
    from ferrolb.sandbox.devserver.kinds.registry import Registry

CLEANUP_FINALIZER: Final = "customresourcecleanup.apiextensions.k8s.io"
"""Holds a definition until the objects of its kind are gone."""


class DefinitionStrategy(Strategy):
    """Definitions: names and schemas are checked, and the status is written at once."""

    is_core = False

    def __init__(self, registry: Registry, now: Callable[[], datetime]) -> None:
        super().__init__(has_status=True)
        self._registry = registry
        self._now = now

    @override
    def default(self, obj: JsonObject) -> JsonObject:
        spec = object_at(obj, "spec")
        names = object_at(spec, "names")
        kind = str(names.get("kind") or "")
        filled: JsonObject = {**names}
        if kind:
            filled["singular"] = names.get("singular") or kind.lower()
            filled["listKind"] = names.get("listKind") or f"{kind}List"
        conversion = spec.get("conversion") or {"strategy": "None"}
        return {**obj, "spec": {**spec, "conversion": conversion, "names": filled}}

    @override
    def prepare_create(self, obj: JsonObject) -> JsonObject:
        return self._complete(obj, {})

    @override
    def prepare_update(self, obj: JsonObject, old: JsonObject) -> JsonObject:
        return self._complete(obj, object_at(old, "status"))

    def _complete(self, obj: JsonObject, status: JsonObject) -> JsonObject:
        spec = object_at(obj, "spec")
        names = object_at(spec, "names")
        naming = accept_names(names, accepted_names(status), self._registry, storage_of(obj))
        now = self._now()
        return {**obj, "status": status_of(naming, status, storage_version(spec), now=now)}

    @override
    def on_status(self, obj: JsonObject, old: JsonObject) -> Prepared:
        new = self.prepare_status(obj, old)
        return Prepared(new, tuple(self.validate_identity(new, old)))

    @override
    def validate_rest(self, obj: JsonObject, old: JsonObject | None) -> list[FieldError]:
        return validate_definition(obj, old)
