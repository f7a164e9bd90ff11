"""Reads what a plan needs, and applies the user's objects to a copy of the live ones."""

from __future__ import annotations

import asyncio
import json
from dataclasses import replace
from functools import cache, cached_property
from itertools import chain
from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.decisions.config import (
    ANSWER_PING,
    DUAL_STACK_FIELD,
    PEER_KIND,
    PLACEMENT,
    REPLY_VIA,
    has_older_crd,
    own_annotations,
    read_failback,
)
from ferrolb.diagnostics import plan
from ferrolb.diagnostics.collect import resources
from ferrolb.diagnostics.collect.documents import parse_documents
from ferrolb.diagnostics.collect.groups import require_groups
from ferrolb.diagnostics.collect.intent import PLANNED
from ferrolb.diagnostics.collect.source import CollectError, Query
from ferrolb.diagnostics.collect.spelling import did_you_mean
from ferrolb.diagnostics.plan import (
    Change,
    RefusedError,
    Step,
    Target,
    omission_warnings,
    omitted_from,
    releases_of,
)
from ferrolb.diagnostics.report import Cause, Severity, name_some
from ferrolb.model import (
    ADDRESS_COUNT_ANNOTATION,
    ADDRESSES_ANNOTATION,
    NodeName,
    PoolRule,
    ServiceKey,
    array_at,
    object_at,
    quote_short,
    text_at,
)
from ferrolb.model.crds import crd_text
from ferrolb.platform import kube

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ferrolb.diagnostics.collect.intent import Intent
    from ferrolb.diagnostics.collect.reading import SnapshotReader
    from ferrolb.diagnostics.explain import Installer
    from ferrolb.diagnostics.snapshot import Snapshot
    from ferrolb.model import Endpoints, JsonObject

_GROUP: Final = "metallb.io"
_WEBHOOKS: Final = kube.VALIDATING_WEBHOOK_CONFIGURATIONS

_STAYING: Final = frozenset(
    {
        PLACEMENT,
        PoolRule.EXTERNAL_IPS,
        PoolRule.RESERVE,
        ADDRESS_COUNT_ANNOTATION,
        ADDRESSES_ANNOTATION,
    }
)

_MAX_SINGLE_READS: Final = 32
"""The most Services that are fetched one by one; beyond that, listing all is cheaper."""


async def read_change(reader: SnapshotReader, intent: Intent) -> Change:
    """Read the cluster into `reader`; return how the input of `ferrolb plan` would change it.

    Raises:
        CollectError: objects that the plan needs cannot be read, or do not exist.
    """
    await asyncio.gather(
        reader.read_configuration(), reader.read_services(), reader.read_endpoints()
    )
    reader.require_installation()
    if reader.client:
        await require_groups(reader.client, [obj for obj in intent.applied if not _is_planned(obj)])
    own = reader.snapshot().installation.namespace
    usual = intent.namespace or (reader.client.namespace if reader.client else "") or "default"
    deleted = [
        _with_namespace(
            target, (intent.namespace or own) if PLANNED[target.kind].group == _GROUP else usual
        )
        for target in intent.deleted
    ]
    applied = [
        (_with_namespace(Target.of(text_at(obj, "kind"), obj), usual), obj)
        for obj in intent.applied
        if _is_planned(obj)
    ]
    targets = [*deleted, *(target for target, _ in applied)]
    _require_one_installation(targets, reader.snapshot().installation.others)
    omitted = await _find_omitted(reader, intent, namespace=usual, deleted=deleted)
    await _read_live(reader, [*targets, *(omitted if intent.prunes else ())])
    reader.require("Service", "IPAddressPool", *{target.kind for target in deleted})
    pools = (*reader.snapshot().own("IPAddressPool"), *intent.applied)
    if any(array_at(pool, "spec", "serviceAllocation", "namespaceSelectors") for pool in pools):
        reader.require("Namespace")
    if intent.drained:
        reader.require("Node")
    # An address may stay on the node that has it. A route does so only while a plugin restarts.
    nodes = reader.snapshot().nodes.values()
    await reader.read_announcements(with_bgp=any(node.is_plugin_restarting for node in nodes))
    if _has_own_annotations(reader.snapshot(), intent.applied):
        reader.require("ServiceL2Status")
    if _needs_net_admin(reader.snapshot(), intent.applied):
        await reader.read_controller_workloads()  # their installer decides how to grant it
    draft = _Draft(reader.snapshot())
    for target in dict.fromkeys(deleted):
        draft.delete(target)
    for target, written in applied:
        draft.apply(target, written)
    for target in omitted if intent.prunes else ():
        draft.delete(target)
    change = draft.finish(intent)
    return replace(
        change,
        problems=(*change.problems, *([] if intent.prunes else omission_warnings(omitted))),
        secrets=_secrets(intent.applied, usual),
    )


