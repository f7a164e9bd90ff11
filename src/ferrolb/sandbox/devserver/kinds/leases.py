"""Leases: what an API server refuses of them."""

from __future__ import annotations

from typing import TYPE_CHECKING, override

from ferrolb.model import object_at
from ferrolb.sandbox.devserver.apimachinery import FieldError
from ferrolb.sandbox.devserver.kinds.strategies import Strategy

if TYPE_CHECKING:
    from ferrolb.model import JsonObject


class LeaseStrategy(Strategy):
    """Leases: they last, and are handed on a number of times."""

    @override
    def validate_rest(self, obj: JsonObject, old: JsonObject | None) -> list[FieldError]:
        spec = object_at(obj, "spec")
        duration, transitions = spec.get("leaseDurationSeconds"), spec.get("leaseTransitions")
        errors = []
        if isinstance(duration, int) and duration <= 0:
            path = "spec.leaseDurationSeconds"
            errors.append(FieldError.invalid(path, duration, "must be greater than 0"))
        if isinstance(transitions, int) and transitions < 0:
            text = "must be greater than or equal to 0"
            errors.append(FieldError.invalid("spec.leaseTransitions", transitions, text))
        return errors
