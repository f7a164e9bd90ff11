"""Tells the objects and changes that a diagnosis reads from those of other workloads."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.dead_nodes import DROP_LABEL
from ferrolb.diagnostics.collect.redaction import Redactor, program_in
from ferrolb.model import array_at, object_at, text_at

if TYPE_CHECKING:
    from ferrolb.model import JsonObject

SLICE_OWNER: Final = "kubernetes.io/service-name"
"""The label by which an EndpointSlice names its Service."""


class _Selector(NamedTuple):
    keys: tuple[str, ...]
    values: tuple[str | None, ...]


class Relevance:
    """Knows the Services that concern a load balancer, and so their slices, Pods and events."""

    def __init__(self) -> None:
        self._services: dict[tuple[str, str], _Selector] = {}
        self._selectors: dict[str, dict[tuple[str, ...], Counter[tuple[str | None, ...]]]] = {}
        """By namespace and label keys, how many Services select each combination of values."""

    def note(self, service: JsonObject) -> None:
        """Take note of a Service's present version."""
        self.forget(service)
        if _concerns_load_balancer(service):
            labels = object_at(service, "spec", "selector") if _has_read_pods(service) else {}
            keys = tuple(sorted(labels))
            self._services[_key_of(service)] = _Selector(keys, _values(labels, keys))
            self._count(_key_of(service), 1)

    def forget(self, service: JsonObject) -> None:
        """Take note that a Service is deleted."""
        if (key := _key_of(service)) in self._services:
            self._count(key, -1)
            del self._services[key]

    def namespaces_with_pods(self) -> list[str]:
        """Return the namespaces in which such Services select Pods."""
        return sorted(self._selectors)

    def is_read(self, obj: JsonObject) -> bool:
        """Return whether a diagnosis of the whole cluster reads an object; it must have `kind`."""
        namespace, _ = _key_of(obj)
        labels = object_at(obj, "metadata", "labels")
        match obj.get("kind"):
            case "Service":
                return _concerns_load_balancer(obj)
            case "EndpointSlice":
                return (namespace, text_at(labels, SLICE_OWNER)) in self._services
            case "Pod":
                selectors = self._selectors.get(namespace, {}).items()
                is_selected = any(_values(labels, keys) in known for keys, known in selectors)
                return is_selected or bool(program_in(obj))
            case "Event" if text_at(obj, "involvedObject", "kind") == "Service":
                return (namespace, text_at(obj, "involvedObject", "name")) in self._services
            case _:
                return True

    def _count(self, service: tuple[str, str], change: int) -> None:
        keys, values = self._services[service]
        if not keys:
            return
        of_namespace = self._selectors.setdefault(service[0], {})
        counts = of_namespace.setdefault(keys, Counter())
        counts[values] += change
        if not counts[values]:
            del counts[values]
        if not counts:
            del of_namespace[keys]
        if not of_namespace:
            del self._selectors[service[0]]


def read_part(obj: JsonObject) -> object:
    """Return what a diagnosis can read of an object; a heartbeat does not change it."""
    return Redactor().redact(obj), object_at(obj, "metadata", "labels")


def _key_of(obj: JsonObject) -> tuple[str, str]:
    return text_at(obj, "metadata", "namespace"), text_at(obj, "metadata", "name")


def _values(labels: JsonObject, keys: tuple[str, ...]) -> tuple[str | None, ...]:
    return tuple(text_at(labels, key) if key in labels else None for key in keys)


def _has_read_pods(service: JsonObject) -> bool:
    may_be_marked = DROP_LABEL in object_at(service, "metadata", "labels")
    return may_be_marked or text_at(service, "spec", "type") == "LoadBalancer"


def _concerns_load_balancer(service: JsonObject) -> bool:
    return _has_read_pods(service) or bool(
        array_at(service, "spec", "externalIPs")
        or array_at(service, "status", "loadBalancer", "ingress")
    )