async def _find_omitted(
    reader: SnapshotReader, intent: Intent, *, namespace: str, deleted: Collection[Target]
) -> dict[Target, Installer]:
    """Return the objects that the files lack, although they belong to the files' release."""
    if not intent.applied:
        return {}
    written = [Target.of(text_at(obj, "kind"), obj) for obj in intent.applied]
    listed = {target._replace(namespace=target.namespace or namespace) for target in written}
    if any(target.kind == "Deployment" for target in listed):  # a chart may have no pool left
        await reader.read_controller_workloads()
    snapshot = reader.snapshot()
    releases = releases_of(snapshot, listed)
    if intent.prunes and not releases:
        raise CollectError(
            "badArgument",
            "--prune finds no release: no object of the files exists with the marks of Helm, Flux "
            "or Argo CD. Name the objects to remove with --delete.",
        )
    return omitted_from(snapshot, releases, listed={*listed, *deleted})


def _secrets(applied: Sequence[JsonObject], namespace: str) -> dict[Target, JsonObject]:
    found = ((Target.of("Secret", obj), obj) for obj in applied if _is_plain_secret(obj))
    return {at._replace(namespace=at.namespace or namespace): obj for at, obj in found}


def _is_plain_secret(obj: JsonObject) -> bool:
    """Return whether an object is a Secret, and not one that SOPS has encrypted for Git."""
    return (obj.get("apiVersion"), obj.get("kind")) == ("v1", "Secret") and "sops" not in obj


def _has_own_annotations(snapshot: Snapshot, applied: Sequence[JsonObject]) -> bool:
    """Return whether any object has an annotation that may keep an address on its current node.

    An example is the annotation that delays an address's return to a recovered node.
    """
    objects = (*snapshot.own("L2Advertisement"), *snapshot.own("IPAddressPool"), *applied)
    names = chain(
        *(own_annotations(obj) for obj in objects),
        *(service.annotations for service in snapshot.services.values()),
    )
    return any(read_failback(obj)[0] for obj in objects) or not _STAYING.isdisjoint(names)


def _needs_net_admin(snapshot: Snapshot, applied: Sequence[JsonObject]) -> bool:
    """Return whether any advertisement has an annotation for which speakers need `NET_ADMIN`."""
    objects = (*snapshot.own("L2Advertisement"), *snapshot.own("BGPAdvertisement"), *applied)
    names = chain(*(object_at(obj, "metadata", "annotations") for obj in objects))
    return not {ANSWER_PING, REPLY_VIA}.isdisjoint(names)


def _require_one_installation(targets: Sequence[Target], others: frozenset[str]) -> None:
    for target in targets:
        if PLANNED[target.kind].group == _GROUP and target.namespace in others:
            raise CollectError(
                "badArgument",
                f"{target} belongs to another installation: use --lb-namespace={target.namespace}.",
            )


def _argument(target: Target) -> str:
    """Return the value of `--delete` that names an object."""
    return "/".join(filter(None, (target.kind.lower(), target.namespace, target.name)))


def _is_planned(obj: JsonObject) -> bool:
    resource = PLANNED.get(text_at(obj, "kind"))
    return resource is not None and resource.group == text_at(obj, "apiVersion").rpartition("/")[0]


