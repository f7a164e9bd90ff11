"""Findings about nodes that die or pause, and about `--drop-dead-endpoints`."""

from __future__ import annotations

from dataclasses import replace

from ferrolb.diagnostics.explain.catalogue.entry import Entry, Harmless, Kind, Offer, Run
from ferrolb.diagnostics.report import Severity

ENDPOINT_ON_SILENT_NODE = Entry(
    "endpointOnSilentNode",
    Severity.ERROR,
    (Kind.SERVICE,),
    (
        "a ready endpoint of {service:some} is on {silent}: new connections "
        "that are sent there fail, until Kubernetes marks the Node as not ready, about 50 s after "
        "it stopped responding"
    ),
    (
        "check the power and network of {nodes:some}",
        "to shorten such outages, use externalTrafficPolicy: Local, or --drop-dead-endpoints",
    ),
    meaning="Service proxies and ingress controllers still use the Pods of a dead or cut-off node.",
    remedy="Use the policy `Local`, or [drop dead "
    "endpoints](forwarding.md#drop-a-dead-nodes-endpoints).",
    impairs=True,
)
ALL_ON_SILENT_NODE = replace(
    ENDPOINT_ON_SILENT_NODE.variant(
        "all ready Pods of {service:some} are on {silent}, so clients get no answer",
        ENDPOINT_ON_SILENT_NODE.do[0],
        "to survive the loss of a node, run Pods on several nodes",
    ),
    is_fatal=True,
)
ENDPOINT_AVOIDED = replace(
    ENDPOINT_ON_SILENT_NODE.variant(
        "a ready endpoint of {service:some} is on {silent}: new clients are sent to the other "
        "Pods, but requests from inside the cluster may still fail",
        ENDPOINT_ON_SILENT_NODE.do[0],
        severity=Severity.OK,
    ),
    impairs=False,
)
ENDPOINT_ON_CUT_OFF_NODE = ENDPOINT_ON_SILENT_NODE.variant(
    "a ready endpoint of {service:some} is on {nodes:some}, {which} cut off: new connections that "
    "other nodes send there fail",
    "repair the network of {nodes:some}, or drain it: its Pods stay ready while it reaches the API "
    "server",
)
ALL_ON_CUT_OFF_NODE = replace(
    ENDPOINT_ON_CUT_OFF_NODE,
    text=(
        "all ready Pods of {service:some} are on {nodes:some}, {which} cut off, so clients get no "
        "answer"
    ),
    is_fatal=True,
)

NEEDLESS_FAILOVER = Entry(
    "needlessFailover",
    Severity.WARNING,
    (Kind.NODE,),
    "{node} was silent for {silent_s} s at {time}, longer than its failover time of "
    "{failover_s} s: its addresses moved needlessly, {harm}",
    (Offer(),),
    meaning=(
        "In the last hour, a node stopped responding and came back within 10 s, without a restart."
    ),
    remedy="If such pauses are normal, raise [the failover time](failover.md#when-a-node-dies).",
    always_advises=True,
)

POD_ANNOTATION_IGNORED = Entry(
    "podAnnotationIgnored",
    Severity.WARNING,
    (Kind.NODE,),
    "{why}",
    ("correct or remove it in the Pod template of the speakers",),
    meaning="An annotation of a speaker's Pod is invalid, unknown, or overridden by a flag.",
    remedy="Correct or remove [the annotation](openshift.md#settings).",
)

MAY_NOT_MARK_PODS = Entry(
    "mayNotMarkPods",
    Severity.WARNING,
    (Kind.SERVICE,),
    (
        "dead endpoints of {service:some} would not be dropped: the controller does not have a "
        "RoleBinding in the namespace {namespace}"
    ),
    (Run(Harmless("the Service asks for it")),),
    meaning=(
        "A Service asks for `--drop-dead-endpoints`, but the controller has no permissions in the "
        "Service's namespace."
    ),
    remedy="[Grant the permissions](forwarding.md#drop-a-dead-nodes-endpoints) in that namespace.",
    always_advises=True,
)

DROPPING_IS_OFF = Entry(
    "droppingIsOff",
    Severity.WARNING,
    (Kind.SERVICE,),
    "the label ferrolb.io/drop-dead-endpoints of {service:some} has no effect: {why}",
    ("set --drop-dead-endpoints on controllers and speakers, and the label to true",),
    meaning=(
        "A Service has the label `ferrolb.io/drop-dead-endpoints`, but the label has no effect."
    ),
    remedy=(
        "[Turn the feature on](forwarding.md#drop-a-dead-nodes-endpoints) for the controller and "
        "the speakers."
    ),
)

SINGLE_CONTROLLER = Entry(
    "singleController",
    Severity.WARNING,
    (Kind.SERVICE,),
    "dead endpoints would not be dropped if {host} dies: no other node has a controller",
    ("run two controllers on different nodes",),
    meaning=(
        "`--drop-dead-endpoints` needs a controller that keeps running when a node dies, but only "
        "one node has a controller."
    ),
    remedy="Run [two controllers](production.md#several-controllers).",
)

SINGLE_CONTROLLER_OF_OPERATOR = SINGLE_CONTROLLER.variant(
    SINGLE_CONTROLLER.text,
    (
        "the operator runs only one controller: use controllerNodeSelector in the MetalLB object "
        "to keep it on a node without Pods of {service:some}"
    ),
)

NODE_NOT_WATCHED = Entry(
    "nodeNotWatched",
    Severity.WARNING,
    (Kind.SERVICE,),
    "dead endpoints on {hosts:some} would not be dropped: no speaker runs there",
    (
        (
            "run a speaker on each node with Pods of {service:some}. To limit which nodes "
            "announce, use nodeSelectors"
        ),
    ),
    meaning="`--drop-dead-endpoints` covers only nodes with a speaker.",
    remedy="Run speakers on the other nodes too, or move the Pods.",
)

POD_STAYS_MARKED = Entry(
    "podStaysMarked",
    Severity.WARNING,
    (Kind.SERVICE,),
    "the Pod {pod} gets no traffic: FerroLB marked it as not ready while {host} was silent, and "
    "the kubelet has not undone that",
    (Run("this replaces the Pod"), "or restart the kubelet of {host}"),
    meaning=(
        "A node is back, but one of its Pods is still marked as not ready by "
        "`--drop-dead-endpoints`."
    ),
    remedy="Delete the Pod, or restart the node's kubelet.",
    impairs=True,
)
