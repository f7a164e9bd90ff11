"""What other load balancers leave on a Service. Only the diagnostics read it."""

from __future__ import annotations

from typing import Final

OTHER_REQUESTS: Final = (
    "kube-vip.io/loadbalancerIPs",
    "lbipam.cilium.io/ips",
    "io.cilium/lb-ipam-ips",
    "purelb.io/addresses",
    "projectcalico.org/loadBalancerIPs",
)
"""Annotations that request addresses. Calico's value is a JSON list; the others use commas."""

OTHER_SHARING_KEYS: Final = (
    "lbipam.cilium.io/sharing-key",
    "io.cilium/lb-ipam-sharing-key",
    "purelb.io/allow-shared-ip",
)

OTHER_ANNOTATIONS: Final = (*OTHER_REQUESTS, *OTHER_SHARING_KEYS)

OTHER_FINALIZERS: Final = (
    "service.kubernetes.io/load-balancer-cleanup",
    "svccontroller.k3s.cattle.io/daemonset",
    "finalizer.lb.kubesphere.io/v1alpha1",
)
"""Of cloud providers, which include kube-vip's and k3s; of older k3s; of OpenELB."""
