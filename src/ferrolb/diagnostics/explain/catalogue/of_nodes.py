"""Findings about what keeps a node from announcing, with either protocol."""

from __future__ import annotations

from typing import Final

from ferrolb.diagnostics.explain.catalogue.entry import (
    ByHand,
    Entry,
    Harmless,
    Kind,
    Look,
    Offer,
    Run,
)
from ferrolb.diagnostics.report import Severity

_IGNORE_LABEL: Final = "or start {programs} with --ignore-exclude-lb"
EXCLUDED = Entry(
    "excludedByLabel",
    Severity.ERROR,
    (Kind.NODE,),
    "the exclude label {label} is set",
    (
        Run("this lets load balancers send traffic to a node that was excluded from it"),
        _IGNORE_LABEL,
    ),
    meaning="The node has the label `node.kubernetes.io/exclude-from-external-load-balancers`.",
    remedy="Remove the label from at least two nodes, or use `--ignore-exclude-lb`.",
)
ALL_EXCLUDED = EXCLUDED.variant(
    EXCLUDED.text, Run(Harmless("no other node announces the pools of these nodes")), _IGNORE_LABEL
)

NETWORK_UNAVAILABLE = Entry(
    "networkUnavailable",
    Severity.ERROR,
    (Kind.NODE,),
    "the condition NetworkUnavailable is true",
    (Look(), "repair the CNI plugin on that node: it sets and clears the condition"),
    meaning="The node has the condition `NetworkUnavailable`.",
    remedy="Repair the CNI plugin.",
)

PLUGIN_RESTARTING = Entry(
    "networkPluginRestarting",
    Severity.WARNING,
    (Kind.NODE,),
    "the network plugin is restarting, so new routes are left to other nodes",
    meaning="[calico-node restarts](failover.md#when-calico-restarts) on the node.",
    remedy="Wait for the new calico-node Pod.",
)

_SELECTORS: Final = "the nodeSelectors of {ref.kind} {ref.name:q} do not match"

_BY_HAND: Final = ByHand("correct the nodeSelectors")
ADD_NODE: Final = Run("this adds a node that the nodeSelectors leave out", _BY_HAND)
ADD_ALL_NODES: Final = (
    Offer(_BY_HAND),
    "or add the label to the nodes that should announce, at least two",
)

NOT_SELECTED = Entry(
    "notSelected",
    Severity.ERROR,
    (Kind.NODE,),
    _SELECTORS,
    (ADD_NODE,),
    meaning="The advertisement's `nodeSelectors` leave out the node.",
    remedy="Select at least two nodes.",
)
NONE_SELECTED = NOT_SELECTED.variant(_SELECTORS, *ADD_ALL_NODES)
NO_NODE = NOT_SELECTED.variant("the cluster has no node")
NO_BGP_ADVERTISEMENT = NOT_SELECTED.variant("no BGPAdvertisement applies")

NO_LOCAL_ENDPOINT = Entry(
    "noLocalEndpoints",
    Severity.ERROR,
    (Kind.SERVICE, Kind.NODE),
    "no ready Pod of the Service runs there",
    ("run a Pod of the Service on a node that may announce",),
    meaning="With `externalTrafficPolicy: Local`, only a node with a ready Pod announces.",
    remedy="Run Pods on nodes that may announce.",
)
NO_ENDPOINT_OF_SHARER = NO_LOCAL_ENDPOINT.variant(
    "a Service that shares the address has no ready Pod there",
    "run the Pods of all Services of the address on a node that may announce",
)
POD_WITHOUT_PORT = NO_LOCAL_ENDPOINT.variant(
    "the Service's Pod there has none of its target ports, so the service proxy skips it",
    "give that Pod the port that `targetPort` names, or leave it out of the selector",
)
PODS_TERMINATING = NO_LOCAL_ENDPOINT.variant(
    "the Service's Pods there are terminating, and the route has gone to nodes with ready ones"
)
NO_LOCAL_ENDPOINTS = NO_LOCAL_ENDPOINT.variant(
    "its externalTrafficPolicy is Local, and it has no Pod on a node that may announce",
    *NO_LOCAL_ENDPOINT.do,
    Offer(),
)

IN_MAINTENANCE = Entry(
    "nodeInMaintenance",
    Severity.ERROR,
    (Kind.NODE,),
    "the node is in maintenance",
    meaning="The node is in [maintenance](failover.md), so it announces no routes.",
    remedy=(
        "Remove the node's maintenance annotation. With `--cordon-is-maintenance`, uncordon the "
        "node."
    ),
)

