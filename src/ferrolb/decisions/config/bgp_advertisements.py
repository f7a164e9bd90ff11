"""Parses BGPAdvertisements, and checks them against the pools and each other."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, TypeAlias

from ferrolb.decisions.config.aggregation import LENGTH_KEYS, MAX_LENGTH, aggregation_issues
from ferrolb.decisions.config.communities import BadCommunity, explain_community, resolve_community
from ferrolb.decisions.config.errors import Issue
from ferrolb.decisions.config.path_annotations import read_path_annotations
from ferrolb.decisions.config.reading import Reader, label_map, object_name
from ferrolb.decisions.config.reply_annotations import read_answer_ping
from ferrolb.decisions.config.selectors import parse_selectors
from ferrolb.model import (
    BgpAdvertisement,
    Community,
    Json,
    JsonObject,
    PoolName,
    array_at,
    quote,
    text_at,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ferrolb.decisions.config.pools import PoolDraft
    from ferrolb.model import LabelSelector

BGP_ADVERTISEMENT_KIND: Final = "BGPAdvertisement"

Nodes: TypeAlias = "Sequence[Mapping[str, str]]"
"""The labels of each node."""

_MAX_LOCAL_PREF: Final = 2**32 - 1


def read_bgp_advertisement(
    raw: Json, communities: Mapping[str, Community]
) -> tuple[BgpAdvertisement, list[Issue]]:
    """Parse one BGPAdvertisement, resolving aliases; return its valid parts and the issues."""
    reader = Reader()
    spec = reader.mapping(reader.mapping(raw, "").get("spec"), "spec")
    name = object_name(raw)[1]
    pools, references, peers = (
        _unique(spec, key, words, reader)
        for key, words in (
            ("ipAddressPools", "ipAddressPools"),
            ("communities", "community"),
            ("peers", "peers"),
        )
    )
    pool_selectors = _selectors(spec, "ipAddressPoolSelectors", "", reader)
    lengths = _lengths(spec, name, reader)
    values = _communities(references, communities, reader)
    annotated = read_path_annotations(raw)
    advertisement = BgpAdvertisement(
        name=name,
        aggregation_length=lengths[4],
        aggregation_length_v6=lengths[6],
        local_pref=reader.number(spec, "localPref", (0, _MAX_LOCAL_PREF)) or 0,
        communities=frozenset(values.values()),
        community_names=tuple(sorted(values.items())),
        peers=frozenset(peers),
        pools=frozenset(PoolName(pool) for pool in pools),
        pool_selectors=pool_selectors,
        node_selectors=_selectors(spec, "nodeSelectors", _failed("node", name), reader),
        service_selectors=_selectors(spec, "serviceSelectors", _failed("service", name), reader),
        med=annotated.med,
        prepend=annotated.prepend,
        answers_ping=bool(read_answer_ping(raw)[0]),
    )
    return advertisement, reader.issues


def legacy_advertisements(
    pool: Json, communities: Mapping[str, Community]
) -> tuple[BgpAdvertisement, ...]:
    """Return the valid advertisements inside an AddressPool; `parse_pools` reports the others."""
    if text_at(pool, "spec", "protocol") != "bgp":
        return ()
    metadata: JsonObject = {"name": object_name(pool)[1]}
    read = (
        read_bgp_advertisement({"metadata": metadata, "spec": entry}, communities)
        for entry in array_at(pool, "spec", "bgpAdvertisements") or [{}]
    )
    return tuple(advertisement for advertisement, issues in read if not issues)


def pool_issues(
    advertisement: BgpAdvertisement,
    others: Sequence[BgpAdvertisement],
    pools: Iterable[tuple[PoolDraft, Json]],
    nodes: Nodes,
) -> list[Issue]:
    """Return an advertisement's conflicts of aggregation length and of local preference.

    `pools` pairs each parsed pool with its Kubernetes object, whose labels are matched against the
    advertisements' pool selectors.
    """
    lengths = {version: advertisement.length(version) for version in MAX_LENGTH}
    competing = [
        other
        for other in others
        if other.local_pref != advertisement.local_pref and _meet(advertisement, other, nodes)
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
    """Return the issue that `other` gives the routes of a pool another local preference."""
    text = (
        f"invalid local preference {advertisement.local_pref}: local preferernce "
        f"{other.local_pref} was already set for the same type of BGP update. Check "
        "existing BGP advertisements with common pools and aggregation lengths"
    )
    cause = f"{BGP_ADVERTISEMENT_KIND} {other.name} has it, for pool {pool}"
    return Issue("spec.localPref", text, cause=cause)


def selects_pool(
    advertisement: BgpAdvertisement, pool: PoolName, labels: Mapping[str, str]
) -> bool:
    """Return whether the advertisement is for the pool of this name and these labels."""
    if not advertisement.pools and not advertisement.pool_selectors:
        return True
    return pool in advertisement.pools or any(
        selector.matches(labels) for selector in advertisement.pool_selectors
    )


def _meet(advertisement: BgpAdvertisement, other: BgpAdvertisement, nodes: Nodes) -> bool:
    """Return whether two BGPAdvertisements apply to a common node and a common peer.

    Return False if either has service selectors.
    """
    if advertisement.service_selectors or other.service_selectors:
        return False
    if advertisement.peers and other.peers and not advertisement.peers & other.peers:
        return False
    return any(advertisement.is_at(labels) and other.is_at(labels) for labels in nodes)


def _failed(kind: str, name: str) -> str:
    return f"failed to parse {kind} selector for {name}"


def _unique(spec: JsonObject, key: str, words: str, reader: Reader) -> dict[str, str]:
    """Return each text of a list with its path; record an issue for each duplicate."""
    found: dict[str, str] = {}
    for where, text in reader.texts(spec.get(key), f"spec.{key}"):
        if text in found:
            reader.report(where, f"duplicate definition of {words} {quote(text)}")
        found.setdefault(text, where)
    return found


def _selectors(
    spec: JsonObject, key: str, context: str, reader: Reader
) -> tuple[LabelSelector, ...]:
    parsed = parse_selectors(spec.get(key), path=f"spec.{key}", field=key)
    reader.issues += parsed.duplicates
    for invalid in parsed.invalid:
        text = f"{invalid.issue.message}\ninvalid label selector {invalid.selector}"
        reader.report(invalid.issue.path, f"{text}\n{context}" if context else text)
    return parsed.selectors


def _lengths(spec: JsonObject, name: str, reader: Reader) -> dict[int, int]:
    lengths: dict[int, int] = {}
    for version, key in LENGTH_KEYS.items():
        path, longest = f"spec.{key}", MAX_LENGTH[version]
        length = reader.integer(spec.get(key), path, default=longest)
        if spec.get("serviceSelectors") and length != longest:
            text = (
                f"serviceSelectors and {key} are mutually exclusive, both cannot be set in {name}"
            )
            reader.report(path, text)
        if not 0 <= length <= longest:
            reader.report(path, f"invalid aggregation length {length} for IPv{version}")
        lengths[version] = length
    return lengths


def _communities(
    references: Mapping[str, str], known: Mapping[str, Community], reader: Reader
) -> dict[str, Community]:
    found: dict[str, Community] = {}
    for text, where in references.items():
        value = resolve_community(text, known)
        if isinstance(value, BadCommunity):
            context = f"invalid community {quote(text)} in BGP advertisement"
            reader.report(
                where,
                f"{value.message}\n{context}",
                transient=value.may_be_alias,
                cause=explain_community(text, known),
            )
        else:
            found[text] = value
    return found
