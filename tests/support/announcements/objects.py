"""The objects of a configuration, as values and as manifests."""

from abc import ABC, abstractmethod
from dataclasses import dataclass
from enum import Enum
from ipaddress import collapse_addresses

from tests.support.announcements.layout import BLOCKS, NODE_ASN, ROUTERS
from tests.support.cluster import advertisement
from tests.support.second_network import named

ALIASES = {"backup": "64512:900"}


class Mistake(Enum):
    """Fields that the schemas accept and the speakers refuse."""

    MALFORMED_RANGE = "addresses", ("192.168.100.300/27",)
    MISSING_PROFILE = "bfdProfile", "missing"
    MISSING_ALIAS = "communities", ("missing",)
    SHORT_AGGREGATION = "aggregationLength", 22
    REPEATED_SELECTOR = "serviceSelectors", ({}, {})

    def __repr__(self):
        return self.name


@dataclass(frozen=True, kw_only=True)
class ConfigObject(ABC):
    """Names are unique across kinds. An empty tuple selects everything, as in a manifest."""

    name: str
    mistake: Mistake | None = None

    def __str__(self):
        fields = (f"{name}={value!r}" for name, value in vars(self).items() if value)
        return " ".join((self.kind, *fields))

    @abstractmethod
    def spec(self):
        """Return the fields of the manifest's `spec`."""

    def manifest(self):
        spec = {field: value for field, value in self.spec().items() if value}
        if self.mistake:
            field, value = self.mistake.value
            spec[field] = value
        return advertisement(self.name, **spec) | {"kind": self.kind}


@dataclass(frozen=True, kw_only=True)
class Pool(ConfigObject):
    kind = "IPAddressPool"
    possible_mistakes = (Mistake.MALFORMED_RANGE,)

    addresses: tuple[str, ...]
    """The pool consists of their blocks."""
    zone: str = "blue"

    def spec(self):
        ranges = collapse_addresses(BLOCKS[address] for address in self.addresses)
        return {"addresses": [str(prefix) for prefix in ranges]}

    def manifest(self):
        manifest = super().manifest()
        manifest["metadata"]["labels"] = {"zone": self.zone}
        return manifest


@dataclass(frozen=True, kw_only=True)
class Peer(ConfigObject):
    kind = "BGPPeer"
    possible_mistakes = (Mistake.MISSING_PROFILE,)

    router: str
    nodes: tuple[str, ...] = ()

    def spec(self):
        return {
            "myASN": NODE_ASN,
            "peerASN": ROUTERS[self.router].asn,
            "peerAddress": ROUTERS[self.router].address,
            "nodeSelectors": [named(node) for node in self.nodes],
        }

    def manifest(self):
        return super().manifest() | {"apiVersion": "metallb.io/v1beta2"}


@dataclass(frozen=True, kw_only=True)
class Advertisement(ConfigObject):
    pools: tuple[str, ...] = ()
    zones: tuple[str, ...] = ()
    nodes: tuple[str, ...] = ()

    def selects(self, pool):
        selects_all = not (self.pools or self.zones)
        return selects_all or pool.name in self.pools or pool.zone in self.zones

    def spec(self):
        return {
            "ipAddressPools": self.pools,
            "ipAddressPoolSelectors": [{"matchLabels": {"zone": zone}} for zone in self.zones],
            "nodeSelectors": [named(node) for node in self.nodes],
        }


@dataclass(frozen=True, kw_only=True)
class L2Advertisement(Advertisement):
    kind = "L2Advertisement"
    possible_mistakes = (Mistake.REPEATED_SELECTOR,)

    interfaces: tuple[str, ...] = ()

    def spec(self):
        return super().spec() | {"interfaces": self.interfaces}


@dataclass(frozen=True, kw_only=True)
class BgpAdvertisement(Advertisement):
    kind = "BGPAdvertisement"
    possible_mistakes = (Mistake.MISSING_ALIAS, Mistake.SHORT_AGGREGATION)

    peers: tuple[str, ...] = ()
    communities: tuple[str, ...] = ()
    local_pref: int | None = None
    aggregation_length: int = 32

    def spec(self):
        return super().spec() | {
            "peers": self.peers,
            "communities": self.communities,
            "localPref": self.local_pref,
            "aggregationLength": self.aggregation_length,
        }


def of_kind(kind, objects):
    return [one for one in objects if isinstance(one, kind)]
