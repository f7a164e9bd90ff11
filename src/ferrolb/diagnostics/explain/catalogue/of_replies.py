"""Findings about the way that replies take, and about ping."""

from __future__ import annotations

from ferrolb.diagnostics.explain.catalogue.entry import Entry, Kind
from ferrolb.diagnostics.report import Severity

ASYMMETRIC = Entry(
    "asymmetricReplies",
    Severity.OK,
    (Kind.POOL, Kind.LAYER2, Kind.NODE),
    (
        "{family}requests arrive on {names:qsome}, but replies to routed clients take the default "
        "route on {default:q}, where a firewall may drop them; ferrolb.io/reply-via changes that"
    ),
    (
        (
            "if clients are behind a router, annotate the L2Advertisement {layer2:q} with "
            "ferrolb.io/reply-via=ROUTER/LENGTH, and grant NET_ADMIN with {grant}"
        ),
    ),
    meaning=(
        "An address is announced on an interface without the default route. That is "
        "harmless if all clients are in that interface's subnet."
    ),
    remedy="Set [`ferrolb.io/reply-via`](recipes/layer2.md#serve-a-second-network).",
    is_suspect=True,
)

ASYMMETRIC_WITH_OBSTACLE = ASYMMETRIC.variant(
    "{family}requests arrive on {names:qsome}, but replies to routed clients may take the default "
    "route on {default:q}, where a firewall may drop them",
    "if clients are behind a router, give the nodes a route to them on {names:qsome}; "
    "the speakers cannot, because {obstacle}",
)

_ROUTE_VIA_HOST = "set gatewayConfig.routingViaHost to true in OVN-Kubernetes"

LOCAL_OFF_BRIDGE = Entry(
    "localNeedsHostRouting",
    Severity.WARNING,
    (Kind.SERVICE, Kind.LAYER2, Kind.NODE),
    (
        "OVN-Kubernetes cannot serve {service} on {names:qsome}: without routingViaHost, "
        "externalTrafficPolicy Local works only on {bridge:q}"
    ),
    ("set externalTrafficPolicy to Cluster", f"or {_ROUTE_VIA_HOST}"),
    meaning=(
        "In shared gateway mode, OVN-Kubernetes serves `externalTrafficPolicy: Local` only on its "
        "own bridge. Host-network Pods are exempt."
    ),
    remedy=(
        "Use `externalTrafficPolicy: Cluster`, or set "
        "[`routingViaHost`](recipes/layer2.md#where-replies-and-ping-do-not-work)."
    ),
    impairs=True,
)

NOT_ROUTED = Entry(
    "repliesNotRouted",
    Severity.WARNING,
    (Kind.OBJECT, Kind.NODE),
    "ferrolb.io/reply-via of {ref.kind} {ref.name:q} does not work: {obstacle}",
    ("remove that cause, or remove the annotation",),
    meaning="A speaker cannot apply `ferrolb.io/reply-via`, so replies take the default route.",
    remedy="See [where it does not work](recipes/layer2.md#where-replies-and-ping-do-not-work).",
    impairs=True,
)

ROUTED_BY_OVN = NOT_ROUTED.variant(
    "ferrolb.io/reply-via of {ref.kind} {ref.name:q} does not work on {bridge:q}: "
    "without routingViaHost, OVN-Kubernetes routes the replies there itself",
    f"remove the annotation, or {_ROUTE_VIA_HOST}",
)

NO_PING = Entry(
    "pingNotAnswered",
    Severity.WARNING,
    (Kind.OBJECT, Kind.NODE),
    "ferrolb.io/answer-ping of {ref.kind} {ref.name:q} does not work: {obstacle}",
    NOT_ROUTED.do,
    meaning="A speaker cannot apply `ferrolb.io/answer-ping`. The Service's ports are unaffected.",
    remedy=NOT_ROUTED.remedy,
)
