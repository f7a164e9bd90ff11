"""Keeps addresses that a Service requests from being assigned automatically to other Services.

Reconciling the Services with such requests first is not enough. They too may need automatically
chosen addresses, such as one of a second IP family, and could take what the next one requests.
A deleted Service's address is also held back from other namespaces for some seconds.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.assign.address_request import address_request_of
from ferrolb.decisions.assign.allocation import RequestAllocator
from ferrolb.decisions.assign.request import addresses_in, request_of
from ferrolb.decisions.assign.situation import NOTHING_SPECIAL
from ferrolb.model import PoolSet

if TYPE_CHECKING:
    from ferrolb.decisions.ipam import Allocator
    from ferrolb.model import IPAddress, Service, ServiceKey


class RequestedAddresses:
    """Reserves addresses for the Services that request them, unless they would be refused."""

    def __init__(self, allocator: Allocator) -> None:
        self._allocator = allocator
        self.pools = PoolSet()
        self._open: dict[ServiceKey, tuple[Service, set[IPAddress]]] = {}
        self._by_address: dict[IPAddress, set[ServiceKey]] = {}
        # for each requester: the Services that have passed over an address for its sake
        self._passed_over: dict[ServiceKey, dict[IPAddress, set[ServiceKey]]] = {}

    def __bool__(self) -> bool:
        return bool(self._open)

    def note(self, key: ServiceKey, service: Service | None) -> frozenset[ServiceKey]:
        """Reserve the specific addresses that a Service requests; None removes its reservation.

        Return the other Services that the reservation kept from an address, and no longer does.
        """
        for ip in self._open.pop(key)[1] if key in self._open else ():
            self._by_address[ip].remove(key)
            if not self._by_address[ip]:
                del self._by_address[ip]
        if service is not None and service.is_load_balancer:
            named = address_request_of(service).ips or addresses_in(service.external_ips)
            for ip in (lacking := {ip for ip in named if not self._allocator.is_user(key, ip)}):
                self._open[key] = service, lacking
                self._by_address.setdefault(ip, set()).add(key)
        woken: set[ServiceKey] = set()
        for ip, choosers in self._passed_over.pop(key, {}).items():
            if self._would_get(key, ip):
                self._passed_over.setdefault(key, {})[ip] = choosers
            else:
                woken |= choosers
        return frozenset(woken)

    def has_open_request(self, key: ServiceKey) -> bool:
        """Return whether the Service requests specific IPs, and lacked one at its last `note`."""
        return key in self._open and bool(address_request_of(self._open[key][0], self.pools).ips)

    def is_requested(self, ip: IPAddress) -> bool:
        """Return whether a Service lacks this address and asks for it, with or without a right."""
        return ip in self._by_address

    def is_promised(self, ip: IPAddress) -> bool:
        """Return whether a waiting Service requests this address and may have it."""
        return any(self._would_get(key, ip) for key in self._by_address.get(ip, ()))

    def withholds(self, chooser: ServiceKey, ip: IPAddress) -> bool:
        """Return whether an address is reserved for a Service other than `chooser`.

        If so, remember `chooser`, so that `note` returns it when the reservation ends.
        """
        for key in sorted(self._by_address.get(ip, ())):
            if key != chooser and self._would_get(key, ip):
                self._passed_over.setdefault(key, {}).setdefault(ip, set()).add(chooser)
                return True
        return False

    def _would_get(self, key: ServiceKey, ip: IPAddress) -> bool:
        if key not in self._open or self._allocator.is_user(key, ip):
            return False
        request = request_of(self._open[key][0], self.pools)
        allocator = RequestAllocator(
            request, self._allocator, self.pools, NOTHING_SPECIAL, ignores_holds=True
        )
        return not request.lacks_cluster_ip and allocator.would_give(ip)
