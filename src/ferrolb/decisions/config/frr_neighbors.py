"""The routes that frr-k8s announces to each router, read from a speaker's FRRConfigurations."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.config.reading import Reader
from ferrolb.model import BGP_PORT

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ferrolb.model import Json, JsonObject


def frr_endpoints(configurations: Iterable[Json]) -> frozenset[tuple[str, int, str]]:
    """Return address, port and VRF of each neighbor in FRRConfigurations, skipping bad fields.

    A speaker should not connect to these routers itself: a router keeps only one BGP session per
    node, so a second connection would disturb the session of frr-k8s.
    """
    reader = Reader()
    return frozenset(endpoint for raw in configurations for endpoint, _ in _neighbors(raw, reader))


def frr_prefixes(configuration: Json) -> dict[tuple[str, int, str], frozenset[str]]:
    """Return the prefixes announced to each peer, by `BgpPeer.endpoint`."""
    reader = Reader()
    found = {}
    for endpoint, neighbor in _neighbors(configuration, reader):
        told = reader.mapping(neighbor.get("toAdvertise"), "toAdvertise")
        allowed = reader.mapping(told.get("allowed"), "allowed")
        prefixes = reader.items(allowed.get("prefixes"), "prefixes")
        found[endpoint] = frozenset(prefix for prefix in prefixes if isinstance(prefix, str))
    return found


def _neighbors(raw: Json, reader: Reader) -> Iterator[tuple[tuple[str, int, str], JsonObject]]:
    """Yield each neighbor of an FRRConfiguration with its address, port and VRF."""
    spec = reader.mapping(reader.mapping(raw, "").get("spec"), "spec")
    bgp = reader.mapping(spec.get("bgp"), "bgp")
    for item in reader.items(bgp.get("routers"), "routers"):
        router = reader.mapping(item, "router")
        vrf = reader.text(router.get("vrf"), "vrf")
        for raw_neighbor in reader.items(router.get("neighbors"), "neighbors"):
            neighbor = reader.mapping(raw_neighbor, "neighbor")
            address = reader.text(neighbor.get("address") or neighbor.get("interface"), "")
            port = reader.integer(neighbor.get("port"), "port", default=BGP_PORT)
            if address:
                yield (address, port, vrf), neighbor
