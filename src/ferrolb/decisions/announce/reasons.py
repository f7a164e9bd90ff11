"""Why a node does not announce: what the election finds, and how users are told.

The election finds a `NodeRule`, a `Impairment` or a `WithholdReason`. Each belongs to one entry of
`REASONS`, which the decision log, the history, `plan`, `migrate check` and the web page read.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, IntEnum, StrEnum, auto
from typing import Final

from ferrolb.model import EXCLUDE_LABEL


class NodeRule(StrEnum):
    """Why a node is excluded from the election. If several apply, the first here is reported."""

    NOT_SELECTED = "notSelected"
    """No advertisement of the Service lists the node."""
    EXCLUDED_BY_LABEL = "excludedByLabel"
    """The node has the label `node.kubernetes.io/exclude-from-external-load-balancers`."""
    NETWORK_UNAVAILABLE = "networkUnavailable"
    """Its condition `NetworkUnavailable` is `True`."""
    NOT_A_MEMBER = "notAMember"
    """No speaker of that name is in the gossip."""
    NO_ENDPOINT = "noEndpoint"
    """The Service has no usable endpoint, or none on the node if its traffic policy is Local."""
    OUTSIDE_SUBNET = "outsideSubnet"
    """The node is outside the address's subnet, while another candidate is inside.

    This applies only if the node's L2Advertisements are annotated with the value `in-subnet`.
    """
    OTHER_NODES_ADDRESS = "otherNodesAddress"
    """The address is the InternalIP of another Node."""


class Impairment(IntEnum):
    """Why the election prefers other nodes to this one; a greater value ranks it lower."""

    NONE = 0
    RECOVERING = auto()
    """The node has lost the address by the forwarding check, and has not passed it for long."""
    CORDONED = auto()
    """The node is cordoned, and the move is harmless, or speakers have the flag for that."""
    MAINTENANCE = auto()
    PLUGIN_RESTARTING = auto()
    """The node's network plugin restarts. It does not count for what the node announces already."""
    STARTING = auto()
    """The node's speaker still waits for the Node, service proxy or Pod network to be ready."""
    NOT_SERVING = auto()
    """The forwarding check has found that the node does not serve the address."""
    NO_INTERFACE = auto()
    """The node can use none of the L2Advertisements' `interfaces`, or the interface that served the
    address has failed."""
    NOT_READY = auto()
    """The Node is not Ready. Ignored if gossip is enabled, which shows better if a node is up."""


class WithholdReason(StrEnum):
    """Why this node does not announce a Service; the words are MetalLB's."""

    SERVICE_DELETED = "serviceDeleted"
    NOT_LOAD_BALANCER = "notLoadBalancer"
    CLASS_NOT_HANDLED = "classNotHandled"
    """FerroLB only: the Service has another loadBalancerClass. MetalLB would still announce it."""
    NO_IP_ALLOCATED = "noIPAllocated"
    INVALID_IP = "invalidIP"
    IP_NOT_ALLOWED = "ipNotAllowed"
    INTERNAL_ERROR = "internalError"
    """Never reported by FerroLB; MetalLB reports it if a pool vanishes during a decision."""
    LOAD_BALANCER_IP_CHANGED = "loadBalancerIPChanged"
    """The Service's addresses have changed: the old ones are withdrawn, then the new announced."""
    NOT_OWNER = "notOwner"
    SHARED_IP_WITH_SERVICE_SELECTOR = "sharedIPWithServiceSelector"
    NO_MATCHING_ADVERTISEMENT = "noMatchingAdvertisement"
    CONFLICTING_ADVERTISEMENTS = "conflictingAdvertisements"
    """Two BGPAdvertisements give one route different local preferences."""
    NODE_NETWORK_UNAVAILABLE = "nodeNetworkUnavailable"
    NODE_LABELED_EXCLUDE_BALANCERS = "nodeLabeledExcludeBalancers"
    NODE_IN_MAINTENANCE = "nodeInMaintenance"
    """FerroLB only: this node is in maintenance, and other nodes announce to its routers."""
    NODE_STARTING = "nodeStarting"
    """FerroLB only: this node is starting, and might not be able to forward traffic yet.

    It applies only if another node announces the Service to one of this node's BGP routers.
    """
    NODE_PLUGIN_RESTARTING = "networkPluginRestarting"
    """FerroLB only: the route is new, this node's network plugin restarts, and others have it."""
    NODE_NOT_SERVING = "nodeNotServing"
    """FerroLB only: this node fails the forwarding check, or did lately, and others have routes."""
    LOCAL_ENDPOINTS_ARRIVING = "localEndpointsArriving"
    """FerroLB only: the service proxy has no rule for this node's new endpoint yet."""
    NO_LOCAL_ENDPOINTS = "noLocalEndpoints"
    LOCAL_ENDPOINTS_TERMINATING = "localEndpointsTerminating"
    """FerroLB only: the Service's endpoints on this node are terminating.

    It applies only if nodes with a ready endpoint announce the Service to the same BGP routers.
    """
    NO_ENDPOINTS = "noEndpoints"
    ADDRESS_CLAIMED = "addressClaimed"
    """FerroLB only, on layer 2: a host had the address before any node announced it."""
    NO_PEER = "noPeer"
    """FerroLB only: no BGPPeer of this node can take the route. MetalLB reports it as announced."""


