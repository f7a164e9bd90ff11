"""Where a cluster announces each address, on the wire and in the status objects."""

from collections import defaultdict
from ipaddress import ip_address

from tests.fakes.memory_hosts import ARP, read_arp
from tests.support.frames import CLIENT, question_of_client

NOWHERE = {"addresses": [], "layer2": None, "bgp": {}}


def replies(cluster, ip):
    """Yield each node that replies to a client's ARP or NDP request, and the MAC that it names.

    No time passes, so a reply that a speaker holds back is not among them.
    """
    ip, frames = ip_address(ip), cluster.network.frames
    question, sent = question_of_client(ip), len(frames)
    for host, interface in cluster.network.interfaces():
        for sock in host.sockets:
            if sock.index == interface.index and sock.is_arp == (ip.version == 4):
                sock.deliver_at_once(question)
    for _, name, frame in frames[sent:]:
        if frame[:6] == CLIENT:
            # ARP's sender hardware address, or NDP's option for the target's
            yield name, frame[22:28] if ip.version == 4 else frame[-6:]


def answering(cluster, ip):
    """Return the nodes that reply for an address, also in the name of another."""
    return sorted({name for name, _ in replies(cluster, ip)})


def led_to(cluster, ip):
    """Return the nodes to which the replies for an address lead a client."""
    return {f"n{mac[-1]}" for _, mac in replies(cluster, ip)}


def announcers(cluster, *, since=0.0):
    """Return for each address when each node has first announced it."""
    found = defaultdict(dict)
    for at, name, frame in cluster.network.frames:
        if at >= since and frame[12:14] == ARP:
            *_, source, target = read_arp(frame)
            if source == target:
                found[source].setdefault(name, at - since)
    return found


def routed(cluster):
    """Return the addresses to which a router has a route from a running session."""
    routers = cluster.network.routers.values()
    sessions = (session for router in routers for session in router.sessions.values())
    return {prefix.partition("/")[0] for session in sessions for prefix in session.routes}


def addresses_of(service):
    ingress = service.get("status", {}).get("loadBalancer", {}).get("ingress", ())
    return [entry["ip"] for entry in ingress]


def observe(cluster):
    """Return each load balancer's addresses and nodes as `plan` does; None during a handover."""
    found = {
        "/".join(key): {**NOWHERE, "addresses": sorted(addresses_of(service)), "bgp": {}}
        for key, service in cluster.server.objects["services"].items()
        if service["spec"]["type"] == "LoadBalancer"
    }
    for name, status, _ in _statuses(cluster, "servicebgpstatuses"):
        found[name]["bgp"][status["node"]] = sorted(status["peers"])
    places = {name: {} for name in found}
    for name, status, listed in _statuses(cluster, "servicel2statuses"):
        for ip in listed.split(",") if listed else found[name]["addresses"]:
            if places[name].setdefault(ip, status["node"]) != status["node"]:
                return None
    for name, one in found.items():
        ips, nodes = one["addresses"], places[name]
        one["layer2"] = next((nodes[ip] for ip in ips if ip in nodes), None)
        if len(ips) > len({":" in ip for ip in ips}):
            one["layer2ByAddress"] = nodes
    reported = {place for nodes in places.values() for place in nodes.items()}
    ips = sorted({ip for one in found.values() for ip in one["addresses"]})
    answered = {(ip, node) for ip in ips for node in answering(cluster, ip)}
    return found if reported == answered else None


def _statuses(cluster, plural):
    for one in cluster.server.objects[plural].values():
        if (status := one.get("status", {})).get("node") in cluster.tasks:
            listed = one["metadata"].get("annotations", {}).get("ferrolb.io/addresses")
            yield f"{status['serviceNamespace']}/{status['serviceName']}", status, listed
