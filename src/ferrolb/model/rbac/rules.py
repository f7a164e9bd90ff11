"""The rights of each program, each with its reason and the effect of lacking it."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Final

from ferrolb.model.rbac.rights import Right

METALLB: Final = "metallb.io"
FRR_K8S: Final = "frrk8s.metallb.io"
LEASE_NAME: Final = "ferrolb-controller"
"""The name of the Lease by which controllers elect their leader.

Under MetalLB's RBAC roles, which allow no Leases, a Secret of this name is used instead. A
controller with a loadBalancerClass appends a hash of the class.
"""
LAST_VALID_NAME: Final = "ferrolb-last-valid"
"""The name of the Secret in which the controller saves the last valid configuration."""
STATUS_RESOURCES: Final = {
    "configurationstates": "ConfigurationState",
    "servicebgpstatuses": "ServiceBGPStatus",
    "servicel2statuses": "ServiceL2Status",
}
"""The resources in which the programs report, with their kinds. Older installations lack them."""
_COORDINATION: Final = "coordination.k8s.io"
_FOLLOW: Final = ("list", "watch")
_ELECT: Final = ("create", "get", *_FOLLOW, "update")

_ALSO_ELSEWHERE: Final = ("ipaddresspools", "l2advertisements", "bgpadvertisements")
"""Resources that the controller needs to read only in its own namespace.

The right to read them cluster-wide is optional; it reveals objects in the wrong namespace.
"""


class Program(StrEnum):
    """A program that has a role; the value is the name of its service account."""

    CONTROLLER = "controller"
    SPEAKER = "speaker"


@dataclass(frozen=True, slots=True, kw_only=True)
class Rule:
    """One rule of an RBAC role, with why the controller or speaker needs it."""

    program: Program
    group: str = ""
    resource: str
    verbs: tuple[str, ...]
    names: tuple[str, ...] = ()
    """The RBAC rule's `resourceNames`; empty: all objects."""
    is_namespaced: bool = True
    """Whether the right is granted only in the programs' own namespace, not cluster-wide."""
    use: str
    """What the program needs the right for."""
    without: str
    """The symptom that users see if this RBAC right is missing."""

    @property
    def is_essential(self) -> bool:
        """Whether the program cannot work at all without this right."""
        return self.without == _WAITS


def _controller(resource: str, *verbs: str, use: str, without: str, group: str = METALLB) -> Rule:
    return Rule(
        program=Program.CONTROLLER,
        group=group,
        resource=resource,
        verbs=verbs,
        use=use,
        without=without,
    )


def _speaker(resource: str, *verbs: str, use: str, without: str, group: str = METALLB) -> Rule:
    return Rule(
        program=Program.SPEAKER,
        group=group,
        resource=resource,
        verbs=verbs,
        use=use,
        without=without,
    )


def _cluster_rule(
    program: Program, resource: str, *verbs: str, use: str, without: str, group: str = ""
) -> Rule:
    return Rule(
        program=program,
        group=group,
        resource=resource,
        verbs=verbs,
        is_namespaced=False,
        use=use,
        without=without,
    )


_WAITS: Final = "the program stays unready and idle"
_NO_STATE: Final = "the ConfigurationState is missing or outdated"
_NO_BGP_STATUS: Final = "ServiceBGPStatus objects are missing or wrong"
_NO_METRICS: Final = "metrics on port 9120 are refused with 503"
_NO_OWNER: Final = "status objects are not garbage-collected with the Pod"
_NO_WEBHOOKS: Final = "with MetalLB's webhooks, you cannot apply pools or advertisements"


def _metrics(program: Program) -> tuple[Rule, Rule]:
    return (
        _cluster_rule(
            program,
            "tokenreviews",
            "create",
            group="authentication.k8s.io",
            use="to authenticate a metrics scraper",
            without=_NO_METRICS,
        ),
        _cluster_rule(
            program,
            "subjectaccessreviews",
            "create",
            group="authorization.k8s.io",
            use="to authorize a metrics scraper",
            without=_NO_METRICS,
        ),
    )


