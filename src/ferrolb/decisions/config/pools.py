"""Parses IPAddressPools and legacy AddressPools, and resolves their namespace selectors."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import lru_cache
from itertools import accumulate
from typing import TYPE_CHECKING, Final, override

from ferrolb.decisions.config.addresses import BadEntry, count_prefixes, parse_entry
from ferrolb.decisions.config.aggregation import LENGTH_KEYS, MAX_LENGTH, aggregation_issues
from ferrolb.decisions.config.bgp_advertisements import legacy_advertisements
from ferrolb.decisions.config.communities import BadCommunity, resolve_community
from ferrolb.decisions.config.diagnosis import explain_line
from ferrolb.decisions.config.errors import MAX_ERRORS_PER_OBJECT, Issue
from ferrolb.decisions.config.overlap import PrefixIndex
from ferrolb.decisions.config.reading import Reader, object_name
from ferrolb.decisions.config.selectors import ParsedSelectors, parse_selectors
from ferrolb.decisions.config.special import without_unassignable
from ferrolb.model import (
    NO_RULES,
    AddressEntry,
    BgpAdvertisement,
    Community,
    IPNetwork,
    Json,
    JsonArray,
    JsonObject,
    LabelSelector,
    Namespace,
    Pool,
    PoolName,
    PoolRanges,
    PoolRules,
    ServiceAllocation,
    quote,
    text_at,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

POOL_KIND: Final = "IPAddressPool"
LEGACY_POOL_KIND: Final = "AddressPool"

MAX_PREFIXES_PER_POOL: Final = 65_536
"""The most CIDR prefixes into which the address ranges of one pool may be split.

An unaligned IPv6 range takes up to 254, so a pool object of a megabyte could otherwise need
gigabytes of memory. Hand-written pools stay far below the limit.
"""

_MAX_PREFIXES_PER_RANGE: Final = 254


@dataclass(frozen=True, slots=True, kw_only=True)
class AllocationDraft:
    """A pool's `spec.serviceAllocation`, before its namespace selectors are resolved.

    If it lists neither namespaces nor selectors, it matches every Service.
    """

    priority: int = 0
    namespaces: tuple[str, ...] = ()
    namespace_selectors: tuple[LabelSelector, ...] = ()
    service_selectors: tuple[LabelSelector, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class PoolDraft:
    """A parsed pool, before its namespaces are resolved and conflicts are checked."""

    name: PoolName
    entries: tuple[AddressEntry, ...] = ()
    auto_assign: bool = True
    avoid_buggy_ips: bool = False
    allocation: AllocationDraft | None = None
    legacy: bool = False
    protocol: str = ""
    """`spec.protocol` of an AddressPool."""
    advertisements: tuple[BgpAdvertisement, ...] = ()
    """The BGP advertisements inside an AddressPool."""
    rules: PoolRules = field(default=NO_RULES, compare=False)
    """Allocation limits from the pool's annotations.

    `==` ignores them, because they cannot make one pool conflict with another.
    """
    lines: tuple[int, ...] = field(default=(), compare=False)
    """For each parsed address range in `entries`, its index in the pool's `spec.addresses`."""
    bad_lines: tuple[str, ...] = field(default=(), compare=False)
    """The first invalid lines of `spec.addresses`, kept to explain why a Service got no address."""

    @override
    def __str__(self) -> str:
        return f"{LEGACY_POOL_KIND if self.legacy else POOL_KIND} {self.name}"

    def prefixes(self) -> Iterator[tuple[int, IPNetwork]]:
        """Yield each IP prefix of the pool in order, as (index of its address entry, prefix)."""
        for index, entry in enumerate(self.entries):
            for prefix in entry.prefixes:
                yield index, prefix


def read_ip_address_pool(raw: Json) -> tuple[PoolDraft, list[Issue]]:
    """Parse one IPAddressPool; return its valid parts and the issues."""
    reader = Reader()
    spec = _spec(raw, reader)
    auto_assign = reader.boolean(spec.get("autoAssign"), "spec.autoAssign", default=True)
    avoid = reader.boolean(spec.get("avoidBuggyIPs"), "spec.avoidBuggyIPs", default=False)
    name = PoolName(object_name(raw)[1])
    lines, entries = _entries(spec, name, reader)
    draft = PoolDraft(
        name=name,
        entries=entries,
        auto_assign=auto_assign,
        avoid_buggy_ips=avoid,
        allocation=_allocation(spec.get("serviceAllocation"), name, reader),
        lines=lines,
        bad_lines=_bad_lines(spec, lines),
    )
    return draft, _issues_with_pool_name(name, reader)


