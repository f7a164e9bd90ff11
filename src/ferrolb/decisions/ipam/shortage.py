"""Why a pool has no address for a Service: often it is not simply full."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ferrolb.decisions.ipam.foreign import UseKind
from ferrolb.model import PoolRule, Reason, quote, quote_short, quote_some

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.decisions.ipam.claim import Claim
    from ferrolb.decisions.ipam.occupancy import Occupancy
    from ferrolb.decisions.ipam.pools import PoolState
    from ferrolb.model import PoolVerdict


def with_cause(
    verdict: PoolVerdict, claim: Claim, *, state: PoolState, occupancy: Occupancy
) -> PoolVerdict:
    """Add the detailed cause, such as a port conflict, to a pool's verdict "no free address".

    Any other verdict is returned unchanged.
    """
    if verdict.reason is not Reason.NO_FREE_ADDRESS:
        return verdict
    versions = [version for version in claim.versions if version in state.spaces]
    lacking = [version for version in versions if not state.first(claim, version, at_last=True)]
    # if the Service waits for any of two families, the one that can become free explains it
    version = max(lacking or versions, key=lambda version: state.spaces[version].capacity > 0)
    space = state.spaces[version]
    if not space.capacity and space.has_exclusions and not space.has_reservations:
        excluded = [prefix for prefix in state.pool.rules.excluded if prefix.version == version]
        cause = f"{PoolRule.EXCLUDE} ({quote_some(excluded)}) covers all its IPv{version} addresses"
        return replace(verdict, reason=Reason.EXCLUDED, cause=cause)
    for ip in space.meant_for_sharing(claim.terms.sharing):
        if refused := occupancy.conflict(claim, ip):
            if refused.reason is Reason.PORT_IN_USE:
                return replace(verdict, reason=refused.reason, cause=refused.explanation)
            cause = f"{quote(ip)} cannot be shared: {refused.cause}"
            return replace(verdict, reason=Reason.SHARING_REFUSED, cause=cause)
        if why := occupancy.why_only_on_request(claim, ip):
            cause = f"{quote(ip)} is not shared: {why}"
            return replace(verdict, reason=Reason.SHARING_REFUSED, cause=cause)
    return replace(verdict, cause="; ".join(_other_causes(claim, state, version)))


def _other_causes(claim: Claim, state: PoolState, version: int) -> Iterator[str]:
    space = state.spaces[version]
    key = claim.terms.sharing
    if space.has_reservations:
        yield f"{PoolRule.RESERVE} keeps some of its addresses for particular Services"
    elif not space.capacity:
        yield "avoidBuggyIPs leaves out all its addresses"
    if any(state.position_of(ip) is not None for ip in state.namespace_holds.against(claim.key)):
        yield "for a few seconds, a deleted Service's address stays with its namespace"
    if space.has_exclusions:
        yield f"{PoolRule.EXCLUDE} leaves out some of its addresses"
    if uses := [use for use in state.used_elsewhere.values() if use.ip.version == version]:
        use = min(uses, key=lambda use: (use.owner != claim.key, int(use.ip)))
        yield f"{quote(use.ip)} is {use.describe()}"
        if use.owner == claim.key and use.kind is UseKind.EXTERNAL_IP:
            yield f"{PoolRule.EXTERNAL_IPS}=request on the pool makes that a request"
    if key and not any(space.meant_for_sharing(key)):
        yield f"none of its addresses is shared under the key {quote_short(key)}"