RULES: Final = (
    _cluster_rule(
        Program.CONTROLLER,
        "services",
        *_FOLLOW,
        use="to find Services and their addresses",
        without=_WAITS,
    ),
    _cluster_rule(
        Program.CONTROLLER,
        "services/status",
        "patch",
        use="to write the address and pool annotation",
        without="addresses are neither assigned nor removed",
    ),
    _cluster_rule(
        Program.CONTROLLER,
        "namespaces",
        *_FOLLOW,
        use="to evaluate `namespaceSelectors`",
        without=_WAITS,
    ),
    _cluster_rule(
        Program.CONTROLLER,
        "nodes",
        *_FOLLOW,
        use="to assign node IPs last, and detect unannounced addresses",
        without="node IPs are assigned freely, and `notAnnounced` is not reported (without "
        "`watch`: "
        "Node changes arrive a minute late)",
    ),
    _cluster_rule(
        Program.CONTROLLER,
        "events",
        "create",
        "patch",
        use="to report assignments and problems",
        without="no events (without `patch`: repeats are not counted)",
    ),
    _controller(
        "leases",
        *_ELECT,
        group=_COORDINATION,
        use="for leader election",
        without="controllers use a Secret as their lock",
    ),
    _controller("ipaddresspools", *_FOLLOW, use="to read pools", without=_WAITS),
    _controller(
        "ipaddresspools/status",
        "patch",
        use="to update pool counters",
        without="the pools' counters are outdated",
    ),
    _controller(
        "addresspools",
        *_FOLLOW,
        use="to read legacy pools",
        without="AddressPools are silently ignored",
    ),
    _controller("communities", *_FOLLOW, use="to resolve community names", without=_WAITS),
    _controller(
        "l2advertisements",
        *_FOLLOW,
        use="to detect unannounced addresses",
        without="no `notAnnounced` events",
    ),
    _controller(
        "bgpadvertisements",
        *_FOLLOW,
        use="to detect unannounced addresses",
        without="no `notAnnounced` events",
    ),
    _controller(
        "configurationstates",
        "create",
        use="to create its own ConfigurationState",
        without=_NO_STATE,
    ),
    Rule(
        program=Program.CONTROLLER,
        group=METALLB,
        resource="configurationstates",
        names=("controller",),
        verbs=("get", "patch"),
        use="to adopt the previous Pod's ConfigurationState",
        without=_NO_STATE,
    ),
    _controller(
        "configurationstates",
        *_FOLLOW,
        use="to watch its own state, and the speakers' reports",
        without="conflicting addresses are not replaced, and dead endpoints not dropped",
    ),
    Rule(
        program=Program.CONTROLLER,
        group="apiextensions.k8s.io",
        resource="customresourcedefinitions",
        names=("ipaddresspools.metallb.io",),
        verbs=("get",),
        is_namespaced=False,
        use="to detect that the CRD was recreated, or has no counters",
        without="a starting controller removes all addresses if the CRD is restored but the pools "
        "are not",
    ),
    Rule(
        program=Program.CONTROLLER,
        group=METALLB,
        resource="configurationstates/status",
        names=("controller",),
        verbs=("patch",),
        use="to report whether the configuration is valid",
        without=_NO_STATE,
    ),
    _controller(
        "secrets",
        "create",
        group="",
        use="to store the gossip key and last valid configuration",
        without="no gossip key; the controller is unready, but assigns addresses",
    ),
    Rule(
        program=Program.CONTROLLER,
        resource="secrets",
        names=("memberlist",),
        verbs=("get",),
        use="to look for the gossip key",
        without="no gossip key; the controller is unready, but assigns addresses",
    ),
    Rule(
        program=Program.CONTROLLER,
        group="apps",
        resource="deployments",
        names=("controller",),
        verbs=("get",),
        use="to set the gossip Secret's owner",
        without="no gossip key; the controller is unready, but assigns addresses",
    ),
    Rule(
        program=Program.CONTROLLER,
        resource="configmaps",
        verbs=_FOLLOW,
        use="to warn about ConfigMaps for MetalLB before 0.13",
        without="no warning about the ConfigMap",
    ),
    _controller(
        "pods",
        "get",
        group="",
        use="to read its Pod's annotations, and set owner references",
        without=f"{_NO_OWNER}; its annotations do not apply",
    ),
    _controller(
        "pods",
        "list",
        group="",
        use="to detect missing speakers",
        without="no `notAnnounced` events if all speakers disappear",
    ),
    *_metrics(Program.CONTROLLER),
    *(
        _cluster_rule(
            Program.CONTROLLER,
            resource,
            *_FOLLOW,
            group=METALLB,
            use="to report objects in the wrong namespace",
            without="misplaced objects are silently ignored",
        )
        for resource in _ALSO_ELSEWHERE
    ),
    _controller(
        "bfdprofiles",
        *_FOLLOW,
        use="to report missing BFDProfiles",
        without="only speakers report a missing BFDProfile",
    ),
    _controller(
        "bgppeers",
        "list",
        use="for the webhooks",
        without="webhooks allow conflicting BGPPeers, and deleting a BFDProfile in use",
    ),
    _controller(
        "bgppeers",
        "watch",
        use="to report invalid or missing BGPPeers",
        without="invalid BGPPeers are reported a minute late, and missing ones never",
    ),
    Rule(
        program=Program.CONTROLLER,
        resource="secrets",
        names=("metallb-webhook-cert",),
        verbs=(*_FOLLOW, "patch"),
        use="to store the webhooks' certificate",
        without="each start generates a new certificate",
    ),
    Rule(
        program=Program.CONTROLLER,
        resource="secrets",
        names=(LAST_VALID_NAME,),
        verbs=(*_FOLLOW, "patch"),
        use="to save the last valid configuration",
        without="an invalid object stops working when the speakers restart",
    ),
    Rule(
        program=Program.CONTROLLER,
        group="admissionregistration.k8s.io",
        resource="validatingwebhookconfigurations",
        names=("metallb-webhook-configuration",),
        verbs=(*_FOLLOW, "patch"),
        is_namespaced=False,
        use="to set the webhooks' `caBundle`",
        without=_NO_WEBHOOKS,
    ),
    Rule(
        program=Program.CONTROLLER,
        group="apiextensions.k8s.io",
        resource="customresourcedefinitions",
        names=("addresspools.metallb.io", "bgppeers.metallb.io"),
        verbs=(*_FOLLOW, "patch"),
        is_namespaced=False,
        use="to set the conversion webhook's `caBundle`",
        without="with MetalLB's CRDs, v1beta1 BGPPeers cannot be read or created",
    ),
    _cluster_rule(
        Program.SPEAKER,
        "services",
        *_FOLLOW,
        use="to find addresses to announce",
        without=_WAITS,
    ),
    _cluster_rule(
        Program.SPEAKER,
        "endpointslices",
        *_FOLLOW,
        group="discovery.k8s.io",
        use="to find usable endpoints",
        without=_WAITS,
    ),
    _cluster_rule(
        Program.SPEAKER,
        "nodes",
        *_FOLLOW,
        use="to find eligible nodes",
        without=_WAITS,
    ),
    _cluster_rule(
        Program.SPEAKER,
        "events",
        "create",
        "patch",
        use="to report announcements and problems",
        without="no events (without `patch`: repeats are not counted)",
    ),
    _speaker("ipaddresspools", *_FOLLOW, use="to read pools", without=_WAITS),
    _speaker(
        "addresspools",
        *_FOLLOW,
        use="to read legacy pools",
        without="AddressPools are silently ignored",
    ),
    _speaker("communities", *_FOLLOW, use="to resolve community names", without=_WAITS),
    _speaker("l2advertisements", *_FOLLOW, use="to configure layer 2", without=_WAITS),
    *(
        _speaker(
            resource,
            *_FOLLOW,
            use="to configure BGP",
            without=f"no routes; with frr-k8s, {_WAITS}",
        )
        for resource in ("bgppeers", "bgpadvertisements", "bfdprofiles")
    ),
    _speaker(
        "secrets",
        *_FOLLOW,
        group="",
        use="to read the last valid configuration, and any `passwordSecret`",
        without="BGPPeers with a `passwordSecret` get no session",
    ),
    Rule(
        program=Program.SPEAKER,
        resource="configmaps",
        names=("bgpextras",),
        verbs=_FOLLOW,
        use="to warn that `bgpextras` is ignored",
        without="no warning about the ConfigMap",
    ),
    _speaker(
        "servicebgpstatuses",
        "create",
        "delete",
        *_FOLLOW,
        "patch",
        use="to record announced Services; patch repairs labels",
        without=_NO_BGP_STATUS,
    ),
    _speaker(
        "servicebgpstatuses/status",
        "patch",
        use="to report which routers get the routes",
        without=_NO_BGP_STATUS,
    ),
    _speaker(
        "frrconfigurations",
        *_FOLLOW,
        group=FRR_K8S,
        use="to avoid duplicating frr-k8s's sessions",
        without="routers may get duplicate sessions; in frr-k8s mode, routes do not change",
    ),
    _speaker(
        "servicel2statuses",
        "create",
        "delete",
        *_FOLLOW,
        "patch",
        use="to record announced Services; patch repairs labels",
        without="ServiceL2Status objects are missing or wrong",
    ),
    _speaker(
        "servicel2statuses/status",
        "patch",
        use="to report which node announces, and on which interfaces",
        without="ServiceL2Status objects are missing or wrong",
    ),
    _speaker(
        "configurationstates",
        "create",
        "get",
        *_FOLLOW,
        "patch",
        use="to create or adopt the node's ConfigurationState",
        without=_NO_STATE,
    ),
    _speaker(
        "configurationstates/status",
        "patch",
        use="to report whether the configuration is valid",
        without=_NO_STATE,
    ),
    _speaker(
        "pods",
        "list",
        group="",
        use="to find other speakers",
        without="a speaker announces nothing until another one has found it",
    ),
    _speaker("pods", "get", group="", use="to set owner references", without=_NO_OWNER),
    *_metrics(Program.SPEAKER),
)
"""The rights that controller and speaker always get. List only rights that they use."""