def read_address_pool(
    raw: Json, communities: Mapping[str, Community]
) -> tuple[PoolDraft, list[Issue]]:
    """Parse one legacy AddressPool; return its valid parts and the issues."""
    reader = Reader()
    spec = _spec(raw, reader)
    auto_assign = reader.boolean(spec.get("autoAssign"), "spec.autoAssign", default=True)
    name = PoolName(object_name(raw)[1])
    lines, entries = _entries(spec, name, reader)
    _check_protocol(spec, entries, communities, reader)
    draft = PoolDraft(
        name=name,
        entries=entries,
        auto_assign=auto_assign,
        legacy=True,
        protocol=text_at(spec, "protocol"),
        advertisements=legacy_advertisements(raw, communities),
        lines=lines,
        bad_lines=_bad_lines(spec, lines),
    )
    return draft, _issues_with_pool_name(name, reader)


def resolve_pool(
    draft: PoolDraft, matching: Callable[[LabelSelector], frozenset[Namespace]]
) -> Pool:
    """Turn a draft into a pool; `matching` returns the namespaces that a selector matches.

    Unassignable addresses, such as loopback and multicast, are removed only at this step: overlaps
    and aggregation lengths are checked against the ranges as written, as in MetalLB.
    Exclusions of a former IPv6 prefix move to the present one.
    """
    pool = Pool(
        name=draft.name,
        entries=tuple(without_unassignable(entry) for entry in draft.entries),
        auto_assign=draft.auto_assign,
        avoid_buggy_ips=draft.avoid_buggy_ips,
        allocation=_resolve_allocation(draft.allocation, matching),
        legacy=draft.legacy,
        rules=draft.rules,
    )
    if all(prefix.version == 4 for prefix in pool.rules.excluded):
        return pool
    ranges = PoolRanges(pool)
    excluded = tuple(ranges.renumbered_prefix(prefix) or prefix for prefix in pool.rules.excluded)
    return replace(pool, rules=replace(pool.rules, excluded=excluded))


def _resolve_allocation(
    draft: AllocationDraft | None, matching: Callable[[LabelSelector], frozenset[Namespace]]
) -> ServiceAllocation | None:
    if draft is None:
        return None
    namespaces: frozenset[Namespace] | None = None
    if draft.namespaces or draft.namespace_selectors:
        listed = frozenset(Namespace(name) for name in draft.namespaces)
        matched = [matching(selector) for selector in draft.namespace_selectors]
        is_shared = len(matched) == 1 and listed <= matched[0]  # many pools may select the same
        namespaces = matched[0] if is_shared else listed.union(*matched)
    selectors = draft.service_selectors
    if namespaces is None and not selectors:
        selectors = (LabelSelector(),)
    return ServiceAllocation(
        priority=draft.priority,
        namespaces=namespaces,
        service_selectors=selectors,
        has_namespace_selectors=bool(draft.namespace_selectors),
        has_every_namespace=LabelSelector() in draft.namespace_selectors,
    )


def _issues_with_pool_name(name: PoolName, reader: Reader) -> list[Issue]:
    return [
        replace(issue, message=f"parsing address pool {name}: {issue.message}")
        for issue in reader.issues
    ]


def _spec(raw: Json, reader: Reader) -> JsonObject:
    if not object_name(raw)[1]:
        reader.report("metadata.name", "missing pool name")
    return reader.mapping(reader.mapping(raw, "").get("spec"), "spec")


