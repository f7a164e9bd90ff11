"""Released functions that no program calls any more."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import Advertise, View, find_unannounced, routes_by_peer
from ferrolb.decisions.election import MARK, knows_preferences, shortened, with_lost
from ferrolb.platform.kube import ApiClient, PodOwner, find_pod

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ferrolb.decisions.config import BgpReach
    from ferrolb.model import BgpPeer, Endpoints, PoolName, Route, Service

MARK_WATCHING: Final = b"ferrolb/2"
"""The first word of gossip metadata in FerroLB up to 0.5, if fast failure detection is on."""


def is_watching(mark: bytes) -> bool:
    """Return whether gossip metadata comes from FerroLB up to 0.5 with fast failure detection."""
    return knows_preferences(mark) and mark.partition(b" ")[0] != MARK


def without_interfaces(mark: bytes, names: Iterable[str]) -> bytes:
    """Return gossip metadata that lists a speaker's unusable interfaces: `ferrolb/1 -eth1`.

    Spaces are safe separators, since interface names cannot contain any. Names that would exceed
    the metadata's size limit are left out.
    """
    return shortened(with_lost(mark, names)).removesuffix(b" +more")


def explain_unannounced(
    service: Service,
    endpoints: Endpoints | None,
    view: View,
    *,
    reach: Mapping[PoolName, Sequence[BgpReach]] | None = None,
    advice: str = "",
) -> str | None:
    """Return why no node may announce the Service, as text; see `find_unannounced`."""
    found = find_unannounced(service, endpoints, view, reach=reach, advice=advice)
    return None if found is None else found.message


def merge_routes(
    told: Iterable[Advertise], peers: Iterable[BgpPeer]
) -> dict[str, tuple[Route, ...]]:
    """Merge the routes of these decisions by BGPPeer name, with one route per prefix."""
    return routes_by_peer((decision.routes for decision in told), peers)


async def find_owner(client: ApiClient, *, namespace: str, pod: str) -> PodOwner | None:
    """Return a Pod as an owner of objects; None where it does not exist.

    Raises:
        ApiError: the API refused or could not be reached.
    """
    found = await find_pod(client, namespace=namespace, name=pod)
    return None if found is None else PodOwner(found.metadata.name, found.metadata.uid)
