"""Findings about the step at which requests to an announced Service get lost."""

from __future__ import annotations

from typing import Final

from ferrolb.diagnostics.explain.catalogue.entry import Entry, Kind, Look
from ferrolb.diagnostics.explain.catalogue.of_services import NOT_CONNECTED
from ferrolb.diagnostics.report import Severity

_CAPTURE: Final = "while a client connects, run on {node:some}: tcpdump -nni any "
_WATCH_CLIENT: Final = _CAPTURE + "host {ip} and tcp port {port}"
_WATCH_PODS: Final = _CAPTURE + "{hosts}"
_WATCH_LINK: Final = _CAPTURE + "-e {resolution}"
_ASK_ROUTER: Final = (
    "check the route and its next hop on each router, with FRR: show bgp {family} unicast {ip}"
)

COMPARE_NEXT_HOPS: Final = (
    "first check that each router has no other next hop than {nodes}, such as another cluster. "
    "With FRR: show bgp {family} unicast {ip}"
)
ANNOUNCE_ELSEWHERE: Final = "or announce it from {nodes}, by the nodeSelectors of its advertisement"
OWN_GUESTS: Final = ". A node cannot reach an endpoint on its own macvlan"

_IN_NODE: Final = "the Pod network, the firewall or service proxy there, or a NetworkPolicy"
_IN_POD: Final = "a wrong targetPort, a program that does not listen, or a NetworkPolicy"
_IN_EITHER: Final = "the Pod network, a firewall on the nodes, targetPort, or a NetworkPolicy"
_READ_PODS: Final = (
    "if no SYN goes to a Pod, the node drops it. "
    "If the SYN gets no answer, run the same command on {pod_nodes:some}"
)

PROBES_UNANSWERED = Entry(
    "probesUnanswered",
    Severity.OK,
    (Kind.SERVICE, Kind.NODE),
    "probes through {node:some} get no answer. Likely causes: " + _IN_EITHER,
    (_WATCH_PODS, _READ_PODS),
    meaning=(
        "The [probes](forwarding.md) through an announcing node fail. Clients' requests probably "
        "fail too, unless a policy drops only the probes."
    ),
    remedy="Run `explain --connect` on a client. If that works, use `--ignore probesUnanswered`.",
)
PROBES_END_AT_NODE = PROBES_UNANSWERED.variant(
    "probes through {node:some} get no answer, unlike those through {others:some}. "
    "Likely causes: " + _IN_NODE,
    *PROBES_UNANSWERED.do,
    "{elsewhere}",
)
PROBES_END_AT_POD_NODE = PROBES_UNANSWERED.variant(
    "its Pods answer no probe, and are all on {pod_nodes:some}, where traffic is not forwarded. "
    "Likely causes: the firewall or the Pod network there",
    Look(),
    "repair that node, or run the Pods on another",
)
PROBES_END_AT_POD = PROBES_UNANSWERED.variant(
    "its Pods answer no probe through {node:some}, unlike those of other Services. "
    "Likely causes: " + _IN_POD,
    *PROBES_UNANSWERED.do,
)

_FAILED: Final = "; from here {result}"

NO_ROUTE = NOT_CONNECTED.variant(
    "this machine or a router has no route to it" + _FAILED,
    "to see where the path ends, run here: traceroute -n {ip}",
    "a router that has a BGP session but no route may filter it: check its import policy",
    _ASK_ROUTER,
)
UNRESOLVED = NOT_CONNECTED.variant(
    "this machine gets no answer to {protocol}" + _FAILED,
    _WATCH_LINK,
    (
        "if you see no request, check the VLAN and the switch. If you see an answer, look for "
        "port security or Wi-Fi"
    ),
)
ROUTE_NOT_USED = NOT_CONNECTED.variant(
    "this machine asks for it by {protocol}, instead of using the route of a router" + _FAILED,
    "to see why, run here: ip route get {ip}",
    "route the address via the router, or add an L2Advertisement",
)
OTHER_MAC = NOT_CONNECTED.variant(
    "{protocol} leads this machine to {mac}, which is not {node:some}" + _FAILED,
    "run here, and try again: ip neighbour flush to {ip}",
    "if that MAC address returns, find it in the switch",
)
LOST_WITH_PROBES = NOT_CONNECTED.variant("{probes}" + _FAILED, *PROBES_UNANSWERED.do, "{elsewhere}")
REFUSED = NOT_CONNECTED.variant(
    "from here {result}. Either its Pods do not listen on targetPort, or a firewall rejects it",
    _WATCH_PODS,
    "if a Pod sends a reset, correct targetPort, or make the program listen on all addresses",
)
INTERMITTENT = NOT_CONNECTED.variant(
    "from here {result}. Likely causes: one of its Pods, the path to that Pod, or a rate limit",
    "list the endpoints, and connect to each from {node:some}",
    Look(),
)
INTERMITTENT_BY_ROUTE = NOT_CONNECTED.variant(
    "from here {result}. Likely causes: a node that announces it ({announcers:some}), a stale "
    "route, one of its Pods, or a rate limit",
    _ASK_ROUTER,
    "while a client connects, run on each next hop: tcpdump -nni any host {ip} and tcp port {port}",
    "list the endpoints, and connect to each from these nodes",
    Look(),
)
STALLED = NOT_CONNECTED.variant(
    NOT_CONNECTED.text,
    _WATCH_CLIENT,
    "if the SYN-ACK repeats, route both directions through that firewall, or exempt them there",
)
LOST_INSIDE = NOT_CONNECTED.variant(
    "from here {result}. This is {insider}, so that tested only its own service proxy and the Pods",
    "run this command on a client",
    _WATCH_PODS,
)
_READ_CLIENT: Final = (
    "if you see no SYN, it is lost before the node. If you see only SYNs, they are lost in the "
    "node or Pod. If you see a SYN-ACK, it is lost on the way back"
)
LOST = NOT_CONNECTED.variant(
    NOT_CONNECTED.text,
    "{next_hops}",
    _WATCH_CLIENT,
    _READ_CLIENT,
    "to see the way back, which a VPN may have taken over, run there: ip route get {client}",
)
LOST_UNASKED = NOT_CONNECTED.variant(
    "from here {result}, and no host has asked {node:some} for it by {protocol}", *LOST.do
)
LOST_ON_THE_WAY = NOT_CONNECTED.variant(
    "from here {result}. Probes pass through {node:some}, so look at {suspects}", *LOST.do
)
