"""Builds the neighbour of an FRRConfiguration."""

from typing import Any

from tests.support.builders import make_service
from tests.support.routing import parse_routing, told

from ferrolb.model import NodeName
from ferrolb.platform.kube import FrrNode

N1 = NodeName("n1")
IP = "10.20.30.7"


def spec_of(*objects: Any, status: str = IP) -> Any:
    """Return the spec for these objects and one Service, if there is an address."""
    bgp = parse_routing(*objects)
    services = [make_service(status=status)] if status else []
    return FrrNode(
        node=N1, peers=bgp.peers, routes=told(bgp, *services), bfd_profiles=bgp.bfd_profiles
    ).spec()


def neighbor(*objects: Any) -> Any:
    """Return the only neighbor of the only router."""
    (router,) = spec_of(*objects)["bgp"]["routers"]
    (found,) = router["neighbors"]
    return found
