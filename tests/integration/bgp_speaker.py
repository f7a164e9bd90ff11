"""A speaker with native BGP sessions, and what its routers have been told."""

from collections.abc import Iterable
from ipaddress import ip_network

from tests.fakes.bgp_router import LOOPBACK, Router

from ferrolb.model import BgpPeer, NodeName, Route, ServiceKey
from ferrolb.protocols.bgp.prefixes import encode_prefix
from ferrolb.speaker.bgp.native import NativeBgp

WEB, DNS = ServiceKey("default", "web"), ServiceKey("default", "dns")
ONE, TWO = ip_network("2001:db8::1/128"), ip_network("2001:db8::2/128")


def peer(name: str, to: Router, **fields) -> BgpPeer:
    plain = {"my_asn": 64513, "peer_asn": 64512, "address": LOOPBACK, "connect_time_s": 1}
    return BgpPeer(**{"name": name, "port": to.port, **plain, **fields})


def speaker(*peers: BgpPeer, listen_port: int = 0) -> NativeBgp:
    bgp = NativeBgp(node=NodeName("n1"), listen_port=listen_port)
    bgp.set_peers(peers)
    return bgp


def told(*prefixes: object, to: Iterable[str] = ("a", "b"), **fields) -> dict:
    return {name: tuple(Route(prefix=prefix, **fields) for prefix in prefixes) for name in to}


def knows(one: Router, *prefixes) -> bool:
    return one.table.keys() == {encode_prefix(prefix) for prefix in prefixes}
