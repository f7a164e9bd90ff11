"""Findings about Pods of the controller or the speakers that the API server refuses."""

from __future__ import annotations

from typing import Final

from ferrolb.diagnostics.explain.catalogue.entry import ByHand, Entry, Harmless, Look, Run
from ferrolb.diagnostics.explain.catalogue.of_cluster import POD_SECURITY
from ferrolb.diagnostics.report import Severity

POD_REFUSED = Entry(
    "podRefused",
    Severity.ERROR,
    (),
    "the {pod} is refused: {why}",
    ("change the policy that this message names, or make the Pod satisfy it", Look()),
    meaning="The API server refuses a Pod of the controller or a speaker, for example because of "
    "a quota, a webhook or OpenShift's SecurityContextConstraints.",
    remedy="Follow the printed steps. On OpenShift, [install it as described](openshift.md).",
)
REASON_EXPIRED = POD_REFUSED.variant(
    "the {pod} has not been created, and no event says why",
    "run the command below, then repeat this check: if the Pod is refused, a new event says why",
    severity=Severity.WARNING,
)

WITHOUT_NET_ADMIN: Final = (
    "or do without NET_ADMIN, so that connections break when an address moves: set the chart "
    "value speaker.keepConnections=false, or add the Kustomize component no-keep-connections"
)
NET_ADMIN_REFUSED = Entry(
    "netAdminRefused",
    Severity.WARNING,
    (),
    "in namespace {namespace:q}, a speaker's Pod with NET_ADMIN would be refused: {why}",
    ("exempt the speakers from the policy that this message names", WITHOUT_NET_ADMIN),
    meaning="An admission policy refuses the capability `NET_ADMIN`, which the manifest and the "
    "chart give the speakers. `preflight` finds that by a dry run, if you may create Pods.",
    remedy="Exempt the speakers from the policy, or [turn kept connections "
    "off](connections.md#turn-it-off).",
)

_BY_SCC: Final = "the {pod} is refused by OpenShift's SecurityContextConstraints: {why}"
_GRANT_SCC: Final = Run("{or}let every Pod of the account {account} use the SCC {scc}")
_DROP_ANNOTATION: Final = "or remove openshift.io/required-scc from {place}"

BY_SCC = POD_REFUSED.variant(_BY_SCC, _GRANT_SCC)
BY_SCC_WITH_CHART = POD_REFUSED.variant(
    _BY_SCC, "set the chart value openshift.enabled=true, and upgrade the release", _GRANT_SCC
)
BY_SCC_WITH_MANIFEST = POD_REFUSED.variant(
    _BY_SCC,
    "apply the Kustomize component openshift, listed before no-keep-connections",
    _GRANT_SCC,
)
BY_REQUIRED_SCC = POD_REFUSED.variant(
    _BY_SCC,
    "create the SCC {scc} so that it admits the Pod, and grant it: "
    "oc adm policy add-scc-to-user {scc} -z {account} -n {namespace}",
    _DROP_ANNOTATION,
)
BY_NET_ADMIN_SCC = POD_REFUSED.variant(
    _BY_SCC,
    Run(
        "run this in the source folder of FerroLB. It lets the service account of the "
        "speakers run privileged Pods"
    ),
    _DROP_ANNOTATION,
)

BY_POD_SECURITY = POD_SECURITY.variant(
    "the {pod} is refused by Pod Security: {why}", *POD_SECURITY.do
)

_BY_QUOTA: Final = "the {pod} is refused by a ResourceQuota: {why}"

QUOTA_EXCEEDED = POD_REFUSED.variant(
    _BY_QUOTA, Run("this raises the quota for all Pods in {namespace}")
)
QUOTA_NEEDS_RESOURCES = POD_REFUSED.variant(
    _BY_QUOTA,
    "set {resources} in {place}",
    Run("or remove that resource from the quota, which affects all Pods in {namespace}"),
)
QUOTA_MISSING = POD_REFUSED.variant(
    _BY_QUOTA,
    "create a ResourceQuota in {namespace} whose scopeSelector matches the Pod's PriorityClass",
)
BY_LIMIT_RANGE = POD_REFUSED.variant(
    "the {pod} is refused by a LimitRange: {why}",
    "widen the LimitRange of {namespace}, or set resources within it in {place}",
    Look(),
)

ACCOUNT_MISSING = POD_REFUSED.variant(
    "the {pod} is refused, because its ServiceAccount {account:q} does not exist",
    Run(Harmless("the account gets only the rights that are bound to its name already")),
    "if the account was deleted, also replace its running Pods: their tokens are invalid",
)

_EXEMPT: Final = "exempt the namespace {namespace} from the webhook {name}"

BY_WEBHOOK = POD_REFUSED.variant(
    "the {pod} is refused: {why}",
    _EXEMPT + ", in its policy or by its namespaceSelector",
    Look(),
)
WEBHOOK_FAILS = POD_REFUSED.variant(
    "the {pod} is refused, because a webhook does not answer: {why}",
    "repair that webhook's server, or " + _EXEMPT + " by its namespaceSelector",
    Look(),
)
BY_ADMISSION_POLICY = POD_REFUSED.variant(
    "the {pod} is refused: {why}",
    ByHand("exempt the namespace {namespace} by matchResources.namespaceSelector"),
)
