"""What `ferrolb vip` shows by HTTP: probes, metrics, and the data of `ferrolb vip status`."""

from __future__ import annotations

import json
from math import nan
from typing import TYPE_CHECKING

from prometheus_client import Gauge

from ferrolb.platform.runtime import Page, Pages
from ferrolb.platform.telemetry import new_registry, render
from ferrolb.vip.certificates import expiry_warnings

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from datetime import datetime

    from ferrolb.model import IPAddress, NodeName
    from ferrolb.vip.holder import Holder
    from ferrolb.vip.peers import Peers


def pages(
    holder: Holder,
    addresses: Sequence[IPAddress],
    *,
    peers: Peers,
    problems: Callable[[], list[str]],
    warnings: Callable[[], list[str]],
    certificate_end: Callable[[], datetime | None],
) -> Pages:
    """Return the HTTP application that serves the probes, metrics and status of `ferrolb vip`.

    `problems` keep this node from serving; `warnings` do not, and only the status has them.
    """
    registry = new_registry()
    nodes = peers.configured

    def gauge(name: str, text: str, value: Callable[[], float]) -> None:
        Gauge(name, text, ["ip"], registry=registry).labels(addresses[0]).set_function(value)

    gauge("ferrolb_vip_held", "1 if this node has the address.", lambda: bool(holder.held))
    gauge("ferrolb_vip_ready", "1 if this node can serve the address.", lambda: not problems())
    gauge(
        "ferrolb_vip_absent_peers",
        "Nodes whose program this one does not reach.",
        lambda: sum(not holder.is_present(node) for node in nodes),
    )
    gauge(
        "ferrolb_vip_peer_connections",
        "Connections to other nodes that this one would end after replacing them.",
        lambda: len(peers.connections),
    )
    gauge(
        "ferrolb_vip_certificate_expiry_timestamp_seconds",
        "When the certificate of this node's API server expires; NaN until one was verified.",
        lambda: end.timestamp() if (end := certificate_end()) else nan,
    )

    def metrics() -> Page:
        body, content_type = render(registry)
        return Page(body=body, content_type=content_type)

    def ready() -> Page:
        found = problems()
        return Page(body="\n".join(found or ["ok"]).encode(), status=503 if found else 200)

    def row(node: NodeName) -> dict[str, object]:
        is_present = holder.is_present(node)
        return {
            "node": node,
            "running": is_present,
            "apiServer": holder.server_of(node).summary if is_present else "unknown",
            "hasAddress": holder.holds(node) if is_present else node == holder.owner,
        }

    def status() -> Page:
        shown = {
            "addresses": [*map(str, addresses)],
            "nodes": [*map(row, sorted({*nodes, *holder.members}))],
            "problems": problems() + warnings(),
            "warnings": expiry_warnings(certificate_end()),
        }
        return Page(body=json.dumps(shown).encode(), content_type="application/json")

    live = Page(body=b"ok")
    return Pages(
        {"/healthz": lambda: live, "/readyz": ready, "/metrics": metrics, "/status": status}
    )
