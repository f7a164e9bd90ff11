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


def _everywhere(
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


_WAITS: Final = "the program waits, is not ready, and changes nothing"
_NO_STATE: Final = "no ConfigurationState, or an outdated one; the rest goes on"
_NO_BGP_STATUS: Final = "ServiceBGPStatus objects are missing or wrong; addresses are announced"
_NO_METRICS: Final = "metrics on port 9120 are refused with 503"
_NO_OWNER: Final = "what the program writes has no owner, and stays when its Pod goes"
_NO_WEBHOOKS: Final = (
    "where MetalLB's webhooks are installed, pools and advertisements cannot be made or changed"
)


def _metrics(program: Program) -> tuple[Rule, Rule]:
    return (
        _everywhere(
            program,
            "tokenreviews",
            "create",
            group="authentication.k8s.io",
            use="to authenticate a metrics scraper",
            without=_NO_METRICS,
        ),
        _everywhere(
            program,
            "subjectaccessreviews",
            "create",
            group="authorization.k8s.io",
            use="to check whether it may read metrics",
            without=_NO_METRICS,
        ),
    )


RULES: Final = (
    _everywhere(
        Program.CONTROLLER,
        "services",
        *_FOLLOW,
        use="which Services want an address, and which hold one",
        without=_WAITS,
    ),
    _everywhere(
        Program.CONTROLLER,
        "services/status",
        "patch",
        use="to write the address, and the annotation that names its pool",
        without="no Service gets an address, none is taken back",
    ),
    _everywhere(
        Program.CONTROLLER,
        "namespaces",
        *_FOLLOW,
        use="labels, for pools that select namespaces",
        without=_WAITS,
    ),
    _everywhere(
        Program.CONTROLLER,
        "nodes",
        *_FOLLOW,
        use="to assign their own addresses last, and to warn about unannounced addresses",
        without="their addresses are assigned like any other, and `notAnnounced` is not written "
        "(without `watch`: both a minute late)",
    ),
    _everywhere(
        Program.CONTROLLER,
        "events",
        "create",
        "patch",
        use="to inform the Service's user; patch counts repeats",
        without="users get no events (without `patch`: repeats are not counted)",
    ),
    _controller(
        "leases",
        *_ELECT,
        group=_COORDINATION,
        use="to elect the controller that assigns addresses",
        without="a single controller works; a second one assigns nothing while the first runs",
    ),
    _controller("ipaddresspools", *_FOLLOW, use="the pools", without=_WAITS),
    _controller(
        "ipaddresspools/status",
        "patch",
        use="the counters of each pool",
        without="the counters in the pools' status are not up to date; the rest goes on",
    ),
    _controller(
        "addresspools",
        *_FOLLOW,
        use="pools in their form before IPAddressPool",
        without="such pools are ignored without a warning, as MetalLB's roles lack it",
    ),
    _controller("communities", *_FOLLOW, use="names that pools may use", without=_WAITS),
    _controller(
        "l2advertisements",
        *_FOLLOW,
        use="to warn about addresses that no node announces",
        without="the event `notAnnounced` is not written",
    ),
    _controller(
        "bgpadvertisements",
        *_FOLLOW,
        use="to warn about addresses that no node announces",
        without="the event `notAnnounced` is not written",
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
        use="to keep its own ConfigurationState; patch hands it to a new Pod",
        without=_NO_STATE,
    ),
    _controller(
        "configurationstates",
        *_FOLLOW,
        use="its own, and the speakers' reports of addresses that other hosts use",
        without="such addresses are not replaced",
    ),
    Rule(
        program=Program.CONTROLLER,
        group="apiextensions.k8s.io",
        resource="customresourcedefinitions",
        names=("ipaddresspools.metallb.io",),
        verbs=("get",),
        is_namespaced=False,
        use="to see whether the pools were deleted with their definition",
        without="a controller that starts between its return and theirs removes all addresses",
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
        use="the key that the speakers' gossip is encrypted with, and the last valid configuration",
        without="the secret is not created, the controller not ready; addresses are assigned",
    ),
    Rule(
        program=Program.CONTROLLER,
        resource="secrets",
        names=("memberlist",),
        verbs=("get",),
        use="to see whether that key is there",
        without="the secret is not created, the controller not ready; addresses are assigned",
    ),
    Rule(
        program=Program.CONTROLLER,
        group="apps",
        resource="deployments",
        names=("controller",),
        verbs=("get",),
        use="to make the Deployment that secret's owner",
        without="the secret is not created, the controller not ready; addresses are assigned",
    ),
    Rule(
        program=Program.CONTROLLER,
        resource="configmaps",
        verbs=_FOLLOW,
        use="to report that MetalLB's configuration before 0.13 is not read, whatever its name",
        without="it is not reported",
    ),
    _controller("pods", "get", group="", use="to make its own Pod the owner", without=_NO_OWNER),
    _controller(
        "pods",
        "list",
        group="",
        use="to warn when no speaker is left to announce anything",
        without="the event `notAnnounced` is not written where all speakers are gone",
    ),
    *_metrics(Program.CONTROLLER),
    *(
        _everywhere(
            Program.CONTROLLER,
            resource,
            *_FOLLOW,
            group=METALLB,
            use="to report objects in the wrong namespace",
            without="they are ignored without an event",
        )
        for resource in _ALSO_ELSEWHERE
    ),
    _controller(
        "bfdprofiles",
        *_FOLLOW,
        use="to report a BGPPeer that names a missing one",
        without="only the speakers' ConfigurationStates report it",
    ),
    _controller(
        "bgppeers",
        "list",
        use="to compare a new one with them, for its webhook",
        without="a BGPPeer is judged by itself, and a BFDProfile that one uses may be deleted",
    ),
    _controller(
        "bgppeers",
        "watch",
        use="to report invalid ones, and BGPAdvertisements without a peer",
        without="invalid ones are reported a minute late, missing ones not at all",
    ),
    Rule(
        program=Program.CONTROLLER,
        resource="secrets",
        names=("metallb-webhook-cert",),
        verbs=(*_FOLLOW, "patch"),
        use="to keep the webhooks' certificate",
        without="each start brings a new certificate",
    ),
    Rule(
        program=Program.CONTROLLER,
        resource="secrets",
        names=(LAST_VALID_NAME,),
        verbs=(*_FOLLOW, "patch"),
        use="to save the last valid version of each configuration object",
        without="an invalid object is served only until the speakers restart, which they report",
    ),
    Rule(
        program=Program.CONTROLLER,
        group="admissionregistration.k8s.io",
        resource="validatingwebhookconfigurations",
        names=("metallb-webhook-configuration",),
        verbs=(*_FOLLOW, "patch"),
        is_namespaced=False,
        use="to give the API server the certificate of MetalLB's webhooks",
        without=_NO_WEBHOOKS,
    ),
    Rule(
        program=Program.CONTROLLER,
        group="apiextensions.k8s.io",
        resource="customresourcedefinitions",
        names=("addresspools.metallb.io", "bgppeers.metallb.io"),
        verbs=(*_FOLLOW, "patch"),
        is_namespaced=False,
        use="the same for the webhook that converts versions",
        without="where MetalLB's definitions are, BGPPeers of v1beta1 cannot be read or created",
    ),
    _everywhere(
        Program.SPEAKER,
        "services",
        *_FOLLOW,
        use="which addresses there are to announce",
        without=_WAITS,
    ),
    _everywhere(
        Program.SPEAKER,
        "endpointslices",
        *_FOLLOW,
        group="discovery.k8s.io",
        use="which nodes have an endpoint that works",
        without=_WAITS,
    ),
    _everywhere(
        Program.SPEAKER,
        "nodes",
        *_FOLLOW,
        use="labels and conditions of the nodes among which one is elected",
        without=_WAITS,
    ),
    _everywhere(
        Program.SPEAKER,
        "events",
        "create",
        "patch",
        use="to report which node announces; patch counts repeats",
        without="users get no events (without `patch`: repeats are not counted)",
    ),
    _speaker("ipaddresspools", *_FOLLOW, use="the pools", without=_WAITS),
    _speaker(
        "addresspools",
        *_FOLLOW,
        use="pools in their form before IPAddressPool",
        without="such pools are ignored without a warning, as MetalLB's roles lack it",
    ),
    _speaker("communities", *_FOLLOW, use="names that pools may use", without=_WAITS),
    _speaker(
        "l2advertisements", *_FOLLOW, use="which pools are announced, and where", without=_WAITS
    ),
    *(
        _speaker(
            resource,
            *_FOLLOW,
            use="what is configured for BGP",
            without=f"with frr-k8s {_WAITS}; else routers get no routes",
        )
        for resource in ("bgppeers", "bgpadvertisements", "bfdprofiles")
    ),
    _speaker(
        "secrets",
        *_FOLLOW,
        group="",
        use="the last valid configuration; other Secrets once a BGPPeer has a `passwordSecret`",
        without="there is no session with a router that has a password",
    ),
    Rule(
        program=Program.SPEAKER,
        resource="configmaps",
        names=("bgpextras",),
        verbs=_FOLLOW,
        use="to report that raw configuration for FRR is not read",
        without="it is not reported",
    ),
    _speaker(
        "servicebgpstatuses",
        "create",
        "delete",
        *_FOLLOW,
        "patch",
        use="one object for each Service announced over BGP; patch repairs its labels",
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
        use="frr-k8s's configuration, to avoid a second session with its routers",
        without="with frr-k8s routes do not change; else both may connect to a router",
    ),
    _speaker(
        "servicel2statuses",
        "create",
        "delete",
        *_FOLLOW,
        "patch",
        use="one object for each Service that the node announces; patch repairs its labels",
        without="ServiceL2Status objects are missing or wrong; addresses are announced",
    ),
    _speaker(
        "servicel2statuses/status",
        "patch",
        use="to report which node announces, and on which interfaces",
        without="ServiceL2Status objects are missing or wrong; addresses are announced",
    ),
    _speaker(
        "configurationstates",
        "create",
        "get",
        *_FOLLOW,
        "patch",
        use="to keep the node's own ConfigurationState; patch hands it to a new Pod",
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
        use="where the other speakers are",
        without="a speaker announces nothing until another one has found it",
    ),
    _speaker("pods", "get", group="", use="to make its own Pod the owner", without=_NO_OWNER),
    *_metrics(Program.SPEAKER),
)
"""The rights that controller and speaker always get. List only rights that they use."""

RULES_OF_FRR_K8S: Final = (
    _speaker(
        "frrconfigurations",
        "create",
        "update",
        group=FRR_K8S,
        use="to give frr-k8s what the node announces; it replaces the whole spec, as MetalLB does",
        without="routes do not change",
    ),
    _everywhere(
        Program.SPEAKER,
        "frrnodestates",
        *_FOLLOW,
        group=FRR_K8S,
        use="to report what frr-k8s, or FRR, has not loaded",
        without="what they refuse after the write counts as announced; `ferrolb.io/bgpServed` "
        "says that it is not known, as MetalLB's roles lack this",
    ),
)
"""The additional rights that the speaker needs with frr-k8s."""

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

If such a fallback is denied too, users are told to grant `patch` (C-1).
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
    for rule in (*RULES, *RULES_OF_FRR_K8S):
        is_meant = (rule.group, rule.resource) == (right.group, right.resource)
        if rule.program is program and is_meant and right.verb in rule.verbs:
            return rule
    return None


def _key(right: Right) -> tuple[str, str, str]:
    return (right.group, right.resource, right.verb)
