"""Logs the attempts to join other speakers, which go on for as long as a node is off."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.protocols.gossip import JoinFailed

if TYPE_CHECKING:
    from collections.abc import Collection

    from ferrolb.platform.telemetry import Logger
    from ferrolb.protocols.gossip import JoinSucceeded, SocketAddress


class JoinLog:
    """Logs each outcome once in a peer's absence, and its repetitions at the level `debug`."""

    def __init__(self, log: Logger) -> None:
        self._log = log
        self._logged: dict[SocketAddress, set[JoinFailed | JoinSucceeded]] = {}

    def on_outcome(self, event: JoinFailed | JoinSucceeded) -> None:
        """Log the outcome of one attempt."""
        logged = self._logged.setdefault(event.peer, set())
        is_repeated = event in logged
        if isinstance(event, JoinFailed):
            write = self._log.debug if is_repeated else self._log.warning
            write("partial join", peer=str(event.peer), error=event.reason.value)
        else:
            write = self._log.debug if is_repeated else self._log.info
            write("joined", peer=str(event.peer))
        logged.add(event)

    def on_left(self, peer: SocketAddress) -> None:
        """Note that a new absence begins."""
        self._logged.pop(peer, None)

    def keep_only(self, peers: Collection[SocketAddress]) -> None:
        """Forget all other peers."""
        self._logged = {peer: logged for peer, logged in self._logged.items() if peer in peers}
