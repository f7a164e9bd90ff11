"""Services whose address or announcing node differs under FerroLB's rules."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import NodeRule, WithholdReason, reason_for
from ferrolb.decisions.config import POOL_KIND
from ferrolb.decisions.election import METALLB_RULES, Rules
from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.catalogue import Entry, Finding, of_migration, of_nodes
from ferrolb.diagnostics.explain.checks.assignments import address_changes
from ferrolb.diagnostics.explain.checks.check import may_use_layer2
from ferrolb.diagnostics.explain.checks.fields import unimplemented_fields
from ferrolb.diagnostics.explain.checks.overflow import overflowing_pools
from ferrolb.diagnostics.explain.configuration import invalid
from ferrolb.diagnostics.explain.exclusions import excluded_by_label
from ferrolb.diagnostics.explain.migration import releases
from ferrolb.diagnostics.explain.pending import can_decide
from ferrolb.diagnostics.report import Severity, command, name_some
from ferrolb.diagnostics.snapshot import Release, changes_at_start
from ferrolb.model import EXCLUDE_LABEL, Annotation, NodeName, object_at

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.decisions.announce import AddressElection
    from ferrolb.diagnostics.explain.migration.installed import Migration
    from ferrolb.model import Service, ServiceKey

_REQUESTS: Final = (
    Annotation.ADDRESS_POOL,
    Annotation.LOAD_BALANCER_IPS,
    Annotation.ALLOW_SHARED_IP,
)

_EXCLUDES_CORDONED: Final = Release((0, 14, 9))
"""The only release in which a cordoned node does not announce."""


def configuration(migration: Migration) -> Iterator[Finding]:
    """Yield findings for invalid configuration objects, which FerroLB would start without.

    A running MetalLB may still use their last valid form.
    """
    errors = (*migration.decisions.pools.errors, *migration.decisions.review.errors)
    for ref in dict.fromkeys(error.object for error in errors):
        if found := invalid(migration.decisions, errors, ref.kind, name=ref.name):
            yield found.after("FerroLB would start without an object:")


def fields(migration: Migration) -> Iterator[Finding]:
    """Yield findings for fields that would lose their effect."""
    return unimplemented_fields(migration.snapshot)


def addresses(migration: Migration) -> Iterator[Finding]:
    """Yield findings for Services whose address FerroLB's controller would change at its start."""
    if not can_decide(migration.snapshot):
        return
    pools = migration.decisions.pools.pools.pools
    for change in changes_at_start(migration.decisions):
        service, outcome = change
        held = service.addresses_in_status
        ref = kubectl.ref_of(service)
        then = name_some(outcome.addresses) or "no address"
        wanted = service.annotation(Annotation.ADDRESS_POOL)
        if change.lost:
            yield address_changes(change)
        elif 0 < len(held) < len(outcome.addresses):
            yield of_migration.GETS_SECOND_ADDRESS(service=service.key, ref=ref, then=then)
        elif outcome.addresses and not held and wanted and wanted not in pools:
            yield of_migration.GETS_ADDRESS(service=service.key, ref=ref, name=wanted, then=then)


def old_annotations(migration: Migration) -> Iterator[Finding]:
    """Yield findings for deprecated annotations, unless the installed MetalLB needs them."""
    if not migration.release.has(releases.NEW_ANNOTATIONS):
        return
    for service in _handled_services(migration):
        renamed: dict[str, str | None] = {}
        for name in _REQUESTS:
            if name.legacy in service.annotations:
                renamed |= {name.stable: service.annotation(name), name.legacy: None}
        if renamed:
            yield of_migration.OLD_ANNOTATION(
                service=service.key,
                fix=kubectl.set_metadata("annotate", kubectl.ref_of(service), renamed),
            )


def nodes(migration: Migration) -> Iterator[Finding]:
    """Yield findings for nodes that FerroLB excludes, and the installed MetalLB does not."""
    decisions = migration.decisions
    rules = {node: decisions.view.excluding_rule(node) for node in sorted(migration.snapshot.nodes)}
    ignores_label = migration.release.lacks(releases.EXCLUDE_LABEL)
    ignores_condition = migration.release.lacks(releases.NETWORK_CONDITION)
    for node, rule in rules.items():
        if rule is NodeRule.EXCLUDED_BY_LABEL and ignores_label:
            found = excluded_by_label(decisions, [node], of_nodes.ALL_EXCLUDED)
        elif rule is NodeRule.NETWORK_UNAVAILABLE and ignores_condition:
            fix = command("kubectl", "describe", f"node/{node}")
            found = of_nodes.NETWORK_UNAVAILABLE(node=node, fix=fix)
        else:
            continue
        yield found.after(f"{node} would stop announcing:", is_name=True).rated(Severity.ERROR)


