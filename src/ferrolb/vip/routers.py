"""Announces the API servers' virtual IPs to a BGP router while this node has them."""

from __future__ import annotations

import json
import random
from ipaddress import ip_network
from typing import TYPE_CHECKING, Final

from ferrolb.platform.net import BgpEndpoint, BgpSession, ConnectFailed
from ferrolb.platform.runtime import StartupError
from ferrolb.protocols.bgp import (
    AddressFamily,
    NextHopsChanged,
    PathAttributes,
    Peer,
    PeerSettings,
    SessionEnded,
    SessionUp,
    node_identifier,
    rank_addresses,
)

if TYPE_CHECKING:
    from collections.abc import Collection

    from ferrolb.model import IPAddress, NodeName
    from ferrolb.platform.net import BgpNews, InterfaceMonitor
    from ferrolb.vip.options import VipOptions

HOLD_TIME_S: Final = 3
"""The BGP hold time, set to the protocol's minimum: only its expiry reveals a dead node."""

_MIN_JITTER: Final = 0.75
"""The smallest factor by which timers are multiplied (RFC 4271 section 10)."""


class Router:
    """The BGP session that announces the API servers' virtual IPs to one router.

    Its graceful restart time equals the addresses' lifetime in the kernel. So if this process dies,
    the router keeps the routes about as long as the node keeps the addresses.
    """

    def __init__(
        self, options: VipOptions, address: IPAddress, *, node: NodeName, monitor: InterfaceMonitor
    ) -> None:
        self._addresses = options.addresses
        self._monitor = monitor
        self.failure = "no answer"
        """Why the BGP session cannot carry routes; empty if it can."""
        versions = {ip.version for ip in options.addresses}
        settings = PeerSettings(
            asn=options.bgp_asn,
            peer_asn=options.bgp_peer_asn,
            node_id=node_identifier(node, ()),
            families=frozenset(family for family in AddressFamily if family.version in versions),
            hold_time_s=HOLD_TIME_S,
            is_graceful_restart=True,
            restart_time_s=options.lifetime_s,
            is_over_ipv6=address.version == 6,
        )
        self.session: Final = BgpSession(
            Peer(settings, jitter=lambda: random.SystemRandom().uniform(_MIN_JITTER, 1.0)),
            BgpEndpoint(address=address, password=_password(options)),
            on_news=self._on_news,
            addresses_beside=self._next_hops,
        )

    def announce(self, held: Collection[IPAddress]) -> None:
        """Announce exactly these addresses."""
        for ip in self._addresses:
            if ip in held:
                self.session.peer.routes.announce(ip_network(ip), PathAttributes())
            else:
                self.session.peer.routes.withdraw(ip_network(ip))
        self.session.wake()

    def _next_hops(self, local: IPAddress) -> list[IPAddress]:
        interfaces = (
            interface
            for interface in self._monitor.by_index.values()
            if local in interface.addresses
        )
        return [
            ip
            for interface in interfaces
            for ip in rank_addresses(local, interface.preferred(), of_node=())
        ]

    def _on_news(self, news: BgpNews) -> None:
        match news:
            case SessionUp(session) | NextHopsChanged(session):
                self.failure = "" if session.next_hops else "no common address family"
            case ConnectFailed(reason):
                self.failure = reason
            case SessionEnded():
                self.failure = str(news.received or news.sent or "connection closed")
            case _:
                self.failure = "no answer"


def _password(options: VipOptions) -> str:
    path = options.bgp_password_file
    try:
        data = b"" if path is None else path.read_bytes()
        return data.decode(json.detect_encoding(data)).strip()  # also after a byte order mark
    except (OSError, UnicodeError) as error:
        text = f"cannot read --bgp-password-file {path}: write the password to it, as text"
        raise StartupError(text) from error