def _with_namespace(target: Target, namespace: str) -> Target:
    is_namespaced = PLANNED[target.kind].namespaced
    return target._replace(namespace=(target.namespace or namespace) if is_namespaced else "")


async def _read_live(reader: SnapshotReader, targets: Sequence[Target]) -> None:
    """Fetch in full the objects that a plan changes; a snapshot has only some of their fields."""
    kinds = {PLANNED[target.kind] for target in targets}
    lists = {resource for resource in kinds if resource.group != _GROUP}
    if lists != kinds:
        lists.add(_WEBHOOKS)
    if kinds & {kube.BGP_PEERS, kube.BGP_ADVERTISEMENTS}:
        lists.add(kube.NODES)
    services = {target for target in targets if target.kind == "Service"}
    if services:
        lists.add(resources.SERVICE_CIDRS)
    reads = []
    if len(services) <= _MAX_SINGLE_READS:
        lists.discard(kube.SERVICES)
        existing = reader.snapshot().services
        reads = [
            reader.read_objects(kube.SERVICES, Query(namespace=namespace, name=name))
            for _, namespace, name in services
            if ServiceKey(namespace, name) in existing
        ]
    await asyncio.gather(*reads, *map(reader.read_objects, lists))


@cache
def _definition(resource: kube.Resource) -> JsonObject:
    name = f"{resource.plural}.{resource.group}"
    return parse_documents(crd_text(name).encode(), name)[0]


