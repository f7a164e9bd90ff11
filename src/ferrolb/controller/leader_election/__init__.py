"""Leader election: at any time, the address assignments of at most one controller can be stored.

This includes writes that an earlier leader sent before it crashed or froze, and that reach the API
server late. So a change of leader never gives one address to two Services. The argument:

1. Every write of the Lease names the resourceVersion that was read (`lease_store`). Of candidates
   that compete for it, one wins.
2. The leader may act for two thirds of the lease duration, counted from when it sent its last
   renewal. A standby waits the whole duration, counted from when it read that renewal. So the
   leader stops first, however late the answers come, and no clocks are compared (`election`). A
   standby waits less only if the Lease was released, or it can prove that the holder's process
   has ended (`presence`).
3. Each write to a Service waits until the Lease is valid and declares that Service as in flight
   (`term`). Services without an address are always declared, so the usual write does not wait.
4. A new leader lists all Services, and then fences the declared ones: it changes their
   resourceVersion (`fence`). A late write names the old version and fails. One that landed before
   the fence shows in the answer, and the new leader adopts its address.
5. Until it has fenced them, the new leader assigns nothing and keeps those Services declared. If
   it dies first, the next leader fences them.

The argument needs clocks that keep running, a Lease that is not deleted while a controller starts,
and a fence that the API server accepts; docs/production.md lists these limits.

`candidate` sends the requests for one object. `leadership` chooses that object: a Lease or, if
the roles forbid it, a Secret. If they forbid both, there is no election and no guarantee.

A Secret's standby takes over 17 s after a crash. If the right to Leases is granted later, the
controllers switch within a minute; if it is revoked, they assign nothing until they restart. Each
`--lb-class` has its own Lease. A deleted Lease is recreated, and one that another program has
changed counts until it expires, for at most 300 s. If the list of Services in flight is lost or
exceeds 128 names, all Services are fenced. A fence goes with the next change of address.
"""

from __future__ import annotations

from ferrolb.controller.leader_election.fence import fence_services
from ferrolb.controller.leader_election.leadership import Leadership
from ferrolb.controller.leader_election.presence import hold_identity
from ferrolb.controller.leader_election.term import Term

__all__ = ["Leadership", "Term", "fence_services", "hold_identity"]
