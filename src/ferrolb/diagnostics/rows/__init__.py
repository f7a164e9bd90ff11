"""One row for each Service, BGP session, pool and node, for `ferrolb get` and the web page.

Pure. A row abridges what `explain` says about its object, and decides nothing.
"""

from __future__ import annotations

from ferrolb.diagnostics.rows.nodes import NodeRow, node_row, services_by_node
from ferrolb.diagnostics.rows.order import address_order, natural
from ferrolb.diagnostics.rows.pools import (
    PoolRow,
    addresses_by_pool,
    pool_answer,
    pool_names,
    pool_row,
)
from ferrolb.diagnostics.rows.services import NOT_EXAMINED, ServiceRow, pool_of, service_rows
from ferrolb.diagnostics.rows.sessions import SessionRow, session_rows

__all__ = [
    "NOT_EXAMINED",
    "NodeRow",
    "PoolRow",
    "ServiceRow",
    "SessionRow",
    "address_order",
    "addresses_by_pool",
    "natural",
    "node_row",
    "pool_answer",
    "pool_names",
    "pool_of",
    "pool_row",
    "service_rows",
    "services_by_node",
    "session_rows",
]
