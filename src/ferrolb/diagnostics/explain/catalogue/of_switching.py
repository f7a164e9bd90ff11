"""Findings of `ferrolb migrate check` about deleted objects and changed routes, in both ways."""

from __future__ import annotations

from ferrolb.diagnostics.explain.catalogue.entry import ByHand, Entry, Kind, Run
from ferrolb.diagnostics.explain.catalogue.of_migration import SWITCHING
from ferrolb.diagnostics.report import Severity

CONFIGURATION_DELETED = Entry(
    "configurationDeleted",
    Severity.ERROR,
    (),
    "{tool} also installs {objects:some}, and would delete what the other chart does not have",
    (
        (
            "first add the annotation {protection} to each of these objects in its source, and "
            "apply that change"
        ),
        "afterwards, apply these objects separately from the chart",
    ),
    meaning="Pools or other configuration may be deleted with the chart that is replaced.",
    remedy=(
        "Annotate the objects so that they are kept. If they come from a source that is not "
        "replaced, ignore this finding."
    ),
)

FRR_K8S_DELETED = Entry(
    "frrK8sDeleted",
    Severity.ERROR,
    (),
    (
        "{tool} would delete frr-k8s, which FerroLB's chart does not include: routers would lose "
        "their routes"
    ),
    ("annotate all its objects with {protection}: see Keep frr-k8s in docs/migrating.md",),
    meaning="frr-k8s has routers, and would be deleted with MetalLB's chart.",
    remedy="[Keep it](migrating.md#keep-frr-k8s).",
)

CHART_RENAMED = Entry(
    "chartRenamed",
    Severity.WARNING,
    (),
    (
        "the chart of {tool} would get another name, so Flux would uninstall it first: the CRDs "
        "stay, but nothing is announced until MetalLB runs"
    ),
    ("with helm-controller 1.6 or later, set spec.upgrade.chartNameChangeStrategy: InPlaceUpdate",),
    meaning="`--back` finds that Flux has installed the chart named `ferrolb`.",
    remedy="Let Flux upgrade in place, or accept a short outage.",
)

LOCAL_PREF_CHANGES = Entry(
    "routeAttributeChanges",
    Severity.ERROR,
    (),
    (
        "without localPref, the iBGP routes of {names:qsome} would change their local preference "
        "from {now} to {then}, as MetalLB's native mode sends 0: one node would receive all "
        "traffic during the rollout, and routers may prefer other nodes after it"
    ),
    (Run(SWITCHING),),
    meaning="A route's local preference, MED or AS path would change.",
    remedy="Set `localPref`. Remove the annotations that only FerroLB reads.",
)
PREPEND_FIELD = LOCAL_PREF_CHANGES.variant(
    (
        "MetalLB applies asPathPrepend of BGPAdvertisement {ref.name:short} only since 0.16.2, and "
        "without frr-k8s it then rejects the whole configuration"
    ),
    ByHand("remove that, and let the router choose by localPref or communities"),
    concerns=(Kind.OBJECT,),
)
PATH_ANNOTATION = LOCAL_PREF_CHANGES.variant(
    (
        "only FerroLB applies {annotations:some} of BGPAdvertisement {ref.name:short}, so routers "
        "would choose other nodes"
    ),
    ByHand("remove that, and let the router choose by localPref or communities"),
    concerns=(Kind.OBJECT,),
)
PREPEND_WITHIN_AS = LOCAL_PREF_CHANGES.variant(
    (
        "only MetalLB applies asPathPrepend of BGPAdvertisement {ref.name:short} to iBGP peers, "
        "which drop such routes, so routers would choose other nodes"
    ),
    ByHand("name only eBGP peers in its spec.peers, or use localPref instead"),
    concerns=(Kind.OBJECT,),
)
