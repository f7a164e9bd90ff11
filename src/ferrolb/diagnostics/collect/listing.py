"""Reads only what each list of `ferrolb get` needs, and selects its rows."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import PEER_KIND, POOL_KIND
from ferrolb.diagnostics.collect.checking import read_causes, read_programs
from ferrolb.diagnostics.collect.source import CollectError
from ferrolb.diagnostics.collect.spelling import did_you_mean
from ferrolb.diagnostics.explain import (
    MAX_EXPLAINED,
    Examination,
    ServiceCounts,
    Verdicts,
    needs_explanations,
)
from ferrolb.diagnostics.report import count_of
from ferrolb.diagnostics.rows import (
    NOT_EXAMINED,
    addresses_by_pool,
    natural,
    node_row,
    pool_names,
    pool_of,
    pool_row,
    service_rows,
    services_by_node,
    session_rows,
)
from ferrolb.diagnostics.snapshot import Decisions
from ferrolb.model import quote_short, text_at

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Iterable

    from ferrolb.diagnostics.collect.reading import SnapshotReader
    from ferrolb.model import JsonObject, ServiceKey


@dataclass(frozen=True, slots=True, kw_only=True)
class Wanted:
    """Which rows the user wants; an empty field selects all."""

    names: tuple[str, ...] = ()
    namespace: str = ""
    pool: str = ""
    node: str = ""


async def _services(reader: SnapshotReader, wanted: Wanted) -> list[JsonObject]:
    verdicts = await _read_verdicts(reader, wanted)
    if not wanted.namespace and (why := reader.snapshot().unread.get("Service")):
        hint = "; -n lists one namespace" if reader.client else ""
        raise CollectError("notReadable", f"The answer is not known: {why}{hint}.")
    reader.require("Service")
    decisions = verdicts.service_counts.examination.decisions
    snapshot = decisions.snapshot
    rows = [*service_rows(verdicts).values()]
    if wanted.namespace:
        reader.require_namespace(wanted.namespace)
        rows = [row for row in rows if row.key.namespace == wanted.namespace]
    if wanted.names:
        what = f"LoadBalancer Service in {wanted.namespace} named" if wanted.namespace else ""
        known = {name for row in rows for name in _names_of(row.key)}
        _require(what or "LoadBalancer Service", wanted.names, known)
    if wanted.pool and all(row.pool != wanted.pool for row in rows):
        reader.require(POOL_KIND)
        _require("pool", [wanted.pool], pool_names(decisions))
    if wanted.node and all(wanted.node not in row.nodes for row in rows):
        reader.require("Node", *(["ServiceL2Status", "ServiceBGPStatus"] if reader.client else []))
        _require("node", [wanted.node], snapshot.nodes)
    return [
        row.as_json()
        for row in rows
        if wanted.pool in {"", row.pool}
        and (not wanted.node or wanted.node in row.nodes)
        and not (wanted.names and _names_of(row.key).isdisjoint(wanted.names))
    ]


async def _sessions(reader: SnapshotReader, wanted: Wanted) -> list[JsonObject]:
    await _read_installation(reader, wanted, PEER_KIND, "Node")
    await reader.read_warnings()
    snapshot = reader.snapshot()
    peers = [text_at(peer, "metadata", "name") for peer in snapshot.own(PEER_KIND)]
    _require("BGPPeer", wanted.names, peers)
    _require("node", filter(None, [wanted.node]), snapshot.nodes)
    return [
        row.as_json()
        for row in session_rows(Decisions(snapshot))
        if wanted.node in {"", row.node} and (not wanted.names or row.peer.name in wanted.names)
    ]


async def _pools(reader: SnapshotReader, wanted: Wanted) -> list[JsonObject]:
    await _read_installation(reader, wanted, POOL_KIND)
    team = _team(reader, wanted)
    await reader.read_visible_services(team)
    await read_programs(reader)
    examination = Examination(Decisions(reader.snapshot()))
    names = _chosen("pool", wanted.names, pool_names(examination.decisions))
    rows = [pool_row(examination, name) for name in names]
    if not team:
        return [row.as_json() for row in rows]
    held = addresses_by_pool(examination.decisions, team)
    is_counted = "Service" not in examination.decisions.snapshot.unread
    return [
        row.as_json() | {"assignedToNamespace": held[row.name] if is_counted else None}
        for row in rows
        if wanted.names or held[row.name] or row.is_open_to(team)
    ]


async def _nodes(reader: SnapshotReader, wanted: Wanted) -> list[JsonObject]:
    verdicts = await _read_verdicts(reader, Wanted())
    _require_installation(reader, wanted, "Node")
    examination = verdicts.service_counts.examination
    team = _team(reader, wanted)
    rows = (row for row in service_rows(verdicts).values() if team in {"", row.key.namespace})
    by_node = services_by_node(rows)
    snapshot = examination.decisions.snapshot
    names = _chosen("node", wanted.names, sorted(snapshot.nodes, key=natural))
    unread: JsonObject = {"services": None} if "Service" in snapshot.unread else {}
    return [node_row(examination, name, by_node.get(name, [])).as_json() | unread for name in names]


_LISTS: Final[dict[str, Callable[[SnapshotReader, Wanted], Awaitable[list[JsonObject]]]]] = {
    "services": _services,
    "sessions": _sessions,
    "pools": _pools,
    "nodes": _nodes,
}


async def ask_list(
    reader: SnapshotReader, kind: str, wanted: Wanted
) -> tuple[list[JsonObject], list[str]]:
    """Return the items of `ferrolb get KIND`, and what could not be read.

    Raises:
        CollectError: there can be no list, or `wanted` names something that does not exist.
    """
    items = await _LISTS[kind](reader, wanted)
    unknown = sorted(set(reader.snapshot().unread.values()))
    if count := sum(item["why"] == NOT_EXAMINED for item in items):
        unknown.append(
            f"whether {count_of(count, 'Service')} work: only the speakers' reports were read; "
            f"to examine up to {MAX_EXPLAINED}, choose them by name, -n, --pool or --node"
        )
    return items, unknown


async def _read_verdicts(reader: SnapshotReader, wanted: Wanted) -> Verdicts:
    """Read the Services and their nodes; the causes of faults only if any Service is examined."""
    namespace = wanted.namespace
    await asyncio.gather(reader.read_configuration(), reader.read_visible_services(namespace))
    reader.require_installation()
    await reader.read_announcements()
    decisions = Decisions(reader.snapshot())
    only = _candidates(decisions, wanted)
    if namespace or needs_explanations(decisions, only):
        await asyncio.gather(read_causes(reader, namespace, only), reader.read_endpoints())
        await read_programs(reader)
        decisions = Decisions(reader.snapshot())
    return Verdicts(ServiceCounts(decisions, namespace, only=only))


def _candidates(decisions: Decisions, wanted: Wanted) -> set[ServiceKey] | None:
    """Return the Services that the filters may select; None for all.

    Only these are examined, so that a short list is complete however large the cluster is.
    """
    if not (wanted.names or wanted.pool or wanted.node):
        return None
    snapshot = decisions.snapshot

    def may_be_on_node(key: ServiceKey) -> bool:
        nodes = {*snapshot.layer2.get(key, ()), *snapshot.bgp.get(key, ())}
        return wanted.node in nodes or not nodes

    return {
        key
        for key, service in snapshot.services.items()
        if not wanted.names or not _names_of(key).isdisjoint(wanted.names)
        if not wanted.node or may_be_on_node(key)
        if not wanted.pool or wanted.pool == pool_of(decisions, service)
    }


async def _read_installation(reader: SnapshotReader, wanted: Wanted, *kinds: str) -> None:
    await reader.read_configuration()
    _require_installation(reader, wanted, *kinds)


def _require_installation(reader: SnapshotReader, wanted: Wanted, *kinds: str) -> None:
    if wanted.namespace and (known := reader.snapshot().namespaces):
        _require("namespace", [wanted.namespace], known)
    reader.require_installation()
    reader.require(*kinds)


def _team(reader: SnapshotReader, wanted: Wanted) -> str:
    """Return the wanted namespace; "" for the installation's, which stands for the cluster."""
    is_own = wanted.namespace == reader.snapshot().installation.namespace
    return "" if is_own else wanted.namespace


def _names_of(key: ServiceKey) -> set[str]:
    return {key.name, str(key)}


def _chosen[T: str](what: str, names: Collection[str], existing: list[T]) -> list[T]:
    _require(what, names, existing)
    return [name for name in existing if not names or name in names]


def _require(what: str, names: Iterable[str], existing: Collection[str]) -> None:
    """Raise `CollectError` for a name that does not exist, which must not give an empty list."""
    for name in names:
        if name not in existing:
            hint = did_you_mean(name, ((each, each) for each in existing))
            raise CollectError("notFound", f"There is no {what} {quote_short(name)}.{hint}")
