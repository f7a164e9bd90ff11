"""Builds the condition that says whether a node serves BGP as configured."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.frr_neighbors import frr_endpoints
from ferrolb.decisions.config.path_annotations import MED, PREPEND
from ferrolb.decisions.config.reading import object_name
from ferrolb.decisions.config.state import Condition, ConditionReason, listing_condition
from ferrolb.model import join_some, object_at

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from ferrolb.model import BgpAdvertisement, BgpPeer, Json, PeerFault

BGP_CONDITION: Final = "ferrolb.io/bgpServed"
"""The type of the ConfigurationState condition that says whether a node serves BGP as configured.

It is absent if the node has no BGPPeer and no BGP fault to report.
"""

EXTRAS_NAME: Final = "bgpextras"
"""The ConfigMap that MetalLB hands to FRR as it is."""

WITHOUT_RESTART: Final = (
    "the router does not offer graceful restart, so it drops the routes when a speaker restarts"
)

_EXTRAS_KEY: Final = "extras"

_NAMES_SHOWN: Final = 5
"""Most objects of one kind that a message names; there may be hundreds."""


def without_bfd(fault: str) -> str:
    """Return the message that BGP continues without BFD, giving `fault` as the reason."""
    return f"BGP continues without BFD, because {fault}"


def native_condition(
    peers: Sequence[BgpPeer],
    *,
    left: Sequence[Json],
    extras: Sequence[Json] = (),
    advertisements: Sequence[BgpAdvertisement] = (),
    bfd_faults: Mapping[str, str] | None = None,
    without_restart: Collection[str] = (),
) -> Condition | None:
    """Return the `bgpServed` condition for the built-in BGP engine; None if BGP is unused.

    Args:
        peers: the BGPPeers that apply to this node.
        left: FRRConfigurations for this node that an earlier speaker made and frr-k8s still obeys.
        extras: MetalLB's ConfigMaps with raw FRR configuration, which FerroLB ignores.
        advertisements: the BGPAdvertisements that apply to this node.
        bfd_faults: why BFD cannot run or stays down, by name of the BGPPeer.
        without_restart: BGPPeers that ask for a graceful restart that their router does not offer.
    """
    lines = []
    faults = bfd_faults or {}
    for fault in sorted({faults[peer.name] for peer in peers if peer.name in faults}):
        found = [peer for peer in peers if faults.get(peer.name) == fault]
        lines.append(f"{without_bfd(fault)}: BGPPeer {_names(found)}")
    if refused := [peer for peer in peers if peer.name in without_restart]:
        lines.append(f"{WITHOUT_RESTART}: BGPPeer {_names(refused)}")
    prepending = {
        PREPEND: [each for each in advertisements if each.prepend],
        "asPathPrepend": [each for each in advertisements if each.as_path_prepend],
    }
    external = [peer for peer in peers if not peer.is_internal]
    for setting, users in prepending.items():
        if useless := _only_internal(users, peers, external):
            lines.append(_without_effect(setting, useless, instead=f"localPref or {MED}"))
    lines += [_describe_leftover(configuration, peers) for configuration in left]
    lines += _raw_frr_warnings(extras)
    if not (lines or peers):
        return None
    return _condition(lines, ConditionReason.NATIVE_BGP, "the speaker on the node speaks BGP")


def frr_k8s_condition(
    peers: Sequence[BgpPeer],
    *,
    is_installed: bool,
    extras: Sequence[Json] = (),
    faults: Sequence[str] = (),
    knows_state: bool = True,
    advertisements: Sequence[BgpAdvertisement] = (),
) -> Condition | None:
    """Return the `bgpServed` condition for frr-k8s; None if BGP is unused.

    Args:
        peers: the BGPPeers that apply to this node.
        is_installed: whether the FRRConfiguration resource exists and may be read.
        extras: MetalLB's ConfigMaps with raw FRR configuration, which FerroLB ignores.
        faults: one line for each setting that frr-k8s has refused, and each error that it reports.
        knows_state: whether FRRNodeStates, in which frr-k8s reports errors, can be read.
        advertisements: the BGPAdvertisements that apply to this node.
    """
    if not (peers or faults):
        return None
    lines = [*faults, *_raw_frr_warnings(extras)]
    prepending = [each for each in advertisements if each.as_path_prepend]
    external = [peer for peer in peers if peer.is_external_in_frr_k8s]
    if useless := _only_internal(prepending, peers, external):
        lines.append(_without_effect("asPathPrepend", useless, instead="localPref"))
    if annotated := [
        advertisement
        for advertisement in advertisements
        if advertisement.med or advertisement.prepend
    ]:
        lines.append(
            f"{MED} and {PREPEND} have no effect with frr-k8s, routes are sent without them: "
            f"BGPAdvertisement {_names(annotated)}"
        )
    if not is_installed:
        lines.append(
            "METALLB_BGP_TYPE=frr-k8s, but there is no resource frrconfigurations."
            "frrk8s.metallb.io, or it may not be read: install frr-k8s, or look at the roles"
        )
    message = "frr-k8s speaks BGP; the node's FRRConfiguration lists what it announces"
    if not knows_state:
        message += "; whether it could is not known: there is no FRRNodeState that may be read"
    return _condition(lines, ConditionReason.FRR_K8S, message)


def with_peer_faults(
    condition: Condition | None, node: str, faults: Sequence[PeerFault]
) -> Condition | None:
    """Return the `bgpServed` condition with a line for each value that the node does not find."""
    if not faults:
        return condition
    lines = [
        f"BGPPeer {fault.peer.name}: node {node} {fault.text}, so it "
        + (f"keeps {fault.kept_values}" if fault.kept else "has no session")
        + f"; {fault.fix}"
        for fault in faults
    ]
    if condition is None or condition.is_true:
        return listing_condition(BGP_CONDITION, ConditionReason.NODE_VALUE_MISSING, lines)
    return listing_condition(BGP_CONDITION, condition.reason, [condition.message, *lines])


def _only_internal(
    advertisements: Sequence[BgpAdvertisement],
    peers: Sequence[BgpPeer],
    external: Sequence[BgpPeer],
) -> list[BgpAdvertisement]:
    """Return the BGPAdvertisements that apply to some of the peers, but to no external one."""
    return [
        advertisement
        for advertisement in advertisements
        if any(advertisement.allows(peer.name) for peer in peers)
        and not any(advertisement.allows(peer.name) for peer in external)
    ]


def _without_effect(setting: str, users: Sequence[BgpAdvertisement], *, instead: str) -> str:
    return f"{setting} has no effect within one AS, use {instead}: BGPAdvertisement {_names(users)}"


def _condition(faults: Sequence[str], reason: ConditionReason, message: str) -> Condition:
    """Return the BGP condition: false with a line per fault, or else true with `message`."""
    return Condition(
        type=BGP_CONDITION,
        is_true=not faults,
        reason=ConditionReason.BGP_NOT_SERVED if faults else reason,
        message="\n".join(faults) or message,
    )


def _raw_frr_warnings(extras: Sequence[Json]) -> list[str]:
    """Return a warning for each ConfigMap with raw FRR configuration, which FerroLB ignores."""
    found = []
    for raw in extras:
        data = object_at(raw).get("data")
        if isinstance(data, dict) and data.get(_EXTRAS_KEY):
            namespace, name = object_name(raw)
            found.append(
                f"ConfigMap {namespace}/{name} has no effect: only FRR can read it; with frr-k8s, "
                "write an FRRConfiguration with `raw`"
            )
    return found


def _describe_leftover(configuration: Json, peers: Sequence[BgpPeer]) -> str:
    """Describe the effect of a leftover FRRConfiguration, and the command that deletes it."""
    namespace, name = object_name(configuration)
    served = frr_endpoints([configuration])
    held = [peer for peer in peers if peer.endpoint in served]
    effect = (
        f"frr-k8s talks to these routers for this node, so the speaker does not: BGPPeer "
        f"{_names(held)}; to have it do so"
        if held
        else "frr-k8s goes on announcing the routes in it; once they are not needed"
    )
    return (
        f"FRRConfiguration {namespace}/{name} is left from METALLB_BGP_TYPE=frr-k8s, and {effect}: "
        f"kubectl delete frrconfigurations.frrk8s.metallb.io -n {namespace} {name}"
    )


def _names(found: Sequence[BgpPeer | BgpAdvertisement]) -> str:
    return join_some(sorted(resource.name for resource in found), _NAMES_SHOWN, by=" ")