class _Draft:
    """A copy of the cluster's objects, to which changes are applied as by the API server."""

    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        self._stored = {
            kind: {Target.of(kind, obj): obj for obj in snapshot.objects.get(kind, ())}
            for kind in PLANNED
        }
        self._existing = {target for of_kind in self._stored.values() for target in of_kind}
        self._steps: list[Step] = []
        self._problems: list[Cause] = []
        self._reselected: list[ServiceKey] = []

    def delete(self, target: Target) -> None:
        """Delete an object; a Namespace with its content."""
        if target not in self._existing:
            known = {*self._existing, *(Target("Service", *key) for key in self._snapshot.services)}
            others = (other for other in known if other.kind == target.kind)
            hint = did_you_mean(target.name, ((other.name, _argument(other)) for other in others))
            raise CollectError("notFound", f"There is no {target} to delete.{hint}")
        if target.kind == "Namespace":
            services = (Target("Service", *key) for key in self._snapshot.services)
            for contained in sorted({*services, *self._existing}):
                if contained.namespace == target.name:
                    self._store(Step(contained))
        try:
            self._admit(Step(target))
        except RefusedError as error:
            self._report(target, "refused", str(error))

    def apply(self, target: Target, written: JsonObject) -> None:
        """Apply an object, or record why it would be refused."""
        own = self._snapshot.installation.namespace
        if PLANNED[target.kind].group == _GROUP and target.namespace != own:
            text = f"it is not in the namespace {own}; set metadata.namespace, or use -n"
            self._report(target, "wrongNamespace", text)
            return
        metadata = object_at(written, "metadata") | {"namespace": target.namespace}
        try:
            self._admit(self._step(target, written | {"metadata": metadata}))
        except (RefusedError, msgspec.DecodeError, RecursionError) as error:
            self._report(target, "refused", str(error))

    def finish(self, intent: Intent) -> Change:
        """Return the applied and deleted objects, and the drained nodes, as one `Change`."""
        drained = frozenset(NodeName(node.strip().removeprefix("node/")) for node in intent.drained)
        if missing := drained.difference(self._snapshot.nodes):
            hint = did_you_mean(min(missing), ((node, node) for node in self._snapshot.nodes))
            raise CollectError("notFound", f"There is no node {quote_short(min(missing))}.{hint}")
        unknown = []
        others = (obj for obj in intent.applied if not (_is_planned(obj) or _is_plain_secret(obj)))
        if kinds := {text_at(obj, "kind") for obj in others}:
            unknown.append(f"the effect of the kinds {name_some(sorted(kinds))}")
        if self._reselected:
            unknown.append(f"which Pods {name_some(self._reselected)} would select")
        return Change(
            steps=tuple(step for step in self._steps if step.target.kind != "EndpointSlice"),
            endpoints=self._endpoints(),
            drained=drained,
            problems=tuple(self._problems),
            unknown=tuple(unknown),
        )

    def _step(self, target: Target, written: JsonObject) -> Step:
        resource = PLANNED[target.kind]
        live = self._stored[target.kind].get(target)
        if resource.group == _GROUP:
            plan.check_fields(written, _definition(resource))
            written = plan.convert_version(written, resource.api_version)
        else:
            plan.check_fields(written)
        content = plan.apply_object(live, written)
        if resource is kube.BGP_PEERS:
            content = self._with_family_default(content)
        if resource is kube.SERVICES:
            content = plan.complete_service(
                live, content, families=self._families, serial=len(self._steps)
            )
            service = kube.service_from(kube.decode_service(_encode_json(content)))
            selectors = [object_at(version, "spec", "selector") for version in (live, content)]
            if service.is_load_balancer and selectors[0] != selectors[1]:
                self._reselected.append(service.key)
            return Step(target, content, service=service)
        if resource is kube.NODES:
            decoded = kube.decode_node(_encode_json(content))
            node = kube.node_from(decoded, with_cordon=True, now=self._snapshot.now)
            return Step(target, content, node=node)
        check = kube.decode_endpoint_slice if resource is kube.ENDPOINT_SLICES else kube.decode_raw
        check(_encode_json(content))
        return Step(target, content)

    def _with_family_default(self, peer: JsonObject) -> JsonObject:
        """Fill in `dualStackAddressFamily` as the API server would, unless its CRD is older."""
        if any(map(has_older_crd, self._snapshot.own(PEER_KIND))):
            return peer
        return peer | {"spec": {DUAL_STACK_FIELD: False, **object_at(peer, "spec")}}

    def _admit(self, step: Step) -> None:
        plan.check_webhooks(
            step,
            self._stored,
            registrations=self._snapshot.objects.get(_WEBHOOKS.kind, ()),
            namespace=self._snapshot.installation.namespace,
        )
        self._store(step)

    def _store(self, step: Step) -> None:
        self._steps.append(step)
        if step.content is None:
            self._stored[step.target.kind].pop(step.target, None)
        else:
            self._stored[step.target.kind][step.target] = step.content

    def _report(self, target: Target, code: str, text: str) -> None:
        self._problems.append(Cause(str(target), text, code, severity=Severity.ERROR))

    @cached_property
    def _families(self) -> list[str]:
        """The cluster's IP families. The Service `kubernetes` has the primary one."""
        snapshot = self._snapshot
        services = sorted(
            snapshot.services.values(), key=lambda service: service.key != ("default", "kubernetes")
        )
        ranges = snapshot.objects.get(resources.SERVICE_CIDRS.kind, ())
        cidrs = [
            cidr for service_cidr in ranges for cidr in array_at(service_cidr, "spec", "cidrs")
        ]
        return plan.families_of(
            [*(ip for service in services for ip in service.cluster_ips), *cidrs]
        ) or ["IPv4"]

    def _endpoints(self) -> dict[ServiceKey, Endpoints]:
        """Return the endpoints of all Services after the change; empty if no slice changes."""
        if all(step.target.kind != "EndpointSlice" for step in self._steps):
            return {}
        slices: dict[ServiceKey, list[kube.EndpointSliceObject]] = {
            key: [] for key in self._snapshot.endpoints
        }
        for content in self._stored["EndpointSlice"].values():
            if key := (endpoint_slice := kube.decode_endpoint_slice(_encode_json(content))).key:
                slices.setdefault(key, []).append(endpoint_slice)
        return {key: kube.endpoints_from(own_slices) for key, own_slices in slices.items()}


def _encode_json(content: JsonObject) -> bytes:
    return json.dumps(content).encode()
