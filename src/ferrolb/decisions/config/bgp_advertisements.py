"""Parses BGPAdvertisements."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.aggregation import LENGTH_KEYS, MAX_LENGTH
from ferrolb.decisions.config.communities import BadCommunity, explain_community, resolve_community
from ferrolb.decisions.config.path_annotations import read_path_annotations
from ferrolb.decisions.config.reading import Reader, object_name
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
    from collections.abc import Mapping

    from ferrolb.decisions.config.errors import Issue
    from ferrolb.model import LabelSelector

BGP_ADVERTISEMENT_KIND: Final = "BGPAdvertisement"

_MAX_LOCAL_PREF: Final = 2**32 - 1
_MAX_PREPEND: Final = 10


def read_bgp_advertisement(
    raw: Json, communities: Mapping[str, Community]
) -> tuple[BgpAdvertisement, list[Issue]]:
    """Parse one BGPAdvertisement, resolving aliases; return its valid parts and the issues."""
    reader = Reader()
    spec = reader.mapping(reader.mapping(raw, "").get("spec"), "spec")
    name = object_name(raw)[1]
    pools, references, peers = (
        _read_unique_texts(spec, key, words, reader)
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
        node_selectors=_selectors(spec, "nodeSelectors", _selector_error("node", name), reader),
        service_selectors=_selectors(
            spec, "serviceSelectors", _selector_error("service", name), reader
        ),
        med=annotated.med,
        prepend=annotated.prepend,
        as_path_prepend=reader.number(spec, "asPathPrepend", (0, _MAX_PREPEND)) or 0,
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


def _selector_error(kind: str, name: str) -> str:
    return f"failed to parse {kind} selector for {name}"


def _read_unique_texts(spec: JsonObject, key: str, words: str, reader: Reader) -> dict[str, str]:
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
        path = f"spec.{key}"
        longest = MAX_LENGTH[version]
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
