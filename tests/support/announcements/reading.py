"""What stored objects ask for when some are invalid, as docs/allocation.md says."""

from dataclasses import replace

from tests.support.announcements.objects import Advertisement, L2Advertisement, Pool, of_kind
from tests.support.announcements.offers import offers_of
from tests.support.announcements.validity import invalid_names


class Reading:
    """`assigned` has each address's pool in force. `previous` is the reading before the edit.

    A pool that overlaps the one in force is a replacement, or just too wide. So it speaks for the
    other's addresses only to an advertisement that has covered them so far.
    """

    def __init__(self, stored, assigned, previous=None):
        self._stored = stored
        self._assigned = assigned
        self._pools = {pool.name: pool for pool in of_kind(Pool, stored)}
        advertisements = of_kind(Advertisement, stored)

        covered, prolongable = self._coverage(advertisements)
        kept = (prolongable - covered) & previous.covered if previous else set()
        self.covered = covered | kept
        """Pairs of an advertisement's name and an address."""

        self._in_doubt = invalid_names(stored) | self._blocked_pools() | {name for name, _ in kept}
        former = previous.versions if previous else ()
        self.versions = {*advertisements, *(one for one in former if one.name in self._in_doubt)}
        """Those of the advertisements that may be in force."""

    def written_offers(self):
        return self._offers(self._stored)

    def valid_offers(self):
        return [
            offer
            for offer in self.written_offers()
            if self._in_doubt.isdisjoint((offer.pool, offer.advertisement, offer.peer))
        ]

    def allowed_offers(self):
        """Return the written ranges, peers and interfaces, with the settings of any version."""
        objects = list(self._stored)
        for written in of_kind(Advertisement, self._stored):
            for version in self.versions:
                if version.name == written.name:
                    objects += _with_settings(written, version)
        return self._offers(objects)

    def _offers(self, objects):
        return [
            offer
            for offer in offers_of(objects)
            if offer.is_possible and (offer.advertisement, offer.address) in self.covered
        ]

    def _coverage(self, advertisements):
        """Return the pairs that the objects cover, and those that they can only prolong."""
        covered, prolongable = set(), set()
        for advertisement in advertisements:
            for pool in filter(advertisement.selects, self._pools.values()):
                for address in pool.addresses:
                    holder = self._holder(address, default=pool)
                    if pool.mistake and holder != pool:
                        continue  # its malformed text does not list the address
                    is_contested = holder != pool and address in holder.addresses
                    pairs = prolongable if pool.mistake or is_contested else covered
                    pairs.add((advertisement.name, address))
        return covered, prolongable

    def _blocked_pools(self):
        """Return the pools that overlap another's version in force."""
        return {
            pool.name
            for pool in self._pools.values()
            for address in pool.addresses
            if self._holder(address, default=pool) != pool
        }

    def _holder(self, address, *, default):
        return self._pools.get(self._assigned.get(address), default)


def _with_settings(written, version):
    """An `aggregationLength` that is too short keeps only the former length."""
    version = replace(version, pools=written.pools, zones=written.zones)
    if isinstance(written, L2Advertisement):
        return [replace(version, interfaces=written.interfaces)]
    return [
        replace(version, peers=written.peers),
        replace(written, aggregation_length=version.aggregation_length),
    ]
