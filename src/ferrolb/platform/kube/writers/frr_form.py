"""Variants of an FRRConfiguration, so that frr-k8s can merge ours with those of users. Pure."""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum
from itertools import product
from typing import TYPE_CHECKING, Final

from ferrolb.model import DynamicAsn

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ferrolb.model import BfdProfile, BgpPeer, IPAddress, JsonObject


class Sources(IntEnum):
    """Which BGPPeers' source addresses are written into the FRRConfiguration."""

    USABLE = 0
    """Write only the source addresses that the node has: FRR connects from no other."""
    NONE = 1
    """Write no source addresses, like MetalLB."""
    ALL = 2
    """Write every source address, like earlier releases of FerroLB."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FrrForm:
    """A variant of the FRRConfiguration: which optional fields are written."""

    sources: Sources = Sources.USABLE
    has_local_asns: bool = True
    """Whether `localASN` is written, which MetalLB omits."""
    is_explicit: bool = False
    """Whether to write like earlier releases: with the BFD defaults, and without `disableMP`."""
    addresses: frozenset[IPAddress] | None = None
    """The node's own addresses; None: every source address counts as usable."""

    def extras(self, peer: BgpPeer) -> JsonObject:
        """Return a neighbor's `sourceaddress` and `localASN`, if this variant writes them."""
        found: JsonObject = {}
        if peer.source_address is not None and (
            self.sources is Sources.ALL
            or (self.sources is Sources.USABLE and self._is_usable(peer))
        ):
            found["sourceaddress"] = str(peer.source_address)
        if self.has_local_asns and shows_local_asn(peer):
            found["localASN"] = peer.local_asn
        return found

    def without(self, peer: BgpPeer) -> Iterator[str]:
        """Return which fields of a BGPPeer are omitted, each with the reason."""
        written = self.extras(peer)
        if peer.source_address is not None and "sourceaddress" not in written:
            reason = _REFUSED if self._is_usable(peer) else "the node does not have this address"
            yield f"sourceAddress {peer.source_address}: {reason}"
        if peer.local_asn is not None and "localASN" not in written:
            if shows_local_asn(peer):
                yield f"localASN {peer.local_asn}: {_REFUSED}"
            elif peer.local_asn != peer.my_asn:
                yield f"localASN {peer.local_asn}: FRR has none for a router of this AS number"

    def may_cause(self, error: str) -> bool:
        """Return whether another FRRConfiguration variant could avoid this frr-k8s merge error."""
        text = error.lower()
        if "source address" in text:
            return self.sources is Sources.USABLE
        if "localasn" in text:
            return self.has_local_asns
        return not self.is_explicit and ("duplicate bfd profile" in text or "disablemp" in text)

    def _is_usable(self, peer: BgpPeer) -> bool:
        return self.addresses is None or peer.source_address in self.addresses


_REFUSED: Final = "frr-k8s refuses it beside another FRRConfiguration for this router"


def shows_local_asn(peer: BgpPeer) -> bool:
    """Return whether FRR can present the peer's `localASN` in place of `myASN`.

    It cannot with iBGP, or if `localASN` equals `myASN` or the peer's AS number.
    """
    is_internal = peer.peer_asn in (peer.my_asn, DynamicAsn.INTERNAL)
    own = (None, peer.my_asn, peer.peer_asn)
    return not is_internal and peer.local_asn not in own


def forms(
    peers: Sequence[BgpPeer],
    profiles: Sequence[BfdProfile],
    addresses: frozenset[IPAddress] | None,
) -> list[FrrForm]:
    """Return the distinct variants of a node's FRRConfiguration, the most complete first.

    The next variant is tried when frr-k8s cannot merge one with the users' FRRConfigurations. Those
    may have been written to match what MetalLB or an earlier FerroLB release generates.
    """
    with_source = [peer for peer in peers if peer.source_address is not None]
    usable = [peer for peer in with_source if addresses is None or peer.source_address in addresses]
    sources = [Sources.USABLE]
    if usable:
        sources.append(Sources.NONE)
    if len(usable) < len(with_source):
        sources.append(Sources.ALL)
    has_local_asns = any(map(shows_local_asn, peers))
    has_defaults = any(peer.is_mp_disabled for peer in peers) or any(
        None
        in (profile.receive_interval_ms, profile.transmit_interval_ms, profile.echo_interval_ms)
        for profile in profiles
    )
    found = [
        FrrForm(sources=kind, has_local_asns=local, is_explicit=explicit, addresses=addresses)
        for kind, local, explicit in product(
            sources,
            (True, False) if has_local_asns else (True,),
            (False, True) if has_defaults else (False,),
        )
    ]
    return sorted(
        found, key=lambda form: form.sources + (not form.has_local_asns) + form.is_explicit
    )
