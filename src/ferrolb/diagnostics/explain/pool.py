"""Whether a pool is valid, has room, and is announced."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.announce import explain_unrouted
from ferrolb.decisions.config import L2_ADVERTISEMENT_KIND, POOL_KIND, own_annotations
from ferrolb.diagnostics.explain import exclusions, kubectl
from ferrolb.diagnostics.explain.catalogue import Finding, Kind, of_answers, of_bgp, of_pools
from ferrolb.diagnostics.explain.catalogue.entry import names_in
from ferrolb.diagnostics.explain.configuration import (
    invalid_pool,
    is_advertised,
    misplaced,
    reserved_for_missing,
    routed_inside_subnet,
    unadvertised,
)
from ferrolb.diagnostics.explain.finding import answer_of, not_found
from ferrolb.diagnostics.explain.programs import controller_problem, unreached_webhook
from ferrolb.diagnostics.explain.usage import usage_of
from ferrolb.diagnostics.report import Answer, Cause, name_some
from ferrolb.model import (
    Pool,
    PoolName,
    PoolRule,
    describe_classes,
    quote,
    quote_short,
    quote_some,
    text_at,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.explain.checks.examination import Examination
    from ferrolb.diagnostics.snapshot import Decisions


def explain_pool(examination: Examination, name: PoolName) -> Answer:
    """Return the answer of `ferrolb explain pool`: whether it is valid, free and announced."""
    decisions = examination.decisions
    snapshot = decisions.snapshot
    pools = decisions.pools.pools.pools
    if found := misplaced(snapshot, POOL_KIND, name) or invalid_pool(decisions, name):
        return answer_of(found, snapshot, "The")
    webhook = unreached_webhook(decisions)
    if name not in pools:
        return (
            answer_of(webhook, snapshot, f"There is no pool {quote(name)}, and")
            if webhook
            else not_found("pool", name, pools)
        )
    ref = kubectl.own_ref(snapshot, POOL_KIND, name)
    usage = usage_of(decisions, name)
    lines = list(_describe(decisions, pools[name]))
    problems = [
        finding
        for finding in (
            _unannounced_finding(decisions, name),
            controller_problem(decisions),
            webhook,
            routed_inside_subnet(decisions, name),
            reserved_for_missing(snapshot, name),
        )
        if finding
    ]
    if versions := pools[name].excluded_versions:
        problems.append(of_pools.NOTHING_TO_ASSIGN(pool=name, version=versions[0], ref=ref))
    elif versions := decisions.assigner.full_versions(name):
        problems.append(of_pools.FAMILY_FULL(pool=name, version=versions[0], ref=ref))
    also = examination.remarks({Kind.POOL: [name], Kind.OBJECT: [*names_in(ref)]}, problems)
    if not problems:
        found = of_answers.POOL_VALID(usage=usage)
        return answer_of(found, snapshot, f"Pool {quote(name)} is valid:", [*also, *lines])
    more = [*(finding.as_cause() for finding in problems[1:]), *also, Cause("usage", usage), *lines]
    return answer_of(problems[0], snapshot, f"Pool {quote(name)} is valid, but", more)


def _unannounced_finding(decisions: Decisions, name: PoolName) -> Finding | None:
    view = decisions.view
    if not is_advertised(decisions, name):
        return None if decisions.only_assigns else unadvertised(decisions, name)
    layer2 = view.advertisements_of_pool(name)
    eligibility = view.eligibility(layer2)
    reach = decisions.review.reach.get(name, ())
    is_routed = name in view.routed_pools and not (reach and all(reach.obstacle for reach in reach))
    if eligibility.candidates or is_routed or "Node" in decisions.snapshot.unread:
        return None
    if not layer2:
        return of_bgp.POOL_NOT_ROUTED(pool=name, why=explain_unrouted(reach, view, None) or "")
    ref = kubectl.own_ref(decisions.snapshot, L2_ADVERTISEMENT_KIND, layer2[0].name)
    excluded = {
        node: (exclusions.node_obstacle(decisions, node) if node in eligibility.listed else None)
        or exclusions.not_selected(decisions, [node], ref)
        for node in view.everybody
    }
    return exclusions.no_node(decisions, excluded, frozenset())


def _describe(decisions: Decisions, pool: Pool) -> Iterator[Cause]:
    yield Cause("addresses", name_some(entry.text for entry in pool.entries))
    rules = pool.rules
    texts = {
        name: text_at(value)
        for name, value in own_annotations(decisions.snapshot.find(POOL_KIND, pool.name)).items()
    }
    limits = [] if pool.auto_assign else ["that name it (autoAssign: false)"]
    if pin := pool.allocation:
        if pin.namespaces is not None:
            limits.append(f"in {quote_some(sorted(pin.namespaces)) or 'no existing namespace'}")
        if pin.service_selectors:
            limits.append(f"with the labels {quote_some(pin.service_selectors)}")
    if rules.classes is not None:
        limits.append(describe_classes(rules.classes))
    users = f"Services {', '.join(limits)}" if limits else "all Services"
    yield Cause("for", "no new Service: it is retired" if rules.is_retired else users)
    if written := [
        f"{rule.partition('/')[2]}={quote_short(texts[rule])}"
        for rule in sorted(rules.written)
        if rule in texts and rule is not PoolRule.RESERVE
    ]:
        yield Cause("rules", ", ".join(written))
    if pool.reservations:
        lines = (f"{line.service} = {' '.join(map(str, line.ips))}" for line in pool.reservations)
        yield Cause("reserved", name_some(lines))
    if layer2 := decisions.view.advertisements_of_pool(pool.name):
        yield Cause(
            "layer 2",
            f"L2Advertisement {quote_some([advertisement.name for advertisement in layer2])}",
        )
    if reach := decisions.review.reach.get(pool.name):
        yield Cause(
            "BGP", f"BGPAdvertisement {quote_some([reach.advertisement.name for reach in reach])}"
        )
