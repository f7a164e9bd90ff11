"""`ferrolb vip`: keeps one address for the API servers on a control-plane node that is healthy.

It has no Kubernetes client. `holder` decides, with the speaker's failover machine; `program`
connects it to the gossip, the kernel, the `readiness` of the local API server and the `routers`.
"""

from __future__ import annotations

from ferrolb.vip.manifest import static_pod
from ferrolb.vip.options import VipOptions
from ferrolb.vip.peers import new_key
from ferrolb.vip.program import run_vip

__all__ = ["VipOptions", "new_key", "run_vip", "static_pod"]
