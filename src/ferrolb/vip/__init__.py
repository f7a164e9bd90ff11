"""`ferrolb vip`: keeps the API servers' virtual IP on a healthy control-plane node.

It has no Kubernetes client. The module `holder` decides which node has the address, using the
speaker's failover state machine. `program` connects that to the gossip (`peers`), the interface
(`interface`), the local API server's health check (`readiness`, judged by `server`), the BGP
sessions (`routers`) and the clients' connections (`clients`).
"""

from __future__ import annotations

from ferrolb.vip.holder import STOP_S
from ferrolb.vip.manifest import static_pod
from ferrolb.vip.options import VipOptions
from ferrolb.vip.peers import new_key
from ferrolb.vip.program import run_vip
from ferrolb.vip.unit import systemd_unit

__all__ = ["STOP_S", "VipOptions", "new_key", "run_vip", "static_pod", "systemd_unit"]