RULES_OF_FRR_K8S: Final = (
    _speaker(
        "frrconfigurations",
        "create",
        "update",
        group=FRR_K8S,
        use="to configure frr-k8s, replacing the whole spec",
        without="routes do not change",
    ),
    _cluster_rule(
        Program.SPEAKER,
        "frrnodestates",
        *_FOLLOW,
        group=FRR_K8S,
        use="to detect rejected configuration",
        without="rejected routes appear announced; `ferrolb.io/bgpServed` says that the result is "
        "unknown",
    ),
)
"""The additional rights that the speaker needs with frr-k8s."""

_KEEPS_DEAD: Final = "a dead node's Pods stay ready until Kubernetes marks them"

RULES_OF_DEAD_ENDPOINTS: Final = (
    _controller(
        "endpointslices",
        "list",
        group="discovery.k8s.io",
        use="to find a dead node's Pods, and spare the last ready ones",
        without=_KEEPS_DEAD,
    ),
    _controller("pods/status", "patch", group="", use="to mark them", without=_KEEPS_DEAD),
)
"""What the controller needs with `--drop-dead-endpoints`, in each namespace that uses it."""

_REVIEW: Final = ("authorization.k8s.io", "selfsubjectaccessreviews", "create")

_SPARE_OF_CONTROLLER: Final = frozenset(
    {
        *((_COORDINATION, "leases", verb) for verb in _ELECT),
        ("", "nodes", "watch"),
        ("", "pods", "list"),
        (METALLB, "bgppeers", "watch"),
        (METALLB, "bfdprofiles", "list"),
        (METALLB, "bfdprofiles", "watch"),
        (METALLB, "configurationstates", "list"),
        (METALLB, "configurationstates", "watch"),
        ("apiextensions.k8s.io", "customresourcedefinitions", "get"),
    }
)
"""RBAC rights that the controller, but not the speaker, can work without.

Their absence is not reported, because the roles installed by some releases lack them.
"""

