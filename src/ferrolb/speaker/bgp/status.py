"""Builds the status that `ferrolb bgp` shows. It contains no password."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Final

import msgspec

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator

    from ferrolb.decisions.config import BackupFacts
    from ferrolb.model import Json, JsonObject, NodeName, Route
    from ferrolb.protocols.bgp import Session, State
    from ferrolb.speaker.bgp.bfd import Bfd
    from ferrolb.speaker.bgp.router import Router

_ROUTES_A_LINE: Final = 100
"""Routes per JSON line of the status; encoding them delays ARP and NDP replies by some 0.5 ms."""


def status_lines(
    node: NodeName,
    remark: str,
    routers: Iterable[Router],
    *,
    now: float,
    bfd: Bfd | None = None,
    backups: Collection[BackupFacts] = (),
) -> Iterator[bytes]:
    """Yield the BGP status as JSON lines: the node, then each router followed by its routes.

    Args:
        node: this node's name.
        remark: a note for the user that frr-k8s holds the sessions, or that some of the BGP
            configuration is not applied.
        routers: the routers that this speaker talks to.
        now: the event loop's time.
        bfd: the routers' BFD sessions.
        backups: why some routes are backups.
    """
    started = datetime.now(UTC) - timedelta(seconds=now)
    why: list[Json] = [each.text for each in backups]
    yield _line({"node": node, "remark": remark, **({"backups": why} if why else {})})
    for router in list(routers):
        session = None if bfd is None else msgspec.to_builtins(bfd.status_of(router))
        yield _line({"peer": {**_peer(router, started), "bfd": session}})
        if router.record.session is None:
            continue
        routes = list(router.told())
        for first in range(0, len(routes), _ROUTES_A_LINE):
            batch = routes[first : first + _ROUTES_A_LINE]
            yield _line({"routes": [_route(router.peer.name, route) for route in batch]})


def _line(value: JsonObject) -> bytes:
    return msgspec.json.encode(value) + b"\n"


def _peer(router: Router, started: datetime) -> JsonObject:
    peer = router.peer
    record = router.record
    machine = router.machine
    found: JsonObject = {
        "name": peer.name,
        "address": _address(router),
        "port": peer.port,
        "vrf": peer.vrf,
        "myASN": peer.shown_asn,
        "peerASN": peer.peer_asn,
        "hasPassword": bool(peer.password),
        "state": _state(machine.state),
        "since": _time(started, record.since),
        "routesTold": machine.routes.told,
        "routesWanted": len(machine.routes),
        "lastError": None,
        "session": None,
    }
    if record.error:
        at = _time(started, record.error_at)
        found["lastError"] = {"message": record.error, "time": at}
    if record.session is not None:
        found["session"] = _session(record.session)
    return found


def _address(router: Router) -> str:
    is_discovered = router.peer.address is None and router.address is not None
    return f"{router.address}%{router.name}" if is_discovered else router.name


def _state(state: State) -> str:
    """Return a session state's name as RFC 4271 spells it, such as `OpenSent`."""
    return state.name.title().replace("_", "")


def _time(started: datetime, at: float) -> str:
    return (started + timedelta(seconds=at)).isoformat(timespec="seconds").replace("+00:00", "Z")


def _session(session: Session) -> JsonObject:
    theirs = session.peer.capabilities
    abilities = {
        "4-octet-as": theirs.four_octet_as is not None,
        "route-refresh": theirs.has_route_refresh,
        "extended-message": theirs.has_extended_message,
        "extended-next-hop": theirs.has_extended_next_hop,
        "graceful-restart": session.is_graceful_restart,
    }
    hops: JsonObject = {
        f"ipv{family.version}": str(hop)
        for family, hop in sorted(session.next_hops.items(), key=lambda pair: pair[0].version)
    }
    return {
        "peerASN": session.peer.asn,
        "peerRouterID": str(session.peer.router_id),
        "holdTimeSeconds": session.hold_time_s,
        "keepaliveTimeSeconds": session.keepalive_time_s,
        "nextHops": hops,
        **({"linkLocalNextHop": str(session.link_local)} if session.link_local else {}),
        "peerCapabilities": [name for name, has_it in abilities.items() if has_it],
    }


def _route(peer: str, route: Route) -> JsonObject:
    communities: list[Json] = [str(community) for community in sorted(route.communities)]
    return {
        "peer": peer,
        "prefix": str(route.prefix),
        "communities": communities,
        "localPref": route.local_pref,
        "med": route.med,
        "asPathPrepend": route.prepend,
        **({"backup": True} if route.is_backup else {}),
    }
