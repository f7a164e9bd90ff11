"""The speaker: the program on each node that announces Service addresses by ARP, NDP or BGP.

The module `program` builds and connects the components `interfaces`, `members`, `layer2` and `bgp`.
Each is the class in the `component.py` of its folder. The rules and protocols, which do no I/O, are
in `ferrolb.decisions` and `ferrolb.protocols`.

A speaker runs these health checks. Each module, named from `ferrolb`, has its periods.

Is another node alive?

- `protocols.gossip.prober`: does a speaker answer? If not, all suspect it, and its grace begins.
- `protocols.gossip.lifelines`: has it crashed? The same follows, at once.
- `decisions.liveness.echoes`: does an owner's kernel answer pings, or at least on the gossip port?
  If not, two speakers report it, and the successor takes over. With `--drop-dead-endpoints`,
  every node is watched.
- `decisions.liveness.subscription`: is a node down on which BGP or kept connections rely? Then this
  node advertises, or stops forwarding to it.
- `decisions.liveness.speakers`: does a speaker run that the gossip misses? Then the
  successors renew its grace.
- `speaker.members.node_checks`: has the kubelet stopped, or is an absent speaker's Node cordoned
  or not ready? That ends its grace. Is only the speaker of a Ready node gone? `explain` says so.
- `decisions.failover.requests`: does a client repeat its request? Then stand-ins answer, and the
  successor ends the grace.
- `decisions.failover.takeovers`: does the owner still answer for the address, or is the successor
  itself cut off? Then the successor waits.
- `speaker.members.needless_moves`: has the former owner returned? The successor reports that.
- `protocols.gossip.port_check`: do both TCP and UDP reach a speaker? If not, `explain` says so.

Do this node's interfaces work?

- `decisions.failover.own_interfaces`: does a port forward after regaining its carrier? It stays
  muted until then.
- `speaker.members.gossip_interface`: has the gossip's interface lost its IP? It counts as down.
- `speaker.layer2.services`: are the interfaces usable that advertisements name? If not, the
  election passes over this node.
- `protocols.arp_ndp.reach`: is an interface down that served an address, or without a socket?
  Then other nodes are preferred.
- `decisions.forwarding.segments`: does any host answer on a serving interface? If not, this node
  ranks last, and its probes end no grace.

Does a node serve?

- `speaker.members.api_check`: is this speaker's view current? If not, others are preferred.
- `decisions.announce.reporting`: are Node, service proxy and Pod routes ready after a start?
  Until then, others are preferred.
- `decisions.forwarding.probation`: do probes pass through a node that has just started? Until
  then, it delays its failbacks and new routes, and ranks last for the addresses that fail.
- `decisions.forwarding.signs`: do IP forwarding, the proxy and the routes to Pods still work?
  If not, this node ranks last.
- `decisions.forwarding.probes`: does another node forward to Pods? If not, it ranks last, or its
  grace ends.
- `decisions.forwarding.rollout`: does a new Pod's node serve, and an old Pod still accept?
  The new node waits for the first, and the owner hands over when the second ends.

`interfaces` and `members` start first and stop last. A starting speaker lists every resource, waits
up to 2 s for another speaker's ownership records, and first reconciles the Services that its own
node will probably announce. Later, a change reconciles only these Services:

- A Service or its endpoints: that Service, and those that share its address.
- Other endpoints, a heartbeat, a label that no selector uses, a cordon that is no maintenance, and
  with gossip a Node's readiness or a Node that never had a speaker: none.
- A node's death: one of each batch until the addresses have moved, then all that the node had.
- A suspected or lost speaker: those of its node, those whose election that can change, and those
  that may need another stand-in. With BGP, all once it is gone.
- Other fields of Nodes, other changes of members, pools, advertisements and peers: all.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.platform.runtime import short_failover_time
from ferrolb.speaker.options import (
    BGP_TYPES,
    DEFAULT_GOSSIP_PORT,
    DEFAULT_REFRESH_S,
    EXCLUDE_FILE,
    TUNING_FILE,
    CheckMode,
    FailoverProfile,
    GossipOptions,
    SpeakerOptions,
)

if TYPE_CHECKING:
    from ferrolb.speaker.program import run_speaker

__all__ = [
    "BGP_TYPES",
    "DEFAULT_GOSSIP_PORT",
    "DEFAULT_REFRESH_S",
    "EXCLUDE_FILE",
    "TUNING_FILE",
    "CheckMode",
    "FailoverProfile",
    "GossipOptions",
    "SpeakerOptions",
    "run_speaker",
    "short_failover_time",
]


def __getattr__(name: str) -> object:
    """Import `run_speaker` on first use, because it can be imported only on Linux.

    `ferrolb migrate check` imports the speaker's options from this package on any system.
    """
    if name != "run_speaker":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from ferrolb.speaker.program import run_speaker  # noqa: PLC0415 - it imports only on Linux

    return run_speaker
