"""The events about the announcement of a Service, worded as MetalLB words them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce.reporting import PROXY_WAIT_S
from ferrolb.model import EventNote, EventType, SubnetAddress, quote, quote_some

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.model import ClosedSocket, IPAddress, MacAddress, NodeName
    from ferrolb.protocols.arp_ndp import Twins

IPVS_INTERFACE: Final = "kube-ipvs0"
"""The interface on which kube-proxy in IPVS mode configures all Service addresses."""


def node_assigned(node: NodeName) -> EventNote:
    """Return the event that names the announcing node; tools rely on the double quotes."""
    return EventNote(EventType.NORMAL, "nodeAssigned", f"announcing from node {quote(node)}")


def announce_failed(address: IPAddress, node: NodeName) -> EventNote:
    """Return the warning that the node has none of the interfaces configured for the address."""
    return EventNote(
        EventType.WARNING,
        "announceFailed",
        f"the interfaces specified by LB IP {quote(address)} doesn't exist in assigned node "
        f'{quote(node)} with protocol "layer2"',
    )


def socket_not_opened(node: NodeName, sock: ClosedSocket) -> EventNote:
    """Return the warning that a speaker cannot open an interface's socket for ARP or NDP."""
    protocol = "ARP" if sock.version == 4 else "NDP"
    return EventNote(
        EventType.WARNING,
        "socketNotOpened",
        f"the speaker on {node} cannot answer {protocol} on {quote(sock.interface)} "
        f"({sock.error}), so other nodes are preferred on layer 2. Check its AppArmor, SELinux "
        "and seccomp profiles",
    )


def address_claimed(
    address: IPAddress, mac: MacAddress, *, interface: str, node: NodeName
) -> EventNote:
    """Return the warning that another host on the segment has the address too."""
    return EventNote(
        EventType.WARNING,
        "addressClaimed",
        f"another host, with MAC address {mac.hex(':')}, has {quote(address)} too (seen on "
        f"interface {quote(interface)} of node {quote(node)}): some clients reach that host "
        "instead. Give it another address, or take this one out of the address pool",
    )


def several_announcers(
    addresses: Sequence[IPAddress], *, node: NodeName, others: Sequence[str]
) -> EventNote:
    """Return the warning that other speakers keep announcing the same addresses."""
    return EventNote(
        EventType.WARNING,
        "severalAnnouncers",
        f"node {quote(node)} announces {quote_some([str(ip) for ip in addresses])} at the same "
        f"time as {quote_some(others)}: clients switch between the nodes, and connections break. "
        "Check that the speakers reach each other on the gossip port, by TCP and UDP",
    )


def address_kept(address: IPAddress, *, interface: str, node: NodeName) -> EventNote:
    """Return the warning that a Service's address is configured on an interface of a node.

    That node's kernel answers for the address, whichever node announces it.
    """
    remedy = (
        'set "strictARP: true" in the configuration of kube-proxy, which keeps it there'
        if interface == IPVS_INTERFACE
        else "remove it there. Another load balancer may have left it"
    )
    return EventNote(
        EventType.WARNING,
        "addressClaimed",
        f"node {quote(node)} has {quote(address)} on its interface {quote(interface)}, and answers "
        f"for it whichever node announces it: some clients may reach the wrong node. To end this, "
        f"{remedy}",
    )


def same_subnet(pair: Twins, *, node: NodeName, is_silenced: bool) -> EventNote:
    """Return the warning that the announcing node has two interfaces in one subnet."""
    first, second = (f"{quote(interface.name)} ({interface.mac.hex(':')})" for interface in pair)
    effect = (
        f"They hear each other, so only {quote(pair.first.name)} answers"
        if is_silenced
        else "They do not hear each other, so both answer; a client that reaches both gets two "
        "MAC addresses"
    )
    return EventNote(
        EventType.WARNING,
        "interfacesInOneSubnet",
        f"interfaces {first} and {second} of node {quote(node)} are in one subnet. {effect}. "
        'To choose one, name it in "interfaces" of the L2Advertisement',
    )


def address_occupied(address: IPAddress, mac: MacAddress, *, node: NodeName) -> EventNote:
    """Return the warning that an address is not announced, since another host had it first."""
    why = f"another host, with MAC address {mac.hex(':')}, has {quote(address)} already"
    if role := SubnetAddress.reported_as(mac):
        why = f"{quote(address)} is {role}"
    return EventNote(
        EventType.WARNING,
        "addressClaimed",
        f"{why}, so node {quote(node)} does not announce it. Give the Service another address, or "
        "take this one out of the address pool",
    )


def proxy_not_healthy(port: int) -> EventNote:
    """Return the warning that kube-proxy, or its replacement, did not become healthy in time.

    A starting speaker waits for that before it takes its addresses back from other nodes.
    """
    return EventNote(
        EventType.WARNING,
        "proxyNotHealthy",
        f"the service proxy was not healthy on port {port} within {PROXY_WAIT_S:.0f} s, so the "
        "speaker takes its addresses back without it, and requests may fail. Check the Pod of "
        "kube-proxy, or of its replacement, on this node",
    )


def pods_not_reached() -> EventNote:
    """Return the warning that a starting speaker timed out waiting to reach other nodes' Pods."""
    return EventNote(
        EventType.WARNING,
        "podsNotReached",
        f"this node had no way to the Pods of some other nodes within {PROXY_WAIT_S:.0f} s, so the "
        "speaker takes its addresses back without it, and requests may fail. Check the network "
        "plugin on this node",
    )


def needless_failover(
    node: NodeName, *, silent_s: float, failover_s: float, has_kept_connections: bool = False
) -> EventNote:
    """Return the event for a node that has returned soon after its addresses have moved."""
    harm = (
        "but its TCP connections were kept" if has_kept_connections else "which breaks connections"
    )
    return EventNote(
        EventType.NORMAL if has_kept_connections else EventType.WARNING,
        "needlessFailover",
        f"{node} was silent for {silent_s:g} s and returned without a restart. Its addresses had "
        f"moved after its failover time of {failover_s:g} s, {harm}. If such "
        f"pauses are normal, raise the failover time: `ferrolb explain node {node}` says how",
    )


def speaker_lacks_api(node: NodeName) -> EventNote:
    """Return the warning, written by another speaker, that this node's lacks the API server."""
    return EventNote(
        EventType.WARNING,
        "speakerLacksAPI",
        f"the speaker on {node} cannot reach the API server, so it follows no change, and cannot "
        "start again without it. Check its log, its credentials and the node's way to the server",
    )


def not_announced(explanation: str) -> EventNote:
    """Return the warning that no node may announce an address."""
    return EventNote(EventType.WARNING, "notAnnounced", explanation)
