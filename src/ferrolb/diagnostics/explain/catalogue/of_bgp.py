"""Findings about BGPPeers, their sessions and the routes in them."""

from __future__ import annotations

from typing import Final

from ferrolb.diagnostics.explain.catalogue import of_nodes
from ferrolb.diagnostics.explain.catalogue.entry import ByHand, Entry, ForNodes, Kind, Offer, Run
from ferrolb.diagnostics.report import Severity

_SESSION: Final = (Kind.NODE, Kind.PEER)
_NONE: Final = "there is no BGPPeer for the node"
_SELECTORS: Final = _NONE + "; the nodeSelectors of {ref.kind} {ref.name:q} do not match"
NO_PEER = Entry(
    "noPeer",
    Severity.ERROR,
    (Kind.NODE,),
    _NONE,
    ("create a BGPPeer in {namespace} with peerAddress, peerASN and myASN",),
    meaning="None of the advertisement's BGPPeers selects the node.",
    remedy=(
        "Create a BGPPeer, or correct the BGPPeer's `nodeSelectors` or the advertisement's `peers`."
    ),
)
PEER_NOT_SELECTING = NO_PEER.variant(_SELECTORS, of_nodes.ADD_NODE)
PEER_SELECTS_NONE = NO_PEER.variant(_SELECTORS, *of_nodes.ADD_ALL_NODES)
PEER_UNUSED = NO_PEER.variant(
    "its nodeSelectors match no node with a speaker",
    ByHand("correct the nodeSelectors"),
    severity=Severity.WARNING,
    concerns=(Kind.PEER,),
)
PEER_NOT_NAMED = NO_PEER.variant(
    _NONE + " among {names:qsome}, which BGPAdvertisement {name:q} names",
    Offer(),
)
POOL_NOT_ROUTED = NO_PEER.variant("{why}", concerns=(Kind.POOL,))

NOT_REACHED = Entry(
    "notReached",
    Severity.ERROR,
    _SESSION,
    "the router {router} is not reached on port {port}",
    (
        "check that the router runs BGP and that no firewall blocks TCP port {port}",
        "check the route from the node to the router. On {node}, run: ip route get {router}",
        ForNodes("check peerAddress, sourceAddress, password and ebgpMultiHop"),
        "if the router only connects and never listens, give the speakers --bgp-listen-port",
    ),
    meaning="There is no TCP connection with the router.",
    remedy="Check the address, the node's route to it, firewalls and the password.",
)
NOT_REACHED_WITH_PASSWORD = NOT_REACHED.variant(
    NOT_REACHED.text + ", or has another password", *NOT_REACHED.do
)
NOT_REACHED_WITH_FLAWED_PASSWORD = NOT_REACHED.variant(
    NOT_REACHED.text + ", and the BGPPeer's password {flaw}",
    "set the password again; for a Secret use --from-literal, as echo and editors add a line feed",
    NOT_REACHED.do[0],
)

WRONG_OWN_AS = Entry(
    "wrongOwnAS",
    Severity.ERROR,
    _SESSION,
    "the router {router} expects another AS than {my_asn}",
    ("set remote-as {my_asn} for the nodes on the router", ForNodes("or correct myASN")),
    meaning="The router rejects `myASN`.",
    remedy="Correct `myASN`, or the ASN that the router expects.",
)

WRONG_PEER_AS = Entry(
    "wrongPeerAS",
    Severity.ERROR,
    _SESSION,
    "the router {router} has another AS than peerASN {peer_asn}",
    (Offer(otherwise=ForNodes("{correction}")),),
    meaning="The router's ASN differs from `peerASN`.",
    remedy="Correct `peerASN`. If the routers differ, use several BGPPeers with `nodeSelectors`.",
)

REJECTED = Entry(
    "rejected",
    Severity.ERROR,
    _SESSION,
    "the router {router} rejects the session: {message}",
    ("check that the router has the node as an enabled neighbor, and read its log",),
    meaning="The router ends the session.",
    remedy="Configure the node's source IP as a neighbor, and read the router's log.",
)
REJECTED_FROM_SOURCE = REJECTED.variant(
    REJECTED.text,
    "check that the router has {source}, from which {node} connects, as an enabled neighbor",
    "if it does, read the log of the router",
    ForNodes("or set sourceAddress to the address that the router knows"),
)
BAD_ROUTER_ID = REJECTED.variant(
    "the session with the router {router} fails because of a router ID: {message}",
    ByHand(
        "remove or change routerID: it sets the ID of the node, which must differ from the ID "
        "of the router"
    ),
)
BAD_HOLD_TIME = REJECTED.variant(
    "the router {router} refuses the node's hold time: {message}",
    ForNodes("raise holdTime to the router's minimum"),
    "the default is 90s, and FRR's is 180s",
)

NO_SESSION = Entry(
    "noSession",
    Severity.ERROR,
    _SESSION,
    "the session with the router {router} is down: {message}",
    ("read the logs of the router and of the speaker",),
    meaning="The session is down for a reason that no other code covers.",
    remedy="Read the logs of the router and of the speaker.",
)
SOURCE_MISSING = NO_SESSION.variant(
    NO_SESSION.text, ForNodes("remove sourceAddress, or set it to an address of the node")
)
LINK_LOCAL_PEER = NO_SESSION.variant(
    "the link-local address {router} cannot be reached without its interface",
    ByHand("replace peerAddress by the field interface, which names the link to the router"),
)