def cordoned(migration: Migration) -> Iterator[Finding]:
    """Yield a finding for cordoned nodes that only the installed MetalLB excludes."""
    names = sorted(name for name, node in migration.snapshot.nodes.items() if node.is_cordoned)
    rule = migration.decisions.view.excluding_rule
    names = [name for name in names if rule(name) is not NodeRule.EXCLUDED_BY_LABEL]
    if names and migration.release == _EXCLUDES_CORDONED and not migration.decisions.only_assigns:
        is_layer2 = may_use_layer2(migration.decisions)
        yield (of_migration.CORDONED if is_layer2 else of_migration.CORDONED_GETS_ROUTES)(
            node=names, command=command("kubectl", "uncordon", *names), label=EXCLUDE_LABEL
        )


def open_pools(migration: Migration) -> Iterator[Finding]:
    """Yield findings for pools that only FerroLB would use without being asked."""
    if not migration.release.lacks(releases.OPEN_ALLOCATION):
        return
    for name, pool in sorted(migration.decisions.pools.pools.pools.items()):
        written = object_at(migration.snapshot.find(POOL_KIND, name), "spec", "serviceAllocation")
        selects = any(value for field, value in written.items() if field != "priority")
        if pool.allocation and pool.auto_assign and not selects:
            ref = kubectl.own_ref(migration.snapshot, POOL_KIND, name)
            fix = kubectl.patch_spec(ref, {"autoAssign": False})
            yield of_migration.POOL_OPENS(pool=name, release=migration.release, fix=fix)


def overflows(migration: Migration) -> Iterator[Finding]:
    """Yield findings for teams' pools whose Services would wait, instead of overflowing."""
    return overflowing_pools(migration.decisions)


def announcers(migration: Migration) -> Iterator[Finding]:
    """Yield findings for Services whose layer-2 node changes when no MetalLB speaker is left."""
    decisions = migration.decisions
    before = decisions.election.by_metallb(_rules_during_switch(migration))
    after = decisions.election.under(decisions.current_rules)
    changes: defaultdict[tuple[Entry, str], list[ServiceKey]] = defaultdict(list)
    for service in _handled_services(migration):
        owner = before.layer2(service)[0].verdict().leader
        if owner is None:
            continue
        change = _change(after.layer2(service)[0], owner)
        if change is not None:
            changes[change].append(service.key)
    namespace = migration.snapshot.installation.namespace
    edit = command("kubectl", "edit", "-n", namespace, "l2advertisements")
    for (entry, why), keys in changes.items():
        yield entry(service=keys, why=why, command=edit)


def _rules_during_switch(migration: Migration) -> Rules:
    """Return how FerroLB elects beside this MetalLB, whose release only its gossip key shows."""
    is_plain = any(speaker.gossips_unencrypted for speaker in migration.speakers)
    return METALLB_RULES if is_plain else migration.release.rules


def _change(election: AddressElection, owner: NodeName) -> tuple[Entry, str] | None:
    """Return the finding and its reason if FerroLB would not leave an address on its node."""
    leader = election.verdict(owner=owner).leader
    if leader == owner:
        return None
    reason = election.why_not(owner, owner=owner)
    if reason is None:
        return of_migration.ADDRESSES_MOVE, ""
    if reason is reason_for(WithholdReason.SHARED_IP_WITH_SERVICE_SELECTOR):
        return of_migration.ANNOUNCEMENT_ENDS, ""
    entry = of_migration.ADDRESSES_LEAVE if leader else of_migration.NO_NODE_LEFT
    return entry, reason.forecast.format(owner)


def _handled_services(migration: Migration) -> list[Service]:
    services = migration.snapshot.services
    view = migration.decisions.view
    return [
        service
        for _, service in sorted(services.items())
        if service.is_load_balancer and view.handles(service)
    ]
