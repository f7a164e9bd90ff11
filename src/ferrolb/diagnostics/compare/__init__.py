"""Compares what MetalLB has decided with what FerroLB would decide, and classifies differences.

Pure: `observer` supplies objects and time. FerroLB's side always comes from `assign` and
`announce`; this package only knows what MetalLB publishes, and when a documented difference
applies.

docs/differences.md leaves out these differences, which concern only rare inputs. FerroLB:

- frees the address of a Service with a class that stops being a LoadBalancer;
- validates a new BGPPeer with `disableMP` like any other, and warns;
- leaves the timers of a v1beta1 BGPPeer unset, where MetalLB sets 0;
- accepts a router in either AS for `dynamicASN: internal` with `localASN`;
- retries a rejected FRRConfiguration with default BFD intervals and `disableMP: false`, caps its
  timers at 65535 s, and keeps it while a speaker starts;
- reads the label `kubernetes.io/hostname`, and does not assume that it is the node's name;
- does not create the gossip's Secret with `--webhook-mode=onlywebhook`;
- ignores `--frrk8s-secret-passthrough` without frr-k8s, and uses `metallb-system` if it finds no
  namespace, where MetalLB exits;
- advertises its Pod's address for gossip that is bound to `0.0.0.0`;
- applies the chart's `controller.tlsMinVersion` and `tlsCipherSuites` to the speakers too, probes
  the speaker with `speaker.startupProbe`, keeps 3 revisions, and puts
  `prometheus.scrapeAnnotations` only on Pods.
"""

from __future__ import annotations

from ferrolb.diagnostics.compare.addresses import AddressComparer
from ferrolb.diagnostics.compare.announcements import AnnouncementComparer, Published
from ferrolb.diagnostics.compare.ledger import Difference, Ledger
from ferrolb.diagnostics.compare.routes import FrrRoutes, read_frr_routes
from ferrolb.diagnostics.compare.values import Result, Subject

__all__ = [
    "AddressComparer",
    "AnnouncementComparer",
    "Difference",
    "FrrRoutes",
    "Ledger",
    "Published",
    "Result",
    "Subject",
    "read_frr_routes",
]
