"""BGPAdvertisements with annotations for MED and prepending, and what they send."""

from typing import Any

from tests.support.builders import make_service
from tests.support.routing import bgp_ad, parse_routing, peer_object, told

MED, PREPEND = "ferrolb.io/med", "ferrolb.io/as-path-prepend"


def annotated(annotations: dict[str, str], name: str = "ad") -> Any:
    found: Any = bgp_ad(name)
    found["metadata"]["annotations"] = annotations
    return found


def sent(*advertisements: Any) -> tuple[int | None, int]:
    config = parse_routing(peer_object(), *advertisements)
    (route,) = told(config, make_service(status="10.20.30.7"))["router"]
    return route.med, route.prepend
