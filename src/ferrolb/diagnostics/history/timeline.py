"""Merges the decision logs of controller and speakers into one chronological list of events."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from ipaddress import ip_address
from itertools import accumulate
from operator import attrgetter
from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.diagnostics.history.causes import (
    FAILURES,
    INTENDED,
    crash_cause,
    layer2_cause,
    refusal_cause,
    route_cause,
)
from ferrolb.diagnostics.history.changes import Change
from ferrolb.diagnostics.history.peer_observations import Partition, PeerObservations
from ferrolb.diagnostics.report import name_some
from ferrolb.model import quote_short, quote_some

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from ferrolb.diagnostics.history.logs import Entry, Log
    from ferrolb.diagnostics.history.records import Record

MAX_MOVES: Final = 10_000
"""How many of the newest address moves are kept; finding so many takes about half a second."""

_TOGETHER: Final = timedelta(seconds=10)
"""The time within which log records of several programs count as one incident.

It is long enough even if speakers detect failures with MetalLB's slower gossip timers.
"""

EFFECTS: Final = frozenset({"noIPAllocated", "ipNotAllowed"})
"""Cause codes for announcements that ended only because the address or its pool was taken away."""

_AT: Final = attrgetter("at")

_SPEAKER_STATES: Final = {
    "started": "started",
    "stopped": "was stopped",
    "silent": "fell silent",
    "crashed": "crashed",
    "back": "answered again",
}
_SESSION_STATES: Final = {
    "up": "was established",
    "down": "went down",
    "failed": "could not be established",
    "closed": "was closed",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Moves:
    """The changes of the announcing node on layer 2, newest first."""

    changes: tuple[Change, ...] = ()
    since: datetime | None = None
    unknown: tuple[str, ...] = ()


def find_moves(logs: Sequence[Log], unknown: Iterable[str] = ()) -> Moves:
    """Return the logged moves of addresses between nodes; not first announcements or deletions."""
    entries = [
        entry for entry in merge(logs) if entry.record.kind in {"layer2", "speaker", "omitted"}
    ]
    since = min((log.first for log in logs if log.first and log.entries), default=None)
    sizes = list(accumulate(len(entry.record.services) or 1 for entry in reversed(entries)))
    if (count := bisect_right(sizes, 2 * MAX_MOVES)) < len(entries):  # two nodes record a move
        entries, since = entries[-count:], entries[-count].at
    moves = [
        change
        for change in find_changes(entries)
        if change.service and change.source != change.target and (change.source or change.outage_s)
    ]
    omitted = {entry.record.by for entry in entries if entry.record.reason == "budget"} - {""}
    gaps = [f"{name_some(sorted(omitted))} omitted records to limit the log"] if omitted else []
    return Moves(
        changes=tuple(reversed(moves[-MAX_MOVES:])),
        since=since,
        unknown=(*unknown, *problems_of(logs), *gaps),
    )


def problems_of(logs: Iterable[Log]) -> list[str]:
    """Return messages on why Pod logs are incomplete, one for all logs with the same problem."""
    names = defaultdict(list)
    for log in logs:
        for problem in log.problems():
            names[problem].append(log.name)
    return [f"the log of {name_some(log_names)} {problem}" for problem, log_names in names.items()]


def merge(logs: Iterable[Log]) -> list[Entry]:
    """Return the decision records of all logs in order of time, without duplicates."""
    unique = {
        (entry.at, msgspec.json.encode(entry.record)): entry
        for log in logs
        for entry in log.entries
    }
    return sorted(unique.values(), key=_AT)


def find_changes(
    entries: Sequence[Entry], is_wanted: Callable[[str], bool] = lambda _: True
) -> list[Change]:
    """Turn log records into a chronological list of events; `is_wanted` filters Services."""
    timeline = _Timeline(entries)
    for at, record in entries:
        if not record.services:
            timeline.add_state(Change(at=at, code="", record=record))
        for name, *ips in (service.split(" ") for service in record.services):
            if is_wanted(name):
                change = Change(at=at, code="", service=name, addresses=(*ips,), record=record)
                timeline.add_decision(change)
    return _with_ends(sorted(timeline.changes, key=_AT))


def _with_ends(changes: list[Change]) -> list[Change]:
    """Return the changes with the end time of each lasting fault filled in.

    A fault ends with the next change of its topic, or with the deletion of its Service.
    """
    following: dict[tuple[str, ...], datetime] = {}
    found = []
    for change in reversed(changes):
        topic = _topic(change)
        ends = (following.get(topic), following.get((change.service, "gone")))
        ended = change.at if change.code in EFFECTS else min(filter(None, ends), default=None)
        found.append(replace(change, ended=ended) if change.is_lasting else change)
        if change.record.services or not change.service:  # not a copy for a routed Service
            following[topic] = change.at
    return found[::-1]


def _topic(change: Change) -> tuple[str, ...]:
    record = change.record
    if record.kind in {"session", "speaker", "pool"}:
        return (record.kind, record.name, record.by if record.kind == "session" else "")
    if change.code in {"serviceDeleted", "notLoadBalancer"}:
        return (change.service, "gone")
    return (change.service, "address" if record.kind == "address" else "announcement")


class _Timeline:
    """Turns logged decisions, given in order of time, into readable events without duplicates."""

    def __init__(self, entries: Sequence[Entry]) -> None:
        self.changes: list[Change] = []
        self._witnesses = PeerObservations(entries)
        self._readdressed: dict[str, tuple[str, str]] = {}
        """By Service, the nodes before and after a change of its address."""
        self._announced: dict[str, dict[str, Change]] = {}  # on layer 2, by Service and address
        self._routes: dict[str, dict[str, Change]] = defaultdict(dict)  # by node and Service
        self._speakers: dict[str, Change] = {}
        self._pools: dict[str, Change] = {}
        self._deleted: set[str] = set()
        self._routed = {entry.record.pool for entry in entries if entry.record.kind == "bgp"}

    def add_state(self, change: Change) -> None:
        record = change.record
        change = replace(change, code=record.kind + record.state.title())
        if record.kind == "speaker" and record.state in _SPEAKER_STATES:
            self._on_speaker(change)
        elif record.kind == "session" and record.state in _SESSION_STATES:
            self._on_session(change)
        elif record.kind == "controller" and record.state == "started":
            self.changes.append(replace(change, what="a controller became the leader"))
        elif record.kind == "pool":
            what = f"pool {quote_short(record.name)} was {record.state}"
            what += f" ({record.text})" if record.text else ""
            if record.reason == "namespaces":
                what = f"the namespaces that may use pool {quote_short(record.name)} changed"
            self._pools[record.name] = _fault(change, what, is_fault=record.state == "invalid")
            self.changes.append(self._pools[record.name])

    def add_decision(self, change: Change) -> None:
        record = change.record
        name = change.service
        if record.reason == "serviceDeleted":
            self._announced.pop(name, None)
            self._routes[record.by].pop(name, None)
            if name not in self._deleted or record.kind == "address":  # only it names the pool
                self.changes.append(replace(change, code=record.reason, what="was deleted"))
            self._deleted.add(name)
            return
        self._deleted.discard(name)
        if record.kind == "layer2":
            self._on_layer2(change)
        elif record.kind == "bgp":
            self._on_routes(change)
        elif record.kind == "address":
            self.changes.append(self._assignment(change))
            if record.reason == "notLoadBalancer":  # to speakers, that looks like a deletion
                self._deleted.add(name)

    def _on_speaker(self, change: Change) -> None:
        record = change.record
        node = record.name
        state = record.state
        last = self._speakers.get(record.name)
        was = "" if last is None else last.record.state
        if state == "silent" and self._witnesses.saw_crash(node, change.at):
            return
        what = f"the speaker on {node} {_SPEAKER_STATES[state]}"
        if state == "silent" and (partition := self._partition(node, change)):
            if partition.isolated == record.by:
                return
            change, what = replace(change, code=partition.code), partition.phrase
        if state == was != "started" or (state == "back" and was not in {"silent", "crashed"}):
            return
        is_fault = state in {"silent", "crashed"}
        if is_fault and was in {"silent", "crashed"}:
            return
        at = change.at - timedelta(seconds=record.seconds)
        change = _fault(replace(change, at=at, source=node), what, is_fault=is_fault)
        self._speakers[node] = change
        self.changes.append(change)
        if state == "started":
            self._routes[node].clear()
        elif state != "back":
            self._add_for_routes(node, replace(change, what="lost its BGP speaker", why=what))

    def _on_session(self, change: Change) -> None:
        record = change.record
        peer = f"BGPPeer {quote_short(record.name)}"
        what = f"the session with {peer} {_SESSION_STATES[record.state]}"
        what += f" ({record.text})" if record.text else ""
        change = replace(change, node=record.by, peers=(record.name,))
        change = _fault(change, what, is_fault=record.state in {"down", "failed"})
        self.changes.append(change)
        effect = "had a route" if record.state == "up" else "had no route"
        self._add_for_routes(record.by, replace(change, what=effect, why=what))

    def _add_for_routes(self, node: str, change: Change) -> None:
        """Copy a speaker's or BGP session's event to each Service advertised through it."""
        self.changes += (
            replace(change, service=name, addresses=advertised.addresses, node=node, peers=())
            for name, advertised in self._routes[node].items()
            if set(change.peers) <= set(advertised.peers)
        )

    def _on_routes(self, change: Change) -> None:
        record = change.record
        before = self._routes[record.by].pop(change.service, None)
        if record.peers:
            change = self._routes[record.by][change.service] = _advertisement(change)
        else:
            code, why = route_cause(record)
            peers = before.peers if before else record.inputs.peers
            is_moved = code == "noLocalEndpoints" and not record.inputs.has("noEndpoints")
            change = replace(change, code=code, why=why, peers=peers)
            is_fault = code not in INTENDED and not is_moved
            change = _fault(change, "was withdrawn from BGP", is_fault=is_fault)
        self.changes.append(replace(change, node=record.by))

    def _assignment(self, change: Change) -> Change:
        record = change.record
        old = ", ".join(change.record.before)
        pool = self._pools.get(record.source)
        is_recent = pool is not None and change.at - pool.at < _TOGETHER
        edit = pool.what if old and pool and is_recent and _explains(pool.record, change) else ""
        if change.addresses:
            what = f"got {', '.join(change.addresses)} from pool {quote_short(record.pool)}"
            if set(record.before) <= set(change.addresses):
                return replace(change, code="assigned", what=what)
            loss = edit or (record.text and f"of this: {record.text}")
            what, why = (
                f"{what} instead of {old}",
                loss or "the old address did not match its request",
            )
            return replace(change, code="reassigned", what=what, why=why, is_fault=bool(loss))
        code, why = refusal_cause(record)
        if edit and code not in INTENDED:
            why = f"{edit}, and then {refusal_cause(record, follows_because=False)[1]}"
        what = "stopped waiting for an address" if code in INTENDED else "got no address"
        what = f"lost {old}" if old else what
        return _fault(replace(change, code=code, why=why), what, is_fault=code not in INTENDED)

    def _on_layer2(self, change: Change) -> None:
        record = change.record
        first = "".join(change.addresses[:1])
        own = self._announced.setdefault(change.service, {})
        # only such a record can be about one of several addresses, each with its own node
        is_part = bool(first) and not record.inputs.is_whole
        last = own.get(first) or (None if is_part else next(reversed(own.values()), None))
        if record.reason == "notOwner":  # without the API, it gave way to an unknown speaker
            return
        source = self._source_of(change, last)
        record = msgspec.structs.replace(record, source=source)
        code, why = layer2_cause(record, None if last is None else last.record)
        if code == "noAdvertisement" and not source and record.pool in self._routed:
            return
        if code == "speakerSilent" and self._witnesses.saw_crash(source, change.at):
            # only some speakers have a connection whose end shows the crash
            code, why = crash_cause(record)
        if code == "speakerSilent" and (partition := self._partition(source, change)):
            code, why, isolated = partition
            if isolated == record.by:  # the old node has continued to answer
                if record.target == record.by:
                    what = f"was also announced by {record.by}"
                    self.changes.append(replace(change, code=code, what=what, why=why))
                return
        change = replace(change, code=code, why=why, source=source, target=record.target)
        if last is not None and _is_repetition(change, last, self._speakers.get(source)):
            return
        if not is_part:
            own.clear()
        change = own[first] = self._move(change, last)
        self.changes.append(
            replace(change, what=f"{change.what} ({first})") if own.keys() - {first} else change
        )

    def _source_of(self, change: Change, last: Change | None) -> str:
        """Return the node that has had the address before; "" if the Service has had another."""
        record = change.record
        if last is None:
            return record.source
        if last.addresses and change.addresses and set(last.addresses).isdisjoint(change.addresses):
            self._readdressed[change.service] = record.source, record.target
            return ""
        if self._readdressed.pop(change.service, None) == (record.source, record.target):
            return ""  # the other node's record of the same change
        return record.source or last.target

    def _partition(self, silent: str, change: Change) -> Partition | None:
        return self._witnesses.partition(silent, change.record.by, change.at)

    def _move(self, change: Change, last: Change | None) -> Change:
        source, target = change.source, change.target
        if not target:
            what = f"was no longer announced by {source}" if source else "was not announced"
            return _fault(change, what, is_fault=change.code not in INTENDED)
        if source in {"", target}:
            was_lost = last is not None and last.source and last.is_lasting
            outage_s = (change.at - last.at).total_seconds() if last and was_lost else None
            return replace(change, what=f"was announced by {target}", outage_s=outage_s)
        if change.code == "partition":  # the logs do not show which side the clients were on
            why = f"{change.why} (clients may still have reached {source})"
            return replace(change, what=f"was also announced by {target}", why=why, is_fault=True)
        is_fault = change.code in FAILURES
        outage_s = change.record.seconds or (None if is_fault else 0.0)
        failure = self._speakers.get(source)
        if outage_s is None and failure is not None and failure.is_fault:
            # the speaker measures a shared address only for its first Service
            outage_s = max((change.at - failure.at).total_seconds(), 0.0)
        what = f"moved from {source} to {target}"
        return replace(change, what=what, outage_s=outage_s, is_fault=is_fault)


def _advertisement(change: Change) -> Change:
    record = change.record
    change = replace(change, peers=record.peers)
    usual = [peer for peer in record.peers if peer not in record.backups]
    ways = [f"to BGPPeer {quote_some(usual)}"] if usual else []
    if not record.backups:
        return replace(change, code="advertised", what=f"was advertised {ways[0]}")
    ways.append(f"as a backup route to BGPPeer {quote_some(record.backups)}")
    why = f"the route of {name_some(record.awaited) or 'another node'} was in doubt"
    return replace(change, code="backupRoute", what=f"was advertised {' and '.join(ways)}", why=why)


def _is_repetition(change: Change, last: Change, speaker: Change | None) -> bool:
    """Return whether a change only repeats the previous one, as logged by another node.

    The announcement of a restarted speaker counts as new.
    """
    if (change.target, change.addresses) != (last.target, last.addresses):
        return False
    if not change.target:
        return change.record.reason == last.record.reason
    if change.record.source and not last.source and not last.why:
        return False  # a starting speaker does not know the previous node
    is_restarted = speaker is not None and speaker.at - last.at > _TOGETHER
    return bool(change.record.source) or not is_restarted


def _explains(pool: Record, loss: Change) -> bool:
    """Return whether a pool's change has cost a Service its address, and not just preceded that."""
    if pool.state in {"deleted", "invalid"}:
        return True
    if loss.addresses:  # then the record says why the former address was not allowed
        return "is not allowed in config" in loss.record.text
    return pool.reason == "namespaces" or not all(
        _is_in_ranges(text, pool.text) for text in loss.record.before
    )


def _is_in_ranges(address: str, ranges: str) -> bool:
    with suppress(ValueError, TypeError):
        ip = ip_address(address)
        bounds = ([*map(ip_address, each.split("-"))] for each in ranges.split(", "))
        return any(int(a) <= int(ip) <= int(b) for a, b in bounds if a.version == ip.version)
    return False


def _fault(change: Change, what: str, *, is_fault: bool) -> Change:
    return replace(change, what=what, is_fault=is_fault, is_lasting=is_fault)
