"""Findings that quote a Kubernetes event; each has the event's reason as its code."""

from __future__ import annotations

from typing import Final

from ferrolb.diagnostics.explain.catalogue import of_layer2
from ferrolb.diagnostics.explain.catalogue.entry import Entry, Kind, Look
from ferrolb.diagnostics.report import Severity

_DATED: Final = "{message} (event of {time})"
_DESCRIBE: Final = (Look(),)
STATUS_OVERWRITTEN = Entry(
    "StatusOverwritten",
    Severity.ERROR,
    (Kind.SERVICE,),
    "{message}",
    (
        (
            "assign the Service to one load balancer with loadBalancerClass, or turn the "
            "other load balancer off"
        ),
        Look(),
    ),
    meaning="Another program writes the Service's status or its pool annotation too.",
    remedy="[Give the Service to one of them](switching.md#two-load-balancers).",
)

STATUS_REFUSED = Entry(
    "StatusRefused",
    Severity.ERROR,
    (Kind.SERVICE,),
    _DATED,
    ("satisfy that policy, or repair that webhook", Look()),
    meaning="An admission policy or webhook refuses the Service's status.",
    remedy="Follow the message.",
)

ALLOCATION_FAILED = Entry(
    "AllocationFailed",
    Severity.ERROR,
    (Kind.SERVICE,),
    _DATED,
    _DESCRIBE,
    meaning="The controller refused the Service, but `explain` cannot reproduce the refusal.",
    remedy="Follow the message.",
)

LOAD_BALANCER_FAILED = Entry(
    "LoadBalancerFailed",
    Severity.ERROR,
    (Kind.SERVICE,),
    _DATED,
    _DESCRIBE,
    meaning="The controller cannot read the requested address.",
    remedy="Correct the request.",
)

NOT_ANNOUNCED = Entry(
    "notAnnounced",
    Severity.ERROR,
    (Kind.SERVICE,),
    _DATED,
    _DESCRIBE,
    meaning="A speaker reported that no node announces the address.",
    remedy="Follow the message.",
)

ANNOUNCE_FAILED = Entry(
    "announceFailed",
    Severity.ERROR,
    (Kind.SERVICE,),
    _DATED,
    _DESCRIBE,
    meaning="The elected node does not have the interfaces that the advertisement names.",
    remedy="Correct `interfaces`.",
)

NODE_ASSIGNED = Entry(
    "nodeAssigned",
    Severity.OK,
    (Kind.SERVICE,),
    _DATED,
    meaning="The node that last began to announce the address.",
)
ADDRESS_CLAIMED = of_layer2.CLAIMED.variant(_DATED, *_DESCRIBE, severity=Severity.WARNING)

ONE_SUBNET = Entry(
    "interfacesInOneSubnet",
    Severity.OK,
    (Kind.SERVICE,),
    _DATED,
    meaning="The announcing node has two interfaces in one subnet.",
    remedy="Name one of the interfaces in the L2Advertisement.",
)

ADDRESS_REPLACED = Entry(
    "AddressReplaced",
    Severity.OK,
    (Kind.SERVICE,),
    _DATED,
    meaning="The Service had another address before.",
    remedy="Update references to the old address.",
)

DUPLICATE_ADDRESS = Entry(
    "DuplicateAddress",
    Severity.OK,
    (Kind.SERVICE,),
    _DATED,
    meaning="The Service's status had the address of another Service, so the address was removed.",
    remedy="Check whether a backup was restored, or another program writes the status.",
)

ADDRESS_IN_USE = Entry(
    "AddressInUse",
    Severity.OK,
    (Kind.SERVICE,),
    "{message}",
    meaning="A node or another Service uses the address too.",
    remedy="Give one of them another address.",
)

LINK_LOCAL = Entry(
    "LinkLocalAddress",
    Severity.OK,
    (Kind.SERVICE,),
    "{message}",
    meaning="Only hosts on the same segment reach the address.",
    remedy="Use a pool that is not link-local.",
)

TOO_MANY_EXTERNAL_IPS = Entry(
    "TooManyExternalIPs",
    Severity.OK,
    (Kind.SERVICE,),
    "{message}",
    meaning="Only the first 1,024 `externalIPs` of a Service are read.",
    remedy="Shorten the list.",
)

STALE_ANNOTATION = Entry(
    "StaleAnnotation",
    Severity.OK,
    (Kind.SERVICE,),
    "{message}",
    meaning="An annotation of an old MetalLB names the wrong pool.",
    remedy="Remove it.",
)

NO_SECOND_ADDRESS = Entry(
    "AdditionalAssignFailed",
    Severity.WARNING,
    (Kind.SERVICE,),
    "{message}",
    ("add addresses of the other family to its pool, or fix the cause that the message names",),
    meaning="A Service that prefers dual stack has only one address.",
    remedy="Add addresses of the other family to its pool.",
)

ADDRESSES_MISSING = Entry(
    "AddressesMissing",
    Severity.WARNING,
    (Kind.SERVICE,),
    "{message}",
    meaning="A Service has fewer addresses than it asks for.",
    remedy="Follow the advice of `explain`, or request fewer addresses.",
)

MAINTENANCE_UNCLEAR = Entry(
    "maintenanceUnclear",
    Severity.OK,
    (Kind.NODE,),
    _DATED,
    meaning="`ferrolb.io/maintenance` is neither true nor false.",
    remedy="Correct it.",
)

ADDRESSES_KEPT = Entry(
    "addressesKept",
    Severity.OK,
    (Kind.NODE,),
    _DATED,
    meaning="A node in maintenance keeps addresses that no other node may take.",
    remedy="Allow another node to announce the addresses.",
)

PROXY_NOT_HEALTHY = Entry(
    "proxyNotHealthy",
    Severity.OK,
    (Kind.NODE,),
    _DATED,
    meaning="A starting speaker stopped waiting for the service proxy.",
    remedy="Check kube-proxy, or its replacement, on the node.",
)

PODS_NOT_REACHED = Entry(
    "podsNotReached",
    Severity.OK,
    (Kind.NODE,),
    _DATED,
    meaning="A starting speaker stopped waiting for the Pod network.",
    remedy="Check the CNI plugin on the node.",
)

OTHER_WARNING = Entry(
    "warningEvent",
    Severity.OK,
    (Kind.SERVICE,),
    "{reason}: " + _DATED,
    meaning=(
        "The Service, or its pool, advertisements or BGPPeers, has a Warning event that no other "
        "code covers."
    ),
    remedy="Follow the message, unless it is outdated.",
)
OBJECT_WARNING = OTHER_WARNING.variant(
    "{ref.kind} {ref.name:q}: " + _DATED, concerns=(Kind.OBJECT,)
)
