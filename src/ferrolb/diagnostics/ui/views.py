"""Collects the template values for each page of `ferrolb ui`, such as status, pools and nodes."""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import PEER_KIND, POOL_KIND
from ferrolb.diagnostics.explain import (
    explain_address,
    explain_node,
    explain_peer,
    explain_service,
    users_of,
)
from ferrolb.diagnostics.report import Answer, Severity
from ferrolb.diagnostics.rows import natural, node_row, pool_answer, pool_row
from ferrolb.diagnostics.ui.rendering import render
from ferrolb.diagnostics.ui.selection import choices, chosen_value, order_of, select
from ferrolb.diagnostics.ui.timeline import Incident, complete_moves, find_incidents
from ferrolb.diagnostics.ui.usage_bars import Use
from ferrolb.diagnostics.ui.way import way_of
from ferrolb.model import (
    BadAddress,
    NodeName,
    PoolName,
    ServiceKey,
    array_at,
    parse_address,
    quote_short,
    text_at,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ferrolb.diagnostics.history import Change, Moves
    from ferrolb.diagnostics.ui.messages import Question
    from ferrolb.diagnostics.ui.overview import Overview


type _Values = dict[str, object]

_ROWS: Final = 200
_SESSION_ROWS: Final = 50
_INCIDENTS: Final = 25
_POOLS: Final = 20
"""The number of pools on one page, so that the browser's work does not grow with the cluster."""

_FULLEST_POOLS_SHOWN: Final = 3

_ABOUT_CONNECT: Final = re.compile(r"; --connect tries [^.]*|--connect cannot try [^.]*\. ")


@dataclass(frozen=True)
class _Page[T]:
    rows: Sequence[T]
    number: int
    last: int


def _page[T](rows: Sequence[T], question: Question, size: int = _ROWS) -> _Page[T]:
    last = max(-(-len(rows) // size), 1)
    number = min(max(question.page, 1), last)
    return _Page(rows[(number - 1) * size : number * size], number, last)


class Views:
    """Renders the pages for one snapshot. Each method in `VIEWS` returns its template's values."""

    def __init__(
        self, overview: Overview, logged: Moves, *, adapt: Callable[[Answer], Answer]
    ) -> None:
        self._overview = overview
        self._decisions = overview.decisions
        self._examination = overview.service_counts.examination
        self._logged = logged
        self._adapt = adapt

    def html(self, question: Question) -> str:
        """Render the requested view of the web page as HTML."""
        values = VIEWS[question.view](self, question)
        return render(question.view, question=question, overview=self._overview, **values)

    def status(self, _question: Question) -> _Values:
        """A summary, then the findings by cause, the fullest pools and the latest incidents."""
        overview = self._overview
        causes: dict[str, list[Answer]] = {}
        for answer in overview.problems:
            causes.setdefault(answer.code, []).append(self._adapt(answer))
        cells = [cell for row in self._overview.sessions.values() for cell in row.values()]
        return {
            "causes": causes,
            "programs": [
                next(cause for cause in overview.status.causes if cause.subject == subject)
                for subject in ("controller", "speakers")
            ],
            "sessions": Counter(cell.is_up for cell in cells),
            "fullest": [
                text_at(pool, "name") for pool in array_at(overview.status.details, "pools")
            ][:_FULLEST_POOLS_SHOWN],
            "incidents": self._incidents,
        }

    def services(self, question: Question) -> _Values:
        """The page that lists all Services, or those whose problem has the code in `name`."""
        overview = self._overview
        code = question.name
        entries = overview.affected(code) if code else list(overview.services.values())
        rows = select(entries, question.selection)
        return {
            "page": _page(rows, question),
            "count": len(rows),
            "total": len(entries),
            "choices": choices(entries, question.selection),
            "chosen": partial(chosen_value, question.selection),
            "order": order_of(question.selection),
        }

    def service(self, question: Question) -> _Values:
        """The page of one Service: its diagnosis, and the moves of its addresses between nodes."""
        namespace, _, name = question.name.partition("/")
        key = ServiceKey(namespace, name)
        answer = _for_page(self._adapt(explain_service(self._examination, key)))
        return {
            "answer": answer,
            "way": way_of(answer, self._decisions.snapshot),
            "entry": self._overview.services.get(key),
            "changes": [
                change for change in self._moves.changes if change.service == question.name
            ],
        }

    def address(self, question: Question) -> _Values:
        """The page of one IP address: its diagnosis, its Services and its moves between nodes."""
        ip = parse_address(question.name)
        if isinstance(ip, BadAddress):
            answer = _unknown_answer(f"{quote_short(question.name)} is not an address.")
            return {"answer": answer, "way": (), "entries": (), "changes": ()}
        keys = users_of(self._decisions, ip)
        unread = None if keys else self._read_failure_answer(POOL_KIND)
        answer = unread or _for_page(self._adapt(explain_address(self._examination, ip)))
        return {
            "answer": answer,
            "way": way_of(answer, self._decisions.snapshot),
            "entries": [entry for key, entry in self._overview.services.items() if key in keys],
            "changes": [change for change in self._moves.changes if str(ip) in change.addresses],
        }

    def pools(self, question: Question) -> _Values:
        """The usage bars and the explanations of all pools."""
        page = _page(list(self._overview.pools), question, _POOLS)
        answers = {name: pool_row(self._examination, name).answer for name in page.rows}
        return {"page": page, "answers": answers, "unread": self._read_failure_answer(POOL_KIND)}

    def pool(self, question: Question) -> _Values:
        """The page of one pool: its diagnosis, and its addresses as usage bars and as a table."""
        name = PoolName(question.name)
        strips = self._overview.pools.get(name, [])
        runs = sorted(
            (run for strip in strips for run in strip.runs), key=lambda run: run.use is not Use.FREE
        )
        answer = self._adapt(pool_answer(self._examination, name))
        return {"answer": answer, "strips": strips, "page": _page(runs, question)}

    def nodes(self, question: Question) -> _Values:
        """All nodes with the addresses that they announce."""
        page = _page(self._overview.nodes, question)
        latest: dict[str, Change] = {}
        for change in reversed(self._moves.changes):
            latest[change.source] = latest[change.target] = change
        by_node = self._overview.by_node
        return {
            "page": page,
            "rows": [
                node_row(self._examination, name, by_node.get(name, [])) for name in page.rows
            ],
            "latest": latest,
            "unread": self._read_failure_answer("Node"),
        }

    def node(self, question: Question) -> _Values:
        """The page of one node: its diagnosis, its Services, and address moves to and from it."""
        name = NodeName(question.name)
        rows = self._overview.by_node.get(name, [])
        return {
            "answer": self._read_failure_answer("Node")
            or self._adapt(explain_node(self._examination, name)),
            "page": _page([self._overview.services[row.key] for row in rows], question),
            "incidents": [
                incident
                for incident in self._incidents
                if name in {*incident.sources, *incident.targets}
            ],
        }

    def sessions(self, question: Question) -> _Values:
        """The BGP and BFD sessions of each node, and the explanation of each faulty BGPPeer."""
        page = _page(list(self._overview.sessions), question, _SESSION_ROWS)
        peers = {
            name: cell.peer
            for row in page.rows
            for name, cell in self._overview.sessions[row].items()
        }
        unread = self._read_failure_answer("Node", PEER_KIND)
        names = [entry.name for entry in self._overview.entries if entry.kind == "peer"]
        answers = {} if unread else {name: explain_peer(self._examination, name) for name in names}
        return {
            "page": page,
            "rows": self._overview.sessions,
            "peers": [peers[name] for name in sorted(peers, key=natural)],
            "faults": {
                name: self._adapt(answer)
                for name, answer in answers.items()
                if answer.severity is not Severity.OK
            },
            "unread": unread,
        }

    def peer(self, question: Question) -> _Values:
        """The page of one BGPPeer: which nodes have a session with it, and why others have none."""
        unread = self._read_failure_answer("Node", PEER_KIND)
        return {"answer": unread or self._adapt(explain_peer(self._examination, question.name))}

    def moves(self, question: Question) -> _Values:
        """The page of address moves: all incidents, newest first, or the moves of one (`name`)."""
        incident = next(
            (incident for incident in self._incidents if incident.name == question.name), None
        )
        return {
            "moves": self._moves,
            "incident": incident,
            "page": _page(incident.moves, question)
            if incident
            else _page(self._incidents, question, _INCIDENTS),
        }

    @cached_property
    def _incidents(self) -> list[Incident]:
        return find_incidents(self._moves.changes)

    @cached_property
    def _moves(self) -> Moves:
        return complete_moves(self._overview, self._logged)

    def _read_failure_answer(self, *kinds: str) -> Answer | None:
        unread = self._decisions.snapshot.unread
        why = "; ".join(unread[kind] for kind in kinds if kind in unread)
        return _unknown_answer(f"The answer is not known: {why}.") if why else None


def _for_page(answer: Answer) -> Answer:
    """Return an answer without the footer's hint at a flag, which the page does not have."""
    return replace(answer, footer=_ABOUT_CONNECT.sub("", answer.footer))


def _unknown_answer(sentence: str) -> Answer:
    return Answer(severity=Severity.UNKNOWN, code="", verdict=sentence)


VIEWS: Final[dict[str, Callable[[Views, Question], _Values]]] = {
    "status": Views.status,
    "services": Views.services,
    "service": Views.service,
    "address": Views.address,
    "pools": Views.pools,
    "pool": Views.pool,
    "nodes": Views.nodes,
    "node": Views.node,
    "sessions": Views.sessions,
    "peer": Views.peer,
    "moves": Views.moves,
}
"""The methods of the views, by the last part of the URL path, which also names the template."""
