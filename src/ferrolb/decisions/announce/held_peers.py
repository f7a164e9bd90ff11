"""Keeps a deleted BGPPeer's session for a moment, in case the peer returns under another name."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ferrolb.decisions.config import BgpConfig
from ferrolb.model import PEER_HOLD_S

if TYPE_CHECKING:
    from collections.abc import Collection


class HeldPeers:
    """Adds the BGPPeers that were deleted a moment ago to each configuration of one node."""

    def __init__(self) -> None:
        self._previous = BgpConfig()
        self._ends: dict[str, float] = {}

    def next_deadline(self) -> float | None:
        """Return when `complete` would leave out a peer that it has added."""
        return min(self._ends.values(), default=None)

    def complete(self, config: BgpConfig, existing: Collection[str], *, now: float) -> BgpConfig:
        """Return the configuration with the held peers; `existing` names all BGPPeer objects.

        If there are none, the cache has already waited for `LAST_DELETION_S`.
        """
        routers = {peer.endpoint for peer in config.peers}
        ends = {
            peer.name: self._ends.get(peer.name, now + PEER_HOLD_S)
            for peer in self._previous.peers
            if existing and peer.name not in existing and peer.endpoint not in routers
        }
        self._ends = {name: at for name, at in ends.items() if now < at}
        held = [peer for peer in self._previous.peers if peer.name in self._ends]
        lacking = {peer.bfd_profile for peer in held} - {one.name for one in config.bfd_profiles}
        profiles = [one for one in self._previous.bfd_profiles if one.name in lacking]
        self._previous = replace(
            config, peers=(*config.peers, *held), bfd_profiles=(*config.bfd_profiles, *profiles)
        )
        return self._previous