STARTING = Entry(
    "nodeStarting",
    Severity.WARNING,
    (Kind.NODE,),
    "the speaker on {node} has started, and its Node is not ready yet",
    ("if this lasts, check the kubelet and the service proxy of {node}",),
    meaning="The node has [just started](failover.md#when-a-node-returns), and is not ready.",
    remedy="If this lasts, check its kubelet, service proxy and CNI plugin.",
)
PROXY_STARTING = STARTING.variant(
    "the speaker on {node} has started, and its service proxy is not healthy yet", *STARTING.do
)
PODS_STARTING = STARTING.variant(
    "the speaker on {node} has started, and cannot reach the Pods of other nodes yet",
    "if this lasts, check the CNI plugin of {node}",
)
PROBES_STARTING = STARTING.variant(
    "the speaker on {node} has started, and probes through its node have not passed yet",
    *PODS_STARTING.do,
)

NOT_SERVING = Entry(
    "nodeNotServing",
    Severity.ERROR,
    (Kind.NODE,),
    "node {node} does not serve: {symptom}",
    ("on {node}, {cure}",),
    meaning="The [forwarding check](forwarding.md) has found a node that does not serve.",
    remedy="Fix the cause that the finding names.",
)
NOT_SERVING_YET = NOT_SERVING.variant(
    "node {node} has just started, and does not serve: probes fail through it, "
    "while they pass through another node",
    "wait if {node} is still booting; otherwise {cure}",
)
MOST_NOT_SERVING = NOT_SERVING.variant(
    "node {node} does not serve: {symptom}. Nothing moves, because most nodes fail: {common}",
    (
        "look for a common cause: the nodes of the Pods, a NetworkPolicy, or a setting that these "
        "nodes share"
    ),
    *NOT_SERVING.do,
)

RECOVERING = Entry(
    "nodeRecovering",
    Severity.WARNING,
    (Kind.NODE,),
    "node {node} serves again, but other nodes are preferred for a while",
    meaning="A node passes the forwarding check again, but it has recovered only recently.",
    remedy="Wait [a minute or more](forwarding.md#when-the-node-is-repaired).",
)

OTHER_NODES_ADDRESS = Entry(
    "otherNodesAddress",
    Severity.ERROR,
    (Kind.NODE,),
    "the address is the InternalIP of {home}, so no other node may answer for it",
    ("let {home} announce it, or give the Service an address that no Node has",),
    meaning="The address is a Node's InternalIP, so only that node may announce it on layer 2.",
    remedy="Let that node announce, or use another address.",
)

NOT_ANNOUNCED_YET = Entry(
    "notAnnouncedYet",
    Severity.ERROR,
    (Kind.NODE,),
    "the elected node {node} does not report that it announces it",
    (Look(), "if this lasts, read the log of the speaker on {node}"),
    meaning="The elected node has not reported that it announces the address.",
    remedy="If this lasts, read the speaker's log.",
    wants_logs=True,
)
NOT_ROUTED_YET = NOT_ANNOUNCED_YET.variant(
    "no node reports that it announces it to a router",
    "if this lasts, read the logs of the speakers",
)
ANNOUNCING_FAILS = NOT_ANNOUNCED_YET.variant(
    "{node} does not report that it announces it, and its speaker logged: {logged}",
    "read the log of the speaker on {node}",
)
SESSION_NOT_STARTED = NOT_ANNOUNCED_YET.variant(
    "the session with {router} has not been started", concerns=(Kind.NODE, Kind.PEER)
)
FIRST_ATTEMPT = NOT_ANNOUNCED_YET.variant(
    "the router {router} is not reached on port {port} yet",
    concerns=(Kind.NODE, Kind.PEER),
    wants_logs=False,
)

MOVING = Entry(
    "moving",
    Severity.OK,
    (Kind.NODE,),
    "it is just moving to {node:some}",
    meaning="The address is moving to another node, or its speaker is restarting. A move of over "
    "8 s becomes `notAnnouncedYet`.",
)
SPEAKER_JUST_ENDED = MOVING.variant("the speaker on {node} has just ended, and others take over")
SPEAKER_REPLACED = MOVING.variant(
    "the speaker on {node:some} is being replaced; with graceful restart, routers keep its routes"
)

CONNECTIONS_NOT_KEPT = Entry(
    "connectionsNotKept",
    Severity.WARNING,
    (Kind.NODE,),
    "open connections break when addresses move: {obstacle}",
    ("remove that cause, or turn off --keep-connections",),
    meaning="Some moves would break connections despite `--keep-connections`.",
    remedy="See [where it does not work](connections.md#where-it-does-not-work).",
)

SPEAKER_LACKS_API = Entry(
    "speakerLacksAPI",
    Severity.WARNING,
    (Kind.NODE,),
    "the speaker on {node:some} cannot reach the API server, so it does not see any changes",
    (
        (
            "read its log, and check its credentials and the connection from its node to the API "
            "server"
        ),
        (
            "do not restart the speaker while that connection is broken: it needs the API server "
            "to start"
        ),
    ),
    meaning=(
        "A speaker cannot reach the API server. For `status` and `preflight` this is an error."
    ),
    remedy="Check the speaker's credentials, and the node's connection to the API server.",
)
