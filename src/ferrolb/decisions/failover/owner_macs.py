"""Finds an owner's MAC addresses on this node's segments, to stand in for it or to probe it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.announce import interfaces_of
from ferrolb.decisions.failover.announcement import StandIn
from ferrolb.decisions.failover.cluster import NEIGHBOURS
from ferrolb.decisions.failover.dependencies import ProbeTarget
from ferrolb.decisions.failover.states import PeerAnnouncement
from ferrolb.decisions.failover.steps import probe_of
from ferrolb.decisions.liveness import SpeakerState

if TYPE_CHECKING:
    from ferrolb.decisions.announce import Judgement
    from ferrolb.decisions.failover.context import Context
    from ferrolb.decisions.failover.evaluation import Evaluation
    from ferrolb.decisions.liveness import NodeStatus
    from ferrolb.model import IPAddress, MacAddress, NodeName
    from ferrolb.protocols.records import NodeInterface, Record


def stand_in_for(
    ctx: Context, ev: Evaluation, record: Record, election: Judgement, status: NodeStatus
) -> StandIn | None:
    """Return how to answer with the owner's MAC address while its speaker does not.

    Return None if this node shares no segment with it, or if enough others are ahead in line.
    """
    owner = record.node
    addresses = ev.announcement.addresses
    macs: dict[str, dict[IPAddress, MacAddress]] = {}
    places = []
    for ip in addresses:
        for own, other in shared_segments(ctx, election, owner, ip):
            place = ctx.cluster.stand_ins_before(owner, own)
            if place < NEIGHBOURS:
                macs.setdefault(own.name, {}).setdefault(ip, other.mac)
                places.append(place)
    if not macs or ev.view.node_having(addresses):
        return None
    return StandIn(
        owner,
        tuple(ip for ip in addresses if ip not in record.withheld),
        interfaces_of(election.advertisements, owner),
        macs,
        is_reporting=status.is_absent and places[0] == 0,
    )


def locate(ctx: Context, ev: Evaluation, owner: NodeName, interfaces: list[NodeInterface]) -> bool:
    """Probe for an owner's unpublished MAC address; return whether the probe is pending.

    One address is tried before the others, because each reply counts against the owner's budget.
    """
    if owner in ctx.claims or owner in ctx.replica.facts:
        return False
    own = ev.announcement.ip
    for ip in dict.fromkeys((ctx.located_by.setdefault(owner, own), own)):
        targets = [ProbeTarget(interface.name, ip) for interface in interfaces]
        ev.dependencies += targets
        for target in targets:
            if mac := ctx.prober[target].answer:
                ctx.claims[owner] = PeerAnnouncement(owner, target.interface, mac, ev.now)
                return False
        if any(ctx.prober[target].is_pending for target in targets):
            return True
    return False


def seek_new_owner(
    ctx: Context, ev: Evaluation, status: NodeStatus, interfaces: list[NodeInterface]
) -> bool:
    """Probe whether another missing speaker has the address by now; return whether to wait.

    Its records do not arrive, and a switch may have hidden its announcements. If it replies, it
    gets a veto.
    """
    missing = ctx.claimant_search.lost_at.keys()
    if status.is_member or status.node not in missing or len(missing) == 1:
        return False
    announcement = ev.announcement
    asked = {status.node, announcement.contradiction and announcement.contradiction.node}
    targets = [ProbeTarget(each.name, announcement.ip, is_asked_once=True) for each in interfaces]
    ev.dependencies += targets
    for target in targets:
        mac = ctx.prober[target].answer
        node = ctx.cluster.node_at(mac) if mac else None
        if mac and node and node in missing and node not in asked:
            announcement.contradiction = PeerAnnouncement(node, target.interface, mac, ev.now)
            ctx.pending.decide_again((announcement.key,))
            return True
    return any(ctx.prober[target].is_pending for target in targets)


def veto_probes(
    ctx: Context,
    ev: Evaluation,
    status: NodeStatus,
    segments: list[tuple[NodeInterface, NodeInterface]],
) -> list[ProbeTarget]:
    """Return the probes whose reply would forbid a takeover."""
    vetoes = []
    if status.has_veto and status.speaker is not SpeakerState.LEAVING:
        if segments:
            vetoes = [ProbeTarget(own.name, other.mac) for own, other in segments]
        elif claim := ctx.claims.get(status.node):
            vetoes = [probe_of(ctx, ev, claim)]
    if claim := ev.announcement.contradiction:  # a successor that the gossip does not reach
        vetoes.append(probe_of(ctx, ev, claim))
    return vetoes


def shared_segments(
    ctx: Context, election: Judgement, owner: NodeName, ip: IPAddress
) -> list[tuple[NodeInterface, NodeInterface]]:
    """Return pairs of this node's and the owner's interface, those in the subnet of `ip` first."""
    rule = interfaces_of(election.advertisements, owner)
    pairs = ctx.cluster.shared_segments([*ctx.own_interfaces.by_name.values()], owner, rule, ip)
    return sorted(pairs, key=lambda pair: pair[1].address_beside(ip) is None)
