"""Reads the Pods and NetworkPolicies behind Services, with two lists for each namespace."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from ferrolb.diagnostics.collect import resources
from ferrolb.diagnostics.collect.source import Query
from ferrolb.diagnostics.snapshot import Backends, is_of_gateway, read_backend, read_targets
from ferrolb.platform import kube

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ferrolb.diagnostics.collect.source import Source
    from ferrolb.model import Service, ServiceKey


class _Meta(msgspec.Struct):
    labels: dict[str, str] | None = None


class _Head(msgspec.Struct):
    metadata: _Meta


class NamespaceBackends(NamedTuple):
    """What lies behind some Services of one namespace, and why a part of it is not known."""

    by_service: dict[ServiceKey, Backends]
    failure: str


async def read_namespace_backends(
    source: Source, services: Sequence[Service], *, texts: Mapping[ServiceKey, msgspec.Raw]
) -> NamespaceBackends:
    """Read for Services of one namespace, each with a selector; `texts` has their JSON."""
    namespace = services[0].key.namespace
    selectors = {service.key: set(service.selector) for service in services}
    common = dict(sorted(set.intersection(*selectors.values())))
    pod_list, policy_list = await asyncio.gather(
        source.read(kube.PODS, Query(namespace=namespace, labels=common)),
        source.read(resources.NETWORK_POLICIES, Query(namespace=namespace)),
    )
    try:
        selected = (pod for pod in pod_list.items if _is_selected(pod, selectors))
        pods = [read_backend(kube.decode_raw(pod).content) for pod in selected]
        policies = [kube.decode_raw(policy).content for policy in policy_list.items]
        objects = {key: kube.decode_raw(texts[key]).content for key in selectors}
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        return NamespaceBackends({}, f"an object in {namespace} is malformed: {error}")
    by_service = {
        key: Backends(
            targets=read_targets(objects[key]),
            pods=[pod for pod in pods if pod.labels.items() >= selector],
            policies=policies,
            is_gateway=is_of_gateway(objects[key]),
        )
        for key, selector in selectors.items()
    }
    return NamespaceBackends(by_service, pod_list.failure or policy_list.failure)


def _is_selected(pod: msgspec.Raw, selectors: Mapping[ServiceKey, set[tuple[str, str]]]) -> bool:
    """Decode only the labels: a namespace may have thousands of other Pods."""
    labels = msgspec.json.decode(pod, type=_Head).metadata.labels or {}
    return any(labels.items() >= selector for selector in selectors.values())