FLAPPING = Entry(
    "sessionFlaps",
    Severity.WARNING,
    _SESSION,
    "the session with the router {router} keeps ending: {why}",
    ("read the router's log, and check the link and the timers of both sides",),
    meaning="Three sessions were lost within ten minutes. While the session is down, this is an "
    "error. While it is up, it is a remark for a Service, unless BFD echo is the cause.",
    remedy=(
        "Fix the cause that the finding names. If it is BFD echo, [let the node forward the echo "
        "packets](bgp.md#limits-of-bfd)."
    ),
)
ECHO_LOST = FLAPPING.variant(
    "the session with the router {router} keeps ending: its BFD echo packets do not return",
    "let the node forward UDP port 3785 back to the router: check its firewall and forwarding",
    "or switch off BFD echo on the router",
)

COMPETING_SESSION = Entry(
    "otherBGPProgram",
    Severity.ERROR,
    _SESSION,
    (
        "another program on the node speaks BGP to the router {router}, which accepts one "
        "session per address"
    ),
    (
        "stop that session, which is often that of the CNI plugin",
        ForNodes("or set sourceAddress to a second address of the node"),
    ),
    meaning="Another program on the node speaks BGP, often the CNI plugin.",
    remedy=(
        "Stop that program's session. Or give each node a second address, and select it with "
        "`ferrolb.io/source-address-from`."
    ),
)
OTHER_BGP_PROGRAM = COMPETING_SESSION.variant(
    "{program} also speaks BGP, and a router accepts one session per address",
    "if both use one router, set sourceAddress to a second address of the node",
    "for several nodes, use the annotation ferrolb.io/source-address-from instead",
    severity=Severity.WARNING,
)

BFD_DOWN = Entry(
    "bfdDown",
    Severity.WARNING,
    _SESSION,
    "{why} ({router})",
    ("until BFD is up, a dead node keeps its routes for the hold time",),
    meaning="BGP is up, but BFD is down.",
    remedy="[Check the BFD session](bgp.md#bfd).",
)

NO_GRACEFUL_RESTART = Entry(
    "noGracefulRestart",
    Severity.WARNING,
    _SESSION,
    "{why} ({router})",
    ("enable graceful restart for the nodes on the router",),
    meaning="The BGPPeer asks for graceful restart, and the router does not offer it.",
    remedy="Enable graceful restart on the router.",
)

BACKUP_ROUTE = Entry(
    "backupRoute",
    Severity.OK,
    (Kind.NODE, Kind.SERVICE),
    "{node} sends backup routes, because {why}: routers use them only if they have no other",
    ("keep {node} running until {other} advertises again",),
    meaning=(
        "A node would leave a route to another, whose speaker is absent, is not heard or lacks a "
        "session. So it sends [a backup](bgp.md#backup-routes)."
    ),
    remedy="Keep the node running, since it may carry the traffic. Repair the other node.",
)

FAMILY_NOT_CONFIGURED = Entry(
    "familyNotCarried",
    Severity.ERROR,
    _SESSION,
    "{why}",
    (
        Run(
            "this restarts the sessions with that router, which loses their routes in the meantime",
            otherwise="add a BGPPeer with the router's address of that family",
        ),
    ),
    meaning=(
        "[The route of one IP family is withheld](bgp.md#find-a-missing-route). That family is "
        "disabled, or has no next hop."
    ),
    remedy="Enable the family on both sides, and give the node an address in that family.",
)
FAMILY_NOT_NEGOTIATED = FAMILY_NOT_CONFIGURED.variant(
    ("the route to {ip} is withheld: the session with {router} does not carry IPv{ip.version}"),
    "enable IPv{ip.version} unicast for the nodes on the router",
    (
        "and give the nodes an IPv{ip.version} address as next hop, or enable extended next "
        "hops for an unnumbered peer"
    ),
)

CONFLICTING = Entry(
    "conflictingAdvertisements",
    Severity.ERROR,
    (Kind.SERVICE,),
    "the BGPAdvertisements {names:qsome} give it different values of localPref or asPathPrepend",
    (ByHand("set the same values in these BGPAdvertisements"),),
    meaning="Advertisements give one route different values of `localPref` or `asPathPrepend`.",
    remedy="Set the same values in these advertisements.",
)

SUMMARY_WITH_LOCAL = Entry(
    "summaryWithPolicyLocal",
    Severity.WARNING,
    (Kind.SERVICE,),
    (
        "its policy is Local, and {node} receives its requests but runs none of its Pods: because "
        "of aggregationLength, that node announces the summary {prefix} to {router}, for {other}"
    ),
    (
        (
            "announce host routes to that router too, with a BGPAdvertisement without "
            "aggregationLength"
        ),
        Offer(),
    ),
    meaning=(
        "A Service with `externalTrafficPolicy: Local` has only a summary route. Nodes without "
        "its Pods advertise that route too, and drop the traffic."
    ),
    remedy="Announce host routes too, or use the policy `Cluster`.",
)