_SPARE: Final = frozenset(
    {
        ("", "services/status", "patch"),
        (METALLB, "ipaddresspools/status", "patch"),
        ("", "configmaps", "list"),
        ("", "configmaps", "watch"),
        (METALLB, "addresspools", "list"),
        (METALLB, "addresspools", "watch"),
        (METALLB, "servicebgpstatuses", "list"),
        (METALLB, "servicebgpstatuses", "watch"),
        (FRR_K8S, "frrconfigurations", "list"),
        (FRR_K8S, "frrconfigurations", "watch"),
        (FRR_K8S, "frrnodestates", "list"),
        (FRR_K8S, "frrnodestates", "watch"),
        _REVIEW,
    }
)
"""RBAC rights that both programs can work without, and whose absence is not reported.

MetalLB's roles lack some of them. `_INSTEAD` has the requests that replace a forbidden `patch`.
"""

_INSTEAD: Final = {
    ("", "services/status", "update"): ("services/status", "patch"),
    ("", "services", "get"): ("services/status", "patch"),
    (METALLB, "ipaddresspools/status", "update"): ("ipaddresspools/status", "patch"),
    (METALLB, "ipaddresspools", "get"): ("ipaddresspools/status", "patch"),
}
"""Maps rights that are only needed when patching a status is forbidden to that `patch` right.

If such a fallback is denied too, users are told to grant `patch`.
"""


