"""Gives routes the attributes by which a router prefers those of other nodes.

ORIGIN decides between paths of one length. Unlike a longer path, it passes AS-path filters. Many
routers also honour GRACEFUL_SHUTDOWN, and iBGP has the local preference. A router's own policy
beats all three, so a node withholds its route wherever there is no doubt.

After a router's restart, a backup carries the traffic if its node reconnects first. If several
nodes send backups, they change to normal routes one after the other. Both can break connections. A
summary is a backup only if the routes of all its Services are.

Speakers with frr-k8s send none. It cannot set ORIGIN, and FRR keeps an absent speaker's routes.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.model import GRACEFUL_SHUTDOWN

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ferrolb.model import BgpAdvertisement, Route

type Routes = Mapping[str, tuple[Route, ...]]
"""A Service's routes, by name of the BGPPeer."""

LOCAL_PREF: Final = 1
"""It beats the 0 of a speaker that is stopping."""


def with_backups(routes: Routes, normal: Routes, rivals: Collection[BgpAdvertisement]) -> Routes:
    """Make backups of the routes that are not `normal`. `rivals` give the other nodes theirs."""
    return {
        name: tuple(each if each in normal.get(name, ()) else _backup(each, rivals) for each in own)
        for name, own in routes.items()
    }


def _backup(route: Route, rivals: Collection[BgpAdvertisement]) -> Route:
    return replace(
        route,
        communities=route.communities | {GRACEFUL_SHUTDOWN},
        local_pref=LOCAL_PREF,
        prepend=max([route.prepend, *(max(each.prepend, each.as_path_prepend) for each in rivals)]),
        is_backup=True,
    )
