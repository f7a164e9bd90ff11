"""The queries of the forwarding check, and the generators that send them in rounds."""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Generator, Hashable, Iterable

    from ferrolb.model import IPAddress, MacAddress

ROUND_S: Final = 0.5
"""How long the answers to a round of queries are awaited."""


class Syn(NamedTuple):
    """A probe: a SYN for a Service, sent to a node. Only a SYN-ACK from that MAC address counts."""

    interface: str
    source: IPAddress
    mac: MacAddress
    ip: IPAddress
    port: int


class HostQuery(NamedTuple):
    """An ARP or NDP request for a host."""

    interface: str
    ip: IPAddress


type Query = Syn | HostQuery

type Job = Generator[list[Query], list[bool]]
"""Yields its queries for a round, and then gets for each whether it was answered."""


class Jobs:
    """Runs jobs side by side."""

    def __init__(self) -> None:
        self._new: dict[Hashable, Job] = {}
        self._running: dict[Hashable, tuple[Job, list[Query]]] = {}

    def start(self, key: Hashable, job: Job) -> None:
        """Run a job from the next round on, unless one with that key is running."""
        if key not in self._running:
            self._new[key] = job

    def end_round(self, answers: Iterable[bool]) -> None:
        """Give the jobs the answers to the queries that `begin_round` has returned."""
        rest = iter(answers)
        for key, (job, queries) in [*self._running.items()]:
            own_answers = list(islice(rest, len(queries)))
            try:
                next_queries = job.send(own_answers)
            except StopIteration:
                del self._running[key]
            else:
                self._running[key] = (job, next_queries)

    def begin_round(self) -> list[Query]:
        """Return the queries of all jobs."""
        while self._new:
            key, job = self._new.popitem()
            queries = next(job, None)
            if queries is not None:
                self._running[key] = job, queries
        return [query for _, queries in self._running.values() for query in queries]
