"""Parses one L2Advertisement, without resolving its pools and nodes."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from ferrolb.decisions.config.reading import Reader, object_name
from ferrolb.decisions.config.selectors import ParsedSelectors, parse_selectors
from ferrolb.model import (
    NO_EXTENT,
    Extent,
    IPInterface,
    Json,
    JsonObject,
    LabelSelector,
    PoolName,
    quote,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ferrolb.decisions.config.errors import Issue


@dataclass(frozen=True, slots=True, kw_only=True)
class AdvertisementDraft:
    """One L2Advertisement as written; no selectors mean no restriction."""

    name: str
    pools: tuple[PoolName, ...] = ()
    pool_selectors: tuple[LabelSelector, ...] = ()
    node_selectors: tuple[LabelSelector, ...] = ()
    interfaces: frozenset[str] = frozenset()
    service_selectors: tuple[LabelSelector, ...] = ()
    """Selectors of Services, sorted so that reordering them is not a change."""
    preferred: tuple[tuple[int, LabelSelector], ...] = ()
    """`preferredNodeSelectors`, as pairs of weight and node selector."""
    failback_s: float = 0.0
    asks_for_failback: bool = False
    """Whether `ferrolb.io/failback` is set and not `never`; only then are addresses rebalanced."""
    is_spread: bool = False
    is_in_subnet: bool = False
    reply_via: tuple[IPInterface, ...] = ()
    answers_ping: bool = False
    extent: Extent = NO_EXTENT
    replaced: tuple[tuple[AdvertisementDraft, float], ...] = field(
        default=(), compare=False, repr=False
    )
    """The versions that have just lost a pool, each with the end of its announcements."""

    def with_pools(self, names: Iterable[PoolName]) -> AdvertisementDraft:
        """Return a copy that names these pools."""
        return replace(self, pools=tuple(sorted(names)))

    @property
    def selects_every_pool(self) -> bool:
        """Whether neither pools nor selectors of pools are given."""
        return not self.pools and not self.pool_selectors

    def selects_pool(self, labels: Mapping[str, str]) -> bool:
        """Return whether a pool with these labels is selected, other than by its name."""
        return self.selects_every_pool or any(
            selector.matches(labels) for selector in self.pool_selectors
        )


def read_l2_advertisement(raw: Json) -> tuple[AdvertisementDraft, list[Issue]]:
    """Parse one L2Advertisement; return its valid parts and the issues."""
    reader = Reader()
    spec = reader.mapping(reader.mapping(raw, "").get("spec"), "spec")
    name = object_name(raw)[1]
    pools = _pools(spec, reader)
    pool_selectors, nodes, services = (
        parse_selectors(spec.get(key), path=f"spec.{key}", field=key)
        for key in ("ipAddressPoolSelectors", "nodeSelectors", "serviceSelectors")
    )
    for parsed in (pool_selectors, nodes, services):
        reader.issues += parsed.duplicates
    for invalid in nodes.invalid:
        _report(
            reader,
            invalid.issue,
            f"invalid label selector {invalid.selector}\n{_selector_error('node', name)}",
        )
    for invalid in services.invalid:
        text = f"invalid service selector {invalid.selector}: {invalid.issue.message}"
        reader.report(invalid.issue.path, f"{text}\n{_selector_error('service', name)}")
    preferred = _read_preferred_selectors(spec, name, reader)
    for invalid in pool_selectors.invalid:
        _report(reader, invalid.issue, f"invalid label selector {invalid.selector}")
    draft = AdvertisementDraft(
        name=name,
        pools=pools,
        pool_selectors=pool_selectors.selectors,
        node_selectors=nodes.selectors,
        interfaces=_interfaces(spec, reader),
        service_selectors=tuple(sorted(services.selectors, key=str)),
        preferred=preferred,
    )
    return draft, reader.issues


def _selector_error(kind: str, name: str) -> str:
    return f"failed to parse {kind} selector for {name}"


def _report(reader: Reader, issue: Issue, context: str) -> None:
    reader.report(issue.path, f"{issue.message}\n{context}")


def _pools(spec: JsonObject, reader: Reader) -> tuple[PoolName, ...]:
    found: dict[PoolName, None] = {}
    for where, text in reader.texts(spec.get("ipAddressPools"), "spec.ipAddressPools"):
        if text in found:
            reader.report(where, f"duplicate definition of ipAddressPools {quote(text)}")
        found[PoolName(text)] = None
    return tuple(found)


def _interfaces(spec: JsonObject, reader: Reader) -> frozenset[str]:
    return frozenset(text for _, text in reader.texts(spec.get("interfaces"), "spec.interfaces"))


def _read_preferred_selectors(
    spec: JsonObject, name: str, reader: Reader
) -> tuple[tuple[int, LabelSelector], ...]:
    found: list[tuple[int, LabelSelector]] = []
    path = "spec.preferredNodeSelectors"
    for index, item in enumerate(reader.items(spec.get("preferredNodeSelectors"), path)):
        where = f"{path}[{index}]"
        entry = reader.mapping(item, where)
        weight = reader.integer(entry.get("weight"), f"{where}.weight", default=0)
        parsed = _preference(entry.get("preference"), f"{where}.preference")
        for bad in parsed.invalid:
            text = f"invalid preferred node selector {bad.selector}"
            _report(
                reader, bad.issue, f"{text}\nfailed to parse preferred node selectors for {name}"
            )
        found += [(weight, selector) for selector in parsed.selectors]
    return tuple(found)


def _preference(raw: Json, path: str) -> ParsedSelectors:
    """Parse the selector of one `preferredNodeSelectors` item; absent, it matches every node."""
    parsed = parse_selectors([{} if raw is None else raw], path=path, field="preference")
    # it stands alone, so there is no index in its path
    invalid = tuple(
        replace(
            bad, issue=replace(bad.issue, path=path + bad.issue.path.removeprefix(f"{path}[0]"))
        )
        for bad in parsed.invalid
    )
    return replace(parsed, invalid=invalid)