class IsFault(Enum):
    """When it is a fault that a node has stopped announcing for some reason."""

    ALWAYS = "yes"
    UNLESS_MOVED = "unless it moved"
    """Not if another node has taken the address over on layer 2."""
    NEVER = "no"


@dataclass(frozen=True, slots=True, kw_only=True)
class Reason:
    """A reason why a node does not announce. In its phrases, `{}` stands for the node."""

    code: str
    """The stable identifier in the history."""
    word: str = ""
    """What the decision log notes about a node; "" if the reason is the Service's."""
    found_as: tuple[NodeRule | Impairment | WithholdReason, ...] = ()
    phrase: str
    """Follows "because" in the history."""
    recovery: str = ""
    """Follows "because" when an address returns to the node."""
    forecast: str
    """Explains a change that is only planned."""
    is_fault: IsFault = IsFault.UNLESS_MOVED


REASONS: Final = (
    Reason(
        code="nodeNotServing",
        word="deserted",
        phrase="{} had no speaker, and had failed the forwarding check",
        recovery="{} served again",
        forecast="{} does not serve it",
        is_fault=IsFault.ALWAYS,
    ),
    Reason(
        code="speakerCrashed",
        word="crashed",
        phrase="the speaker on {} had crashed",
        recovery="the speaker on {} was back",
        forecast="{} would be out of service",
        is_fault=IsFault.ALWAYS,
    ),
    Reason(
        code="speakerSilent",
        word="silent",
        phrase="the speaker on {} was silent",
        recovery="{} answered again",
        forecast="{} would be out of service",
        is_fault=IsFault.ALWAYS,
    ),
    Reason(
        code="speakerStopped",
        word="stopped",
        found_as=(NodeRule.NOT_A_MEMBER,),
        phrase="the speaker on {} was stopped",
        recovery="the speaker on {} was back",
        forecast="{} would be out of service",
    ),
    Reason(
        code="nodeDeleted",
        word="deleted",
        phrase="the Node {} was deleted",
        recovery="the Node {} was created",
        forecast="{} would be out of service",
    ),
    Reason(
        code="notSelected",
        word="notSelected",
        found_as=(NodeRule.NOT_SELECTED,),
        phrase="no L2Advertisement selected {}",
        recovery="an L2Advertisement selected {}",
        forecast="no advertisement would cover it on {}",
    ),
    Reason(
        code="excludedByLabel",
        word="excludedByLabel",
        found_as=(NodeRule.EXCLUDED_BY_LABEL, WithholdReason.NODE_LABELED_EXCLUDE_BALANCERS),
        phrase=f"{{}} had the label {EXCLUDE_LABEL}",
        recovery="{} was no longer excluded by a label",
        forecast="{} would be excluded by its label",
    ),
    Reason(
        code="networkUnavailable",
        word="networkUnavailable",
        found_as=(NodeRule.NETWORK_UNAVAILABLE, WithholdReason.NODE_NETWORK_UNAVAILABLE),
        phrase="{} had the condition NetworkUnavailable",
        recovery="the network of {} was available again",
        forecast="{} has the condition NetworkUnavailable",
        is_fault=IsFault.ALWAYS,
    ),
    Reason(
        code="noLocalEndpoints",
        word="noEndpoint",
        found_as=(
            NodeRule.NO_ENDPOINT,
            WithholdReason.NO_LOCAL_ENDPOINTS,
            WithholdReason.LOCAL_ENDPOINTS_ARRIVING,
        ),
        phrase="{} had no ready endpoint (policy Local)",
        recovery="{} had a ready endpoint",
        forecast="{} would have no endpoint for it",
    ),
    Reason(
        code="outsideSubnet",
        word="outsideSubnet",
        found_as=(NodeRule.OUTSIDE_SUBNET,),
        phrase="{} was not in the subnet of the address",
        recovery="{} was no longer excluded by its subnets",
        forecast="{} is not in the subnet of its address",
    ),
    Reason(
        code="otherNodesAddress",
        word="otherNodesAddress",
        found_as=(NodeRule.OTHER_NODES_ADDRESS,),
        phrase="the address was the InternalIP of another Node than {}",
        recovery="the address was no longer the InternalIP of another Node than {}",
        forecast="{} is not the Node that has its address",
    ),
    Reason(
        code="nodeNotReady",
        word="notReady",
        found_as=(Impairment.NOT_READY,),
        phrase="{} was not ready",
        recovery="{} was ready again",
        forecast="{} is not ready",
        is_fault=IsFault.ALWAYS,
    ),
    Reason(
        code="noInterface",
        word="noInterface",
        found_as=(Impairment.NO_INTERFACE,),
        phrase="{} could use none of the advertised interfaces",
        recovery="the interface of {} was usable again",
        forecast="{} has none of the named interfaces",
        is_fault=IsFault.ALWAYS,
    ),
    Reason(
        code="noInterface",
        word="interfaceFailed",
        phrase="the interface of {} that served the address had failed",
        recovery="the interface of {} was usable again",
        forecast="the interface of {} has failed",
        is_fault=IsFault.ALWAYS,
    ),
    Reason(
        code="nodeNotServing",
        word="notServing",
        found_as=(Impairment.NOT_SERVING, Impairment.RECOVERING, WithholdReason.NODE_NOT_SERVING),
        phrase="{} had failed the forwarding check",
        recovery="{} served again",
        forecast="{} does not serve it",
        is_fault=IsFault.ALWAYS,
    ),
    Reason(
        code="nodeStarting",
        word="starting",
        found_as=(Impairment.STARTING, WithholdReason.NODE_STARTING),
        phrase="the speaker on {} waited for its Node or its service proxy",
        recovery="{} and its service proxy were ready",
        forecast="{} is still starting",
    ),
    Reason(
        code="maintenance",
        word="maintenance",
        found_as=(Impairment.MAINTENANCE, WithholdReason.NODE_IN_MAINTENANCE),
        phrase="{} was in maintenance",
        recovery="the maintenance of {} had ended",
        forecast="{} would be in maintenance",
        is_fault=IsFault.NEVER,
    ),
    Reason(
        code="maintenance",
        word="cordoned",
        found_as=(Impairment.CORDONED,),
        phrase="{} was cordoned",
        recovery="{} was uncordoned",
        forecast="{} would be cordoned",
        is_fault=IsFault.NEVER,
    ),
    Reason(
        code="localEndpointsTerminating",
        word="terminating",
        found_as=(WithholdReason.LOCAL_ENDPOINTS_TERMINATING,),
        phrase="the endpoints on {} were terminating",
        recovery="{} had a ready endpoint",
        forecast="its endpoints on {} are terminating",
        is_fault=IsFault.NEVER,
    ),
    Reason(
        code="networkPluginRestarting",
        word="pluginRestarting",
        found_as=(Impairment.PLUGIN_RESTARTING, WithholdReason.NODE_PLUGIN_RESTARTING),
        phrase="the network plugin of {} was restarting",
        recovery="the network plugin of {} had restarted",
        forecast="the network plugin of {} is restarting",
    ),
    Reason(
        code="cutOff",
        phrase="{} was cut off from the other speakers",
        forecast="{} would be out of service",
        is_fault=IsFault.ALWAYS,
    ),
    Reason(
        code="serviceDeleted",
        found_as=(WithholdReason.SERVICE_DELETED,),
        phrase="the Service was deleted",
        forecast="it would be deleted",
        is_fault=IsFault.NEVER,
    ),
    Reason(
        code="notLoadBalancer",
        found_as=(WithholdReason.NOT_LOAD_BALANCER,),
        phrase="the type was no longer LoadBalancer",
        forecast="its type would no longer be LoadBalancer",
        is_fault=IsFault.NEVER,
    ),
    Reason(
        code="classNotHandled",
        found_as=(WithholdReason.CLASS_NOT_HANDLED,),
        phrase="the loadBalancerClass had changed",
        forecast="no pool would announce it for its class",
        is_fault=IsFault.NEVER,
    ),
    Reason(
        code="noIPAllocated",
        found_as=(WithholdReason.NO_IP_ALLOCATED,),
        phrase="the status had no address",
        forecast="it would have no address",
    ),
    Reason(
        code="invalidIP",
        found_as=(WithholdReason.INVALID_IP,),
        phrase="the address in the status was invalid",
        forecast="the address in its status is invalid",
    ),
    Reason(
        code="ipNotAllowed",
        found_as=(WithholdReason.IP_NOT_ALLOWED, WithholdReason.INTERNAL_ERROR),
        phrase="no pool contained the address",
        forecast="no pool would have its address",
    ),
    Reason(
        code="loadBalancerIPChanged",
        found_as=(WithholdReason.LOAD_BALANCER_IP_CHANGED,),
        phrase="the address had changed",
        forecast="its address would change",
    ),
    Reason(
        code="addressClaimed",
        found_as=(WithholdReason.ADDRESS_CLAIMED,),
        phrase="another host already used the address",
        forecast="another host uses its address",
    ),
    Reason(
        code="noAdvertisement",
        found_as=(WithholdReason.NOT_OWNER, WithholdReason.NO_MATCHING_ADVERTISEMENT),
        phrase="no advertisement applied",
        forecast="no advertisement would cover it on {}",
    ),
    Reason(
        code="sharedIPWithServiceSelector",
        found_as=(WithholdReason.SHARED_IP_WITH_SERVICE_SELECTOR,),
        phrase="an advertisement with serviceSelectors met a shared address",
        forecast="serviceSelectors cannot be used with a shared address",
    ),
    Reason(
        code="conflictingAdvertisements",
        found_as=(WithholdReason.CONFLICTING_ADVERTISEMENTS,),
        phrase="BGPAdvertisements had different localPref or asPathPrepend values",
        forecast="its BGPAdvertisements would contradict each other",
    ),
    Reason(
        code="noEndpoints",
        found_as=(WithholdReason.NO_ENDPOINTS,),
        phrase="no endpoint was ready",
        forecast="{} would have no endpoint for it",
    ),
    Reason(
        code="noPeer",
        found_as=(WithholdReason.NO_PEER,),
        phrase="no BGPPeer could take the route",
        forecast="{} would no longer send it to a BGPPeer",
    ),
)
"""All reasons, by rank: if several apply to a node, the first is reported."""

_BY_NAME: Final[dict[str | Impairment, Reason]] = {
    name: reason for reason in REASONS for name in (reason.word or reason.code, *reason.found_as)
}


def reason_for(found: NodeRule | Impairment | WithholdReason) -> Reason:
    """Return the entry for what the election has found."""
    return _BY_NAME[found]


def find_reason(name: str) -> Reason | None:
    """Return the entry for a logged word or reason; None if only another release knows it."""
    return _BY_NAME.get(name)


def unlisted_reasons() -> list[str]:
    """Return what the election can find although `REASONS` lacks it; `make check` wants none."""
    listed = {repr(found) for reason in REASONS for found in reason.found_as}
    possible = {repr(found) for found in (*NodeRule, *Impairment, *WithholdReason) if found}
    return sorted(possible - listed)
