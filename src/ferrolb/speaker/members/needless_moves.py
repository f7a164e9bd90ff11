"""Notices when a node returns soon after this speaker has taken its addresses."""

from __future__ import annotations

import asyncio
from collections import deque
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import needless_failover
from ferrolb.decisions.config import NeedlessMoveFacts
from ferrolb.platform.net import is_listening
from ferrolb.platform.telemetry import get_logger
from ferrolb.speaker.maintenance import node_subject

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.decisions.failover import Ownership
    from ferrolb.model import IPAddress, NodeName
    from ferrolb.speaker.members.membership import Members
    from ferrolb.speaker.shared import Shared

RETURN_S: Final = 10.0
"""The longest silence after which a move counts as needless."""

SHOWN_S: Final = 3600.0

_PAUSE_S: Final = 0.02
"""Between two connections; one to a silent node takes 0.3 s."""

_MAX_MOVES: Final = 8
_MAX_ADDRESSES: Final = 32


@dataclass(slots=True)
class _Takeover:
    since: float
    failover_s: float = 0.0
    has_flows: bool = False
    addresses: set[str] = field(default_factory=set)

    def add(self, ip: IPAddress, failover_s: float, *, has_flows: bool) -> None:
        self.addresses.add(str(ip))
        self.failover_s, self.has_flows = failover_s, has_flows


class NeedlessMoves:
    """Asks a former owner at its gossip port. A node that has restarted refuses at first."""

    def __init__(self, shared: Shared, members: Members, machine: Ownership) -> None:
        self._shared = shared
        self._members = members
        self._machine = machine
        self._silences: dict[NodeName, _Takeover] = {}
        self._new: asyncio.Queue[NodeName] = asyncio.Queue()
        self._moves: deque[tuple[float, NeedlessMoveFacts]] = deque(maxlen=_MAX_MOVES)
        self._has_kept: Callable[[NodeName, float], bool] = lambda _node, _silent_s: False

    def follow_connections(self, has_kept: Callable[[NodeName, float], bool]) -> None:
        """Set what says whether a node's connections have outlasted so many seconds of silence."""
        self._has_kept = has_kept

    def facts(self) -> tuple[NeedlessMoveFacts, ...]:
        """Return the latest needless moves of the last hour."""
        return tuple(move for at, move in self._moves if self._shared.now() < at + SHOWN_S)

    def on_taken(
        self, node: NodeName, ip: IPAddress, *, has_flows: bool, silent_since: float
    ) -> None:
        """Await the return of a silent node whose address has just moved here."""
        if node not in self._silences:
            self._silences[node] = _Takeover(silent_since)
            self._new.put_nowait(node)
        silence = self._silences[node]
        has_flows |= silence.has_flows
        failover_s = self._machine.liveness.failover_s_of(node, has_flows=has_flows)
        silence.add(ip, failover_s, has_flows=has_flows)

    async def run(self) -> None:
        """Run until cancelled."""
        async with asyncio.TaskGroup() as group:
            while True:
                group.create_task(self._follow(await self._new.get()), name="former owner")

    async def _follow(self, node: NodeName) -> None:
        silence = self._silences[node]
        if await self._resumes(node, until=silence.since + RETURN_S):
            self._report(node, silence)
        del self._silences[node]

    async def _resumes(self, node: NodeName, *, until: float) -> bool:
        address = self._members.address_of(node)
        while address is not None and self._shared.now() < until:
            is_open = await is_listening(address.ip, address.port)
            if is_open is not None:
                return is_open
            await asyncio.sleep(_PAUSE_S)
        return False

    def _report(self, name: NodeName, silence: _Takeover) -> None:
        shared = self._shared
        silent_s = shared.now() - silence.since
        move = NeedlessMoveFacts(
            node=name,
            at=shared.client.server_time or datetime.now(UTC),
            silent_s=round(silent_s, 1),
            failover_s=silence.failover_s,
            addresses=tuple(sorted(silence.addresses)[:_MAX_ADDRESSES]),
            has_kept_connections=not silence.has_flows and self._has_kept(name, silent_s),
        )
        self._moves.append((shared.now(), move))
        note = needless_failover(
            name,
            silent_s=move.silent_s,
            failover_s=move.failover_s,
            has_kept_connections=move.has_kept_connections,
        )
        say = get_logger().info if move.has_kept_connections else get_logger().warning
        say("a failover was needless", message=note.message)
        node = shared.watches.nodes.get(("", name))
        if node is not None:
            shared.recorder.record(node_subject(node), note)
