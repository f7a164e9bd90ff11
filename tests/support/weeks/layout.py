"""The networks and settings of a week, as the objects that a user would apply."""

from dataclasses import dataclass
from hashlib import sha256
from ipaddress import ip_network

from tests.programs import objects
from tests.support.weeks.story import Trait, Way

from ferrolb.decisions.liveness import FailoverTimes

NODES_SEGMENT = "eth0"
"""Has the gossip, the API server and the BGP router."""
SECOND_SEGMENT = "eth1"

NODES_NETWORK = ip_network("10.0.0.0/16")
NEAR_POOL = ip_network("10.0.0.0/25")
"""For layer 2, in the nodes' subnet."""
SECOND_NETWORK = ip_network("10.1.0.0/16")
SECOND_POOL = ip_network("10.1.0.0/25")
"""For layer 2, if some nodes are unreachable."""
ROUTED_POOL = ip_network("10.7.0.0/25")
NODES_NETWORK_6 = ip_network("fd00::/64")
"""Only if an app has IPv6. The gossip and the BGP session stay on IPv4."""

POOLS = {
    (Way.LAYER2, 4): NEAR_POOL,
    (Way.LAYER2, 6): ip_network("fd00::/121"),
    (Way.BGP, 4): ROUTED_POOL,
    (Way.BGP, 6): ip_network("fd07::/121"),
}
"""By way and IP version, if clients can reach all nodes."""


@dataclass(frozen=True)
class Settings:
    times: FailoverTimes
    is_production: bool = False
    """Whether all that docs/production.md advises is set."""
    keeps_connections: bool = True
    """Speakers do so if they have `NET_ADMIN`, which MetalLB's operator does not grant."""

    def moves_harmlessly(self, app):
        return self.keeps_connections and not app.has_udp

    def failover_s(self, app):
        """Return the failover time of an app's address on a node whose speaker runs."""
        return self.times.harmless_s if self.moves_harmlessly(app) else self.times.long_s

    def waits_like_metallb(self, app):
        return self.times.short_s < self.times.long_s and not self.moves_harmlessly(app)


SETTINGS = {
    "defaults": Settings(FailoverTimes(4.5, 0.3)),
    "production": Settings(FailoverTimes(4.5, 3.0), is_production=True),
    "metal": Settings(FailoverTimes.fixed(0.3)),
    "defaults-virtual": Settings(FailoverTimes(4.5, 3.0)),
    "production-metal": Settings(FailoverTimes(4.5, 0.3), is_production=True),
    "virtual": Settings(FailoverTimes.fixed(3.0)),
    "operator": Settings(FailoverTimes(4.5, 0.3), keeps_connections=False),
    "operator-metal": Settings(FailoverTimes.fixed(0.3), keeps_connections=False),
    "operator-virtual": Settings(FailoverTimes.fixed(3.0), keeps_connections=False),
}
"""`FailoverTimes.fixed` stands for a `--failover-time`.

A route that flaps breaks only connections that are not kept, so the `operator` settings show it.
"""

_PRODUCTION = objects.joined(
    objects.flags("speaker", keeps_connections=True, cordon_is_maintenance=True),
    objects.annotated(objects.LAYER2, "failback", "never"),
    objects.spec("BFDProfile usual"),
    objects.spec(objects.PEER, enableGracefulRestart=True, bfdProfile="usual"),
)


def ranked(ip, nodes):
    """Return the nodes in the order of MetalLB's election, as docs/layer2.md describes it."""
    return sorted(nodes, key=lambda node: sha256(f"{node}#{ip}".encode()).digest())


def controllers_of(story):
    return ("c1", "c2") if SETTINGS[story.settings].is_production else ("c1",)


def clients_segment(story):
    return SECOND_SEGMENT if story.unreachable else NODES_SEGMENT


def cards_of(story, node):
    has_second = story.unreachable and node not in story.unreachable
    return (NODES_SEGMENT, SECOND_SEGMENT) if has_second else (NODES_SEGMENT,)


def installation(story):
    """Yield the patches that describe the cluster before its first Service."""
    settings = SETTINGS[story.settings]
    yield {"Namespace default": {}}
    yield {f"Pod {name}": {} for name in controllers_of(story)}
    for node in story.nodes:
        yield objects.node(node)
        if SECOND_SEGMENT in cards_of(story, node):
            yield objects.link(node, SECOND_SEGMENT, f"10.1.9.{node[1:]}/16")
    yield objects.spec(f"IPAddressPool {Way.LAYER2}", addresses=[f"{NEAR_POOL}", f"{SECOND_POOL}"])
    yield objects.spec(f"IPAddressPool {Way.BGP}", addresses=[f"{ROUTED_POOL}"])
    yield objects.spec(objects.LAYER2, ipAddressPools=[Way.LAYER2.value])
    yield objects.spec(objects.ROUTES, ipAddressPools=[Way.BGP.value])
    yield {objects.PEER: objects.BGP[objects.PEER]}
    yield objects.flags("gossip", failover_times=settings.times)
    if Trait.PASSWORD in story.router:
        yield objects.PASSWORD
    for node in story.cordon_flag:
        yield objects.flags(node, cordon_is_maintenance=True)
    if settings.is_production:
        yield _PRODUCTION
    if story.has_ipv6:
        yield from _dual_stack(story)


def _dual_stack(story):
    for node in story.nodes:
        ipv4, ipv6 = f"10.0.9.{node[1:]}", f"fd00::9:{node[1:]}"
        yield objects.node_addresses(node, ipv4, ipv6)
        yield objects.link(node, NODES_SEGMENT, f"{ipv4}/16", f"{ipv6}/64")
    for way in Way:
        ranges = [f"{POOLS[way, version]}" for version in (4, 6)]
        yield objects.spec(f"IPAddressPool {way}", addresses=ranges)
    yield objects.spec(objects.PEER, dualStackAddressFamily=True)
