"""Racks whose routers have the same address, and each an AS of its own."""

from tests.fakes.memory_hosts import GATEWAY, HOST
from tests.fakes.memory_router import ASN, Router
from tests.programs.objects import PEER, joined, spec

SECOND_ASN = ASN + 1
SECOND_PEER = "BGPPeer r2"


class RackRouters(Router):
    """One table for all racks, as the router above them has it."""

    def __init__(self, asns):
        super().__init__()
        self._asns = asns

    def hello(self):
        asn = self._asns.get(HOST.get().name, ASN)
        return super().hello().replace(ASN.to_bytes(2), asn.to_bytes(2))


def put_into_racks(cluster, **asns):
    """Give the routers of these nodes another AS, before any session begins."""
    cluster.router = cluster.network.routers[GATEWAY] = RackRouters(asns)


def only(node):
    return [{"matchLabels": {"kubernetes.io/hostname": node}}]


PEER_FOR_EACH_RACK = joined(
    spec(PEER, nodeSelectors=only("n1")),
    spec(
        SECOND_PEER,
        myASN=64500,
        peerASN=SECOND_ASN,
        peerAddress=str(GATEWAY),
        nodeSelectors=only("n2"),
    ),
)
