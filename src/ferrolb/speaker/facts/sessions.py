"""Facts about the BGP sessions, and about other BGP programs on the node."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import SessionFacts, password_flaw
from ferrolb.platform.net import ForeignSocket, foreign_sockets
from ferrolb.speaker.facts.first_seen import FirstSeen

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from datetime import datetime

    from ferrolb.speaker.bgp.bfd import Bfd
    from ferrolb.speaker.bgp.router import Router

SCAN_DOWN_S: Final = 10.0
SCAN_UP_S: Final = 300.0
"""Seconds between searches for other BGP programs on the node while all sessions are up.

While any session is down, `SCAN_DOWN_S` applies instead.
"""

SCAN_REST: Final = 200
"""The pause after a search for other BGP programs on the node, in multiples of its duration."""

MAX_MESSAGE_CHARS: Final = 300
"""The longest published error text of a session; a router's own has up to 255 bytes (RFC 9003)."""

_BGP_PORT: Final = 179


class SessionObserver:
    """Collects facts about the BGP sessions, and about other BGP programs on the node."""

    def __init__(
        self, routers: Callable[[], Iterable[Router]], bfd: Bfd, now: Callable[[], float]
    ) -> None:
        self._bfd = bfd
        self._routers = routers
        self._now = now
        self._first_seen: FirstSeen[tuple[str, float], datetime] = FirstSeen()
        self._foreign: frozenset[ForeignSocket] = frozenset()
        self._scanned: dict[str, bool] = {}
        self._rests_until = self._due_at = float("-inf")

    @property
    def has_other_listener(self) -> bool:
        """Whether another program listens on the BGP port."""
        return ForeignSocket(_BGP_PORT, None) in self._foreign

    def established(self) -> set[str]:
        """Return the BGPPeers whose session is up."""
        return {each.peer.name for each in self._routers() if each.record.session is not None}

    async def scan(self) -> None:
        """Search for other BGP programs, if a session has changed or the last search is old."""
        routers = list(self._routers())
        began = self._now()
        states = {router.peer.name: router.record.session is not None for router in routers}
        if began < self._rests_until or (states == self._scanned and began < self._due_at):
            return
        ports = {_BGP_PORT, *(router.peer.port for router in routers)}
        self._foreign = await foreign_sockets(ports) if routers else frozenset()
        self._scanned = states
        self._rests_until = began + min(SCAN_REST * (self._now() - began), SCAN_UP_S)
        self._due_at = began + (SCAN_UP_S if all(states.values()) else SCAN_DOWN_S)

    def facts(self, wall: datetime) -> tuple[SessionFacts, ...]:
        """Return the BGP sessions' states for the ConfigurationState, those that are down first."""
        routers = {(router.peer.name, router.record.since): router for router in self._routers()}
        first_seen = self._first_seen.observe(routers, wall)
        found = (self._facts_of(routers[key], since) for key, since in first_seen.items())
        return tuple(sorted(found, key=lambda session: (session.is_up, session.peer)))

    def _facts_of(self, router: Router, since: datetime) -> SessionFacts:
        is_up = router.record.session is not None
        cause = router.record.cause
        bfd = self._bfd.status_of(router)
        flapping = router.record.flapping(now=self._now())
        return SessionFacts(
            peer=router.peer.name,
            address=str(router.address or router.name),
            port=router.peer.port,
            my_asn=router.peer.shown_asn,
            is_up=is_up,
            since=since,
            failure=cause.kind if cause and not is_up else "",
            message=cause.text[:MAX_MESSAGE_CHARS] if cause else "",
            source="" if is_up else str(router.session.source or ""),
            flapping=flapping.cause[:MAX_MESSAGE_CHARS] if flapping else "",
            loses_echo=flapping is not None
            and self._bfd.has_lost_echo(router, since=flapping.since),
            router_asn=cause.router_asn if cause and not is_up else 0,
            missing_families=tuple(
                version
                for version in (4, 6)
                if is_up and router.peer.carries(version) and version not in router.versions
            ),
            has_rival=any(sock.remote and sock.remote == router.address for sock in self._foreign),
            bfd="" if bfd is None else "up" if bfd.is_up else "down",
            bfd_fault=self._bfd.faults.get(router.peer.name, "")[:MAX_MESSAGE_CHARS],
            password_flaw="" if is_up else password_flaw(router.peer.password),
            lacks_restart=router.machine.lacks_restart,
        )
