"""Findings about Kubernetes and other software."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from ferrolb.diagnostics.explain.catalogue.entry import Entry, Harmless, Kind, Offer, Run
from ferrolb.diagnostics.report import Severity

POD_SECURITY = Entry(
    "podSecurity",
    Severity.ERROR,
    (),
    "namespace {namespace:q} enforces Pod Security {level:q}, which rejects speakers",
    (Run("this allows privileged Pods in that namespace, which the speakers need"),),
    meaning=("The namespace's Pod Security level forbids the speakers' Pods."),
    remedy="Label the namespace `pod-security.kubernetes.io/enforce=privileged`.",
)

HOST_PORT_IN_USE = Entry(
    "hostPortInUse",
    Severity.WARNING,
    (),
    "DaemonSet {name} uses port {ports:some} of the nodes, like the speakers",
    ("give the speakers another --ml-bindport, --port or --health-probe-port",),
    meaning="Another DaemonSet uses a port of the speakers.",
    remedy="Give the speakers another port.",
)

_BY_CLASS: Final = ", or run FerroLB with --lb-class"

SERVICE_LB = Entry(
    "otherLoadBalancer",
    Severity.ERROR,
    (),
    "ServiceLB of k3s also serves LoadBalancer Services",
    ("start every k3s server with --disable=servicelb" + _BY_CLASS,),
    meaning="ServiceLB, kube-vip or another program also serves Services.",
    remedy="Turn the other load balancer off, or [use classes](switching.md#two-load-balancers).",
)
KUBE_VIP = SERVICE_LB.variant(
    "kube-vip also serves LoadBalancer Services",
    "set svc_enable to false in the DaemonSet {name}" + _BY_CLASS,
)
FOREIGN_ADDRESSES = SERVICE_LB.variant(
    "another load balancer gave an address to {service:some}",
    "turn the other load balancer off" + _BY_CLASS,
    severity=Severity.WARNING,
    concerns=(Kind.SERVICE,),
)

LEFT_REQUEST = Entry(
    "leftoverRequest",
    Severity.WARNING,
    (Kind.SERVICE,),
    "{instead} must replace {annotation} of {service}, which FerroLB does not read",
    (Offer(),),
    meaning="A Service requests its address in a [former load balancer's](switching.md) "
    "annotation.",
    remedy="Request the address in `metallb.io/loadBalancerIPs`, or reserve it.",
)
LEFT_REQUEST_UNMET = replace(LEFT_REQUEST, impairs=True)
LEFT_DYNAMIC_REQUEST = LEFT_REQUEST.variant(
    "{annotation} of {service} is not read, and {value:short} is not a fixed address",
    "request an address of a pool in metallb.io/loadBalancerIPs, or remove {annotation}",
)

SHARED_WITHOUT_KEY = Entry(
    "sharingKeyMissing",
    Severity.ERROR,
    (Kind.SERVICE,),
    "without a common metallb.io/allow-shared-ip, only one of {service:some} keeps {ip}",
    (Offer(),),
    meaning="Services share an address by the rules of a former load balancer.",
    remedy="Give them the same `metallb.io/allow-shared-ip` before the controller starts.",
    impairs=True,
)
LEFT_SHARING_KEY = replace(SHARED_WITHOUT_KEY, impairs=False).variant(
    "FerroLB reads metallb.io/allow-shared-ip, and not {annotation} of {service}",
    Offer(),
    severity=Severity.WARNING,
)

LEFT_FINALIZER = Entry(
    "leftoverFinalizer",
    Severity.WARNING,
    (Kind.SERVICE,),
    "remove the finalizer {finalizer} of a former load balancer, or {service} cannot be deleted",
    (Run(Harmless("its load balancer is gone")),),
    meaning="A Service has another load balancer's finalizer, which FerroLB never removes.",
    remedy="Remove the finalizer once that load balancer is turned off.",
)
