"""The addresses that the client uses."""

from ipaddress import ip_network
from itertools import product
from typing import Final

import msgspec

from bench.planned.columns import Column

PORT: Final = 53
POD_PORT: Final = 8080

APPLICATIONS: Final = ("web", "pair")
"""A TCP Service; a TCP and a UDP Service that share their address."""
PROTOCOLS: Final = {"l2": "layer 2", "bgp": "BGP"}
POLICIES: Final = ("Local", "Cluster")
POOLS: Final = {
    "l2": {4: "192.168.100.0/24", 6: "fd00:100::/112"},
    "bgp": {4: "198.51.100.0/24", 6: "fd00:200::/112"},
}


class Target(msgspec.Struct, frozen=True):
    """One address."""

    application: str
    protocol: str
    policy: str
    family: int

    @property
    def service(self) -> str:
        return f"{self.application}-{self.protocol}-{self.policy.lower()}"

    @property
    def name(self) -> str:
        return f"{self.service}/{self.family}"

    @property
    def has_udp(self) -> bool:
        return self.application == "pair"

    @property
    def ip(self) -> str:
        pool = ip_network(POOLS[self.protocol][self.family])
        in_pool = list(product(APPLICATIONS, POLICIES))
        return str(pool[1 + in_pool.index((self.application, self.policy))])


def targets_of(column: Column) -> list[Target]:
    return [
        Target(application, protocol, policy, family)
        for application, protocol, policy in product(APPLICATIONS, PROTOCOLS, POLICIES)
        for family in column.families(protocol)
    ]