def _entries(
    spec: JsonObject, name: PoolName, reader: Reader
) -> tuple[tuple[int, ...], tuple[AddressEntry, ...]]:
    path = "spec.addresses"
    items = reader.items(spec.get("addresses"), path)
    if not items:
        reader.report(path, "pool has no prefixes defined")
    if (index := _first_index_beyond_limit(items)) is not None:
        text = f"pool has more than {MAX_PREFIXES_PER_POOL} prefixes"
        reader.report(f"{path}[{index}]", text, cause="that is the limit, so join or align ranges")
        return (), ()
    found: dict[int, AddressEntry] = {}
    for index, item in enumerate(items):
        where = f"{path}[{index}]"
        if not isinstance(item, str):
            reader.mismatch(where, "a string", item)
            continue
        entry = parse_entry(item)
        if isinstance(entry, BadEntry):
            text = f"invalid CIDR {quote(item)} in pool {quote(name)}: {entry.message}"
            # explaining takes longer than reading, and of one object only so many errors are kept
            is_told = len(reader.issues) < MAX_ERRORS_PER_OBJECT
            reader.report(where, text, cause=explain_line(item) if is_told else "")
            continue
        found[index] = entry
    return tuple(found), tuple(found.values())


def _first_index_beyond_limit(items: JsonArray) -> int | None:
    """Return the index of the entry with which a pool has too many prefixes, if there is one."""
    if len(items) > MAX_PREFIXES_PER_POOL:
        return MAX_PREFIXES_PER_POOL
    if len(items) * _MAX_PREFIXES_PER_RANGE <= MAX_PREFIXES_PER_POOL:
        return None
    return _count_to_limit(tuple(item if isinstance(item, str) else "" for item in items))


@lru_cache(maxsize=1)  # each load of the configuration reads the same large pool again
def _count_to_limit(lines: tuple[str, ...]) -> int | None:
    totals = enumerate(accumulate(map(count_prefixes, lines)))
    return next((index for index, total in totals if total > MAX_PREFIXES_PER_POOL), None)


def _bad_lines(spec: JsonObject, good: tuple[int, ...]) -> tuple[str, ...]:
    items = Reader().items(spec.get("addresses"), "")
    parsed = set(good)
    bad = [
        line for index, line in enumerate(items) if index not in parsed and isinstance(line, str)
    ]
    return () if _first_index_beyond_limit(items) else tuple(bad[:MAX_ERRORS_PER_OBJECT])


def _allocation(raw: Json, name: PoolName, reader: Reader) -> AllocationDraft | None:
    path = "spec.serviceAllocation"
    if raw is None:
        return None
    spec = reader.mapping(raw, path)
    listed: dict[str, None] = {}
    for where, namespace in reader.texts(spec.get("namespaces"), f"{path}.namespaces"):
        if namespace in listed:
            reader.report(where, "duplicate definition in namespaces field")
        listed[namespace] = None
    priority = reader.integer(spec.get("priority"), f"{path}.priority", default=0)
    by_field = {
        field_name: parse_selectors(
            spec.get(field_name), path=f"{path}.{field_name}", field=field_name
        )
        for field_name in ("namespaceSelectors", "serviceSelectors")
    }
    for parsed in by_field.values():
        reader.issues += parsed.duplicates
    namespaces = by_field["namespaceSelectors"]
    services = by_field["serviceSelectors"]
    _report_invalid("namespace", namespaces, name, reader)
    _report_invalid("service", services, name, reader)
    return AllocationDraft(
        priority=max(priority, 0),
        namespaces=tuple(sorted(listed)),
        namespace_selectors=namespaces.selectors,
        service_selectors=services.selectors,
    )


def _report_invalid(kind: str, parsed: ParsedSelectors, name: PoolName, reader: Reader) -> None:
    for invalid in parsed.invalid:
        context = f"invalid {kind} label selector {invalid.selector} in ip pool {name}"
        reader.report(invalid.issue.path, f"{invalid.issue.message}\n{context}")


def _check_protocol(
    spec: JsonObject,
    entries: tuple[AddressEntry, ...],
    communities: Mapping[str, Community],
    reader: Reader,
) -> None:
    path = "spec.protocol"
    protocol = reader.text(spec.get("protocol"), path)
    advertisements = reader.items(spec.get("bgpAdvertisements"), "spec.bgpAdvertisements")
    match protocol:
        case "":
            reader.report(path, "address pool is missing the protocol field")
        case "layer2" if advertisements:
            text = "cannot have bgp-advertisements configuration element in a layer2 address pool"
            reader.report("spec.bgpAdvertisements", text)
        case "layer2":
            pass
        case "bgp":
            _check_advertisements(advertisements, entries, communities, reader)
        case _:
            reader.report(path, f"unknown protocol {quote(protocol)}")


