"""Gives a Service that holds some of its addresses those that it still lacks."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ferrolb.decisions.ipam import Refused
from ferrolb.model import Reason, other_family, quote_some

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.decisions.assign.allocation import RequestAllocator
    from ferrolb.model import IPAddress


@dataclass(frozen=True, slots=True)
class Filler:
    """Assigns a Service its missing addresses, from the pool of the addresses it already has."""

    request_allocator: RequestAllocator

    def fill(self) -> list[Refused]:
        """Assign as many missing addresses as possible; return the refusals for the rest."""
        requested = self.request_allocator.request.requested
        refusals = [self._add(ip) for ip in requested.ips if ip not in self._held_ips]
        refusals += map(self._add_unnamed, sorted({ip.version for ip in self._held_ips}))
        return [refused for refused in refusals if refused is not None]

    def can_add_other_family(self, kept: IPAddress) -> bool:
        """Return whether the Service could get a second address that makes `kept` dual-stack."""
        request_allocator = self.request_allocator
        if named := [
            ip for ip in request_allocator.request.requested.ips if ip.version != kept.version
        ] or self._reserved_or_renumbered_ips(other_family(kept.version), beside=kept):
            return any(request_allocator.refusal_of([kept, ip]) is None for ip in named)
        return request_allocator.allocator.has_other_family(request_allocator.request.claim, kept)

    def add_other_family(self) -> Refused | None:
        """Assign an address of the IP family that the Service lacks; return a refusal or None.

        If the Service requests addresses of that family, only those are tried.
        """
        version = other_family(self._held_ips[0].version)
        named = [ip for ip in self.request_allocator.request.requested.ips if ip.version == version]
        return self._add_any(named) if named else self._choose(version)

    @property
    def _held_ips(self) -> tuple[IPAddress, ...]:
        return self.request_allocator.allocator.allocations[
            self.request_allocator.request.claim.key
        ].ips

    def _add(self, ip: IPAddress) -> Refused | None:
        request_allocator = self.request_allocator
        if not request_allocator.request.has_family_of(ip):
            return request_allocator.family_mismatch([ip])
        if refused := self._older_speakers_refusal(ip.version) or request_allocator.refusal_of(
            [ip]
        ):
            return refused
        given = request_allocator.allocator.assign(
            request_allocator.request.claim, (*self._held_ips, ip)
        )
        return given if isinstance(given, Refused) else None

    def has_destined(self, version: int) -> bool:
        """Return whether a reservation or a new prefix determines an address that is lacking."""
        return bool(self._reserved_or_renumbered_ips(version, beside=self._held_ips[0]))

    def _reserved_or_renumbered_ips(self, version: int, *, beside: IPAddress) -> list[IPAddress]:
        """Return the lacking reserved addresses in the pool of `beside`, or else the renumbered."""
        request = self.request_allocator.request
        allocator = self.request_allocator.allocator

        def lacking(ips: Iterable[IPAddress]) -> list[IPAddress]:
            return [
                ip
                for ip in ips
                if ip.version == version
                and ip not in request.requested.ips
                and not allocator.is_user(request.claim.key, ip)
                and allocator.pool_covering(ip) is allocator.pool_covering(beside)
            ]

        return lacking(request.requested.reserved) or lacking(self.request_allocator.renumbered())

    def _add_any(self, ips: Iterable[IPAddress]) -> Refused | None:
        refused = None
        for ip in ips:
            if (refused := self._add(ip)) is None:
                break
        return refused

    def _add_unnamed(self, version: int) -> Refused | None:
        requested = self.request_allocator.request.requested
        while requested.lacks_unnamed(self._held_ips, version) or (
            requested.has_room(self._held_ips, version) and self.has_destined(version)
        ):
            if refused := self._older_speakers_refusal(version) or self._choose(version):
                return refused
        return None

    def _choose(self, version: int) -> Refused | None:
        """Assign a reserved or renumbered address; without any, preferably a former one.

        Addresses that a Service requests explicitly are skipped. Return a refusal or None.
        """
        if destined := self._reserved_or_renumbered_ips(version, beside=self._held_ips[0]):
            return self._add_any(destined)
        request_allocator = self.request_allocator
        situation = request_allocator.situation
        for ip in (*situation.former, *situation.recorded):
            is_new = (
                ip.version == version
                and ip not in self._held_ips
                and request_allocator.may_return_to(ip)
            )
            if is_new and not self._is_requested(ip) and self._add(ip) is None:
                return None
        given = request_allocator.allocator.allocate_another(
            request_allocator.request.claim, version, avoids=self._is_requested
        )
        return given if isinstance(given, Refused) else None

    def _is_requested(self, ip: IPAddress) -> bool:
        return ip in self.request_allocator.request.requested.ips

    def _older_speakers_refusal(self, version: int) -> Refused | None:
        nodes = self.request_allocator.situation.older_speakers
        if not nodes or all(ip.version != version for ip in self._held_ips):
            return None
        return Refused(
            Reason.OLDER_SPEAKERS,
            f"the speakers on {quote_some(sorted(nodes))} have not reported that they can follow "
            "several addresses of one family",
            cause="a starting speaker does so within seconds; if these are MetalLB's or an older "
            "release's, finish the upgrade",
        )
