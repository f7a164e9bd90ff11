"""Records events on BGPPeers for errors that only a speaker sees: Secrets, FRR, sessions."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import (
    ASN_FROM_LABEL,
    SOURCE_FROM,
    WITHOUT_RESTART,
    ConfigRemark,
    read_peer,
    without_bfd,
)
from ferrolb.model import ObjectRef, PeerFaultKind
from ferrolb.platform.kube import BGP_PEERS
from ferrolb.platform.runtime import ObjectEvents, report_lasting

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from ferrolb.decisions.config import ConfigError
    from ferrolb.model import PeerFault
    from ferrolb.platform.kube import Cache, EventRecorder, RawObject

_CHECKED_BY_CONTROLLER: Final = frozenset({"spec.bfdProfile", "spec.peerAddress", "spec.interface"})
"""BGPPeer fields whose errors the controller reports, as it compares them with other objects."""

_FAULTS: Final = {
    PeerFaultKind.BAD_LABEL: (ASN_FROM_LABEL, "a node's label has no AS number"),
    PeerFaultKind.NO_ADDRESS: (SOURCE_FROM, "a node has no such address"),
    PeerFaultKind.SEVERAL_ADDRESSES: (SOURCE_FROM, "a node has several such addresses"),
}
"""The annotation and the event's text. A missing label gets none, since new nodes begin so."""


class PeerEvents:
    """Reports this node's BGP errors as events on BGPPeers; equal ones of several nodes merge."""

    def __init__(self, peers: Cache[RawObject], recorder: EventRecorder) -> None:
        self._peers = peers
        self._events = ObjectEvents([(BGP_PEERS, peers)], recorder)
        self._errors: list[ConfigError] = []
        self._remarks: list[ConfigRemark] = []
        self._faults: list[ConfigRemark] = []
        self._changed = asyncio.Event()

    def set_errors(self, errors: Sequence[ConfigError]) -> None:
        """Replace the configuration errors from which the events on BGPPeers are made."""
        self._errors = [error for error in errors if self._is_ours(error)]
        self._changed.set()

    def set_shortfalls(self, bfd: Mapping[str, str], without_restart: Collection[str]) -> None:
        """Report in events why BGPPeers lack BFD, and which lack graceful restart."""
        found = [(name, "spec.bfdProfile", without_bfd(fault)) for name, fault in bfd.items()]
        found += [(name, "spec.enableGracefulRestart", WITHOUT_RESTART) for name in without_restart]
        self._remarks = self._remarks_of(found)
        self._changed.set()

    def set_faults(self, faults: Sequence[PeerFault]) -> None:
        """Report in events for which BGPPeers this node does not find its own values."""
        found = ((one.peer.name, *_FAULTS[one.kind]) for one in faults if one.kind in _FAULTS)
        self._faults = self._remarks_of(
            [(name, f"metadata.annotations[{key}]", f"{key}: {text}") for name, key, text in found]
        )
        self._changed.set()

    def _remarks_of(self, found: Sequence[tuple[str, str, str]]) -> list[ConfigRemark]:
        present = (peer.metadata for peer in self._peers.values())
        refs = {meta.name: ObjectRef(BGP_PEERS.kind, meta.namespace, meta.name) for meta in present}
        return [
            ConfigRemark(
                object=refs[name],
                path=path,
                message=f"{text}. `ferrolb explain peer {name}` names the nodes",
            )
            for name, path, text in found
            if name in refs
        ]

    async def run(self) -> None:
        """Send the events on BGPPeers until cancelled."""
        await report_lasting(
            self._changed,
            find=lambda: [*self._errors, *self._remarks, *self._faults],
            report=self._events.tell,
        )

    def _is_ours(self, error: ConfigError) -> bool:
        ref = error.object
        peer = self._peers.get((ref.namespace, ref.name)) if ref.kind == BGP_PEERS.kind else None
        if peer is None or error.path in _CHECKED_BY_CONTROLLER:
            return False
        return all(issue.path != error.path for issue in read_peer(peer.content)[1])