def _check_advertisements(
    advertisements: JsonArray,
    entries: tuple[AddressEntry, ...],
    communities: Mapping[str, Community],
    outer: Reader,
) -> None:
    for index, item in enumerate(advertisements):
        path = f"spec.bgpAdvertisements[{index}]"
        reader = Reader()
        spec = reader.mapping(item, path)
        references = reader.texts(spec.get("communities"), f"{path}.communities")
        _check_duplicates(references, reader)
        _check_lengths(spec, path, entries, reader)
        reader.integer(spec.get("localPref"), f"{path}.localPref", default=0)
        _check_communities(references, communities, reader)
        for issue in reader.issues:
            text = f"parsing BGP advertisements: {issue.message}"
            outer.report(issue.path, text, transient=issue.transient)


def _check_duplicates(references: list[tuple[str, str]], reader: Reader) -> None:
    seen: set[str] = set()
    for where, text in references:
        if text in seen:
            reader.report(where, f"duplicate definition of community {quote(text)}")
        seen.add(text)


def _check_communities(
    references: list[tuple[str, str]], communities: Mapping[str, Community], reader: Reader
) -> None:
    for where, text in references:
        value = resolve_community(text, communities)
        if isinstance(value, BadCommunity):
            context = f"invalid community {quote(text)} in BGP advertisement"
            reader.report(where, f"{value.message}\n{context}", transient=value.may_be_alias)


def _check_lengths(
    spec: JsonObject, path: str, entries: tuple[AddressEntry, ...], reader: Reader
) -> None:
    lengths: dict[int, int] = {}
    for version, key in LENGTH_KEYS.items():
        limit = MAX_LENGTH[version]
        where = f"{path}.{key}"
        lengths[version] = reader.integer(spec.get(key), where, default=limit)
        if lengths[version] > limit:
            text = f"invalid aggregation length {lengths[version]} for IPv{version}"
            reader.report(where, text)
    reader.issues += aggregation_issues(lengths, entries, path=path)


class PoolLedger:
    """The names and IP prefixes of the pools accepted so far, to find conflicts with the next."""

    def __init__(self) -> None:
        self._by_name: dict[PoolName, PoolDraft] = {}
        self._by_place: dict[int, PoolDraft] = {}
        # a prefix has the place of its pool, and that of its entry among the pool's
        self._prefixes = PrefixIndex()

    def conflicts(self, draft: PoolDraft) -> list[Issue]:
        """Return a pool's name clashes and address overlaps, with accepted pools and itself."""
        issues: list[Issue] = []
        if draft.name in self._by_name:
            text = f"duplicate definition of pool {quote(draft.name)}"
            cause = f"there is {self._by_name[draft.name]} as well; rename one of them"
            issues.append(Issue("metadata.name", text, cause=cause))
        own = PrefixIndex()
        reported: set[int] = set()
        for index, prefix in draft.prefixes():
            other = self._prefixes.find(prefix)
            found = other or own.find(prefix)
            if found is None:
                own.add(prefix, (0, index))
            elif index not in reported:
                reported.add(index)
                (place, line), known = found
                holder = draft if other is None else self._by_place[place]
                text = (
                    f"CIDR {quote(prefix)} in pool {quote(draft.name)} overlaps with already "
                    f"defined CIDR {quote(known)}"
                )
                cause = (
                    f"{quote(draft.entries[index].text)} of {draft} and "
                    f"{quote(holder.entries[line].text)} of {holder} have addresses in common"
                )
                path = f"spec.addresses[{draft.lines[index]}]"
                conflicts_with = holder.name if other and holder.legacy == draft.legacy else ""
                issues.append(Issue(path, text, cause=cause, conflicts_with=conflicts_with))
        return issues

    def add(self, draft: PoolDraft, place: int) -> None:
        """Reserve an accepted pool's name and prefixes; `place` is its index among all pools."""
        self._by_name[draft.name] = draft
        self._by_place[place] = draft
        for index, prefix in draft.prefixes():
            self._prefixes.add(prefix, (place, index))

    def covers(self, draft: PoolDraft) -> bool:
        """Return whether the pools loaded so far include this pool's name and all its addresses."""
        known = ((self._prefixes.first(prefix), prefix) for _, prefix in draft.prefixes())
        return draft.name in self._by_name and all(
            found is not None and found.prefixlen <= prefix.prefixlen for found, prefix in known
        )
