"""Checks one BGPAdvertisement against the pools and the other advertisements."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.config.aggregation import MAX_LENGTH, aggregation_issues
from ferrolb.decisions.config.bgp_advertisements import BGP_ADVERTISEMENT_KIND
from ferrolb.decisions.config.errors import Issue
from ferrolb.decisions.config.reading import label_map

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ferrolb.decisions.config.pools import PoolDraft
    from ferrolb.model import BgpAdvertisement, Json, PoolName

type Nodes = Sequence[Mapping[str, str]]
"""The labels of each node."""


def pool_issues(
    advertisement: BgpAdvertisement,
    others: Sequence[BgpAdvertisement],
    pools: Iterable[tuple[PoolDraft, Json]],
    nodes: Nodes,
) -> list[Issue]:
    """Return an advertisement's conflicts of aggregation length, local preference and prepending.

    `pools` pairs each parsed pool with its Kubernetes object, whose labels are matched against the
    advertisements' pool selectors.
    """
    lengths = {version: advertisement.length(version) for version in MAX_LENGTH}
    competing = [
        other
        for other in others
        if other.preference != advertisement.preference
        and _share_node_and_peer(advertisement, other, nodes)
    ]
    issues: list[Issue] = []
    for pool, raw in pools:
        labels = label_map(raw)
        if not selects_pool(advertisement, pool.name, labels):
            continue
        issues += aggregation_issues(lengths, pool.entries, path="spec")
        versions = {entry.prefixes[0].version for entry in pool.entries}
        for other in competing:
            is_same_length = any(other.length(version) == lengths[version] for version in versions)
            if is_same_length and selects_pool(other, pool.name, labels):
                issues.append(preference_issue(advertisement, other, pool.name))
    return list(dict.fromkeys(issues))


def preference_issue(
    advertisement: BgpAdvertisement, other: BgpAdvertisement, pool: PoolName
) -> Issue:
    """Return the issue that `other` gives a pool's routes another local preference or AS path."""
    cause = f"{BGP_ADVERTISEMENT_KIND} {other.name} has it, for pool {pool}"
    if advertisement.local_pref == other.local_pref:
        text = (
            f"invalid as path prepend {advertisement.as_path_prepend}: the same routes already "
            f"have asPathPrepend {other.as_path_prepend}. Select other nodes, peers or pools"
        )
        return Issue("spec.asPathPrepend", text, cause=cause, conflicts_with=other.name)
    text = (
        f"invalid local preference {advertisement.local_pref}: local preferernce "
        f"{other.local_pref} was already set for the same type of BGP update. Check "
        "existing BGP advertisements with common pools and aggregation lengths"
    )
    return Issue("spec.localPref", text, cause=cause, conflicts_with=other.name)


def selects_pool(
    advertisement: BgpAdvertisement, pool: PoolName, labels: Mapping[str, str]
) -> bool:
    """Return whether the advertisement is for the pool of this name and these labels."""
    if not advertisement.pools and not advertisement.pool_selectors:
        return True
    return pool in advertisement.pools or any(
        selector.matches(labels) for selector in advertisement.pool_selectors
    )


def _share_node_and_peer(
    advertisement: BgpAdvertisement, other: BgpAdvertisement, nodes: Nodes
) -> bool:
    """Return whether two BGPAdvertisements apply to a common node and a common peer.

    Return False if either has service selectors.
    """
    if advertisement.service_selectors or other.service_selectors:
        return False
    if advertisement.peers and other.peers and not advertisement.peers & other.peers:
        return False
    return any(advertisement.is_at(labels) and other.is_at(labels) for labels in nodes)