def is_spare(program: Program, right: Right) -> bool:
    """Return whether a right is optional for the program, so that its absence is not reported."""
    is_controller = program is Program.CONTROLLER
    if is_controller and right.resource in _ALSO_ELSEWHERE and not right.namespace:
        return True
    if is_controller and right.resource == "secrets" and right.name.startswith(LEASE_NAME):
        return True
    if right.resource == "secrets" and right.name == LAST_VALID_NAME:
        return True
    return _key(right) in _SPARE or (is_controller and _key(right) in _SPARE_OF_CONTROLLER)


def stands_for(program: Program, right: Right) -> Right:
    """Return the RBAC right that users should grant after `right` was denied.

    It is the same right, unless the request was a fallback for a forbidden status patch: then it is
    `patch`. Its namespace is empty if the program needs it cluster-wide.
    """
    resource, verb = _INSTEAD.get(_key(right), (right.resource, right.verb))
    wanted = Right(group=right.group, resource=resource, verb=verb)
    rule = _rule(program, wanted)
    is_everywhere = rule is not None and not rule.is_namespaced
    return wanted if is_everywhere else replace(wanted, namespace=right.namespace)


def effect_of(program: Program, right: Right) -> str:
    """Return the symptom that users see when a program lacks this RBAC right; "" if unknown."""
    rule = _rule(program, right)
    return "" if rule is None else rule.without


def _rule(program: Program, right: Right) -> Rule | None:
    for rule in (*RULES, *RULES_OF_FRR_K8S, *RULES_OF_DEAD_ENDPOINTS):
        is_meant = (rule.group, rule.resource) == (right.group, right.resource)
        if rule.program is program and is_meant and right.verb in rule.verbs:
            return rule
    return None


def _key(right: Right) -> tuple[str, str, str]:
    return (right.group, right.resource, right.verb)
