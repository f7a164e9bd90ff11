"""Builds the output of `ferrolb plan`: the worst effect first, then a line for each Service."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import (
    BGP_ADVERTISEMENT_KIND,
    L2_ADVERTISEMENT_KIND,
    PEER_KIND,
    POOL_KIND,
)
from ferrolb.decisions.connections import DRAINED_CONDITION
from ferrolb.decisions.election import Rules
from ferrolb.diagnostics.explain import Kind, ineffective_annotations
from ferrolb.diagnostics.forecast import Comparison, Effect, EffectCode, Placement
from ferrolb.diagnostics.plan.connections import ConnectionOutcome, ConnectionPrediction, outlook
from ferrolb.diagnostics.plan.pruning import OMITTED
from ferrolb.diagnostics.plan.secrets import check_secrets
from ferrolb.diagnostics.plan.sessions import check_sources, node_sessions, restarts
from ferrolb.diagnostics.report import (
    MAX_LINES,
    Answer,
    Cause,
    Severity,
    advice,
    command,
    count_of,
    name_some,
    render_text,
)
from ferrolb.model import (
    MAINTENANCE_ANNOTATION,
    TAKEAWAY_DELAY_S,
    Family,
    Reason,
    describe_classes,
    families_of,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from ferrolb.decisions.ipam import RuleViolation
    from ferrolb.diagnostics.forecast import Change
    from ferrolb.diagnostics.snapshot import Decisions, Snapshot
    from ferrolb.model import JsonObject, ObjectRef

_LOSE: Final = "would lose {} address"
_MEANINGS: Final = {
    EffectCode.ADDRESS_LOST: (Severity.ERROR, _LOSE),
    EffectCode.ADDRESS_CHANGED: (Severity.ERROR, _LOSE),
    EffectCode.ANNOUNCEMENT_LOST: (Severity.ERROR, "would no longer be announced"),
    EffectCode.ADDRESS_RELEASED: (Severity.ERROR, "would give up {} address"),
    EffectCode.NO_ADDRESS: (Severity.ERROR, "would wait for an address"),
    EffectCode.ADDRESS_MOVED: (Severity.WARNING, "would move to other nodes or routers"),
    EffectCode.ADDRESS_ASSIGNED: (Severity.OK, "would get an address"),
    EffectCode.ANNOUNCEMENT_ADDED: (Severity.OK, "would gain an announcement"),
}
_RANKS: Final = {code: rank for rank, code in enumerate(EffectCode)}

_PROBLEMS: Final = {
    "refused": "would be refused",
    "wrongNamespace": "would be ignored",
    OMITTED: "would delete what its files lack",
    "invalidConfiguration": "would be invalid",
    "configurationRemark": "may not do what you expect",
    "sourceAddressMissing": "would have no session on some nodes",
    "nodeValueMissing": "would lack a node's own AS or address",
    "sessionRestart": "would restart sessions",
    "ruleBroken": "would have a rule that Services break",
    "addressesMissing": "would have fewer addresses than it asks for",
    "badRequest": "would have an invalid request",
    "stillWaiting": "would still wait for an address",
    "otherClass": "would be left to another load balancer",
    "annotationIgnored": "would have an annotation without effect",
}

CODES: Final = (*(code.value for code in EffectCode), *_PROBLEMS)
"""The codes of effects and problems that `ferrolb plan --ignore` accepts."""


def answer_plan(
    snapshot: Snapshot, change: Change, *, ignore: Collection[str] = (), output: str = "json"
) -> Answer:
    """Return the result of `ferrolb plan`: a change's effects on Services, for format `output`."""
    comparison = Comparison(snapshot, change)
    all_effects = sorted(comparison.effects(), key=lambda effect: _RANKS[effect.code])
    effects = [effect for effect in all_effects if effect.code not in ignore]
    applied = {f"{step.target.kind}/{step.target.name}" for step in change.steps}
    known = {cause for cause in _problems(comparison.before) if cause.subject not in applied}
    violations = _new_violations(comparison)
    secrets = check_secrets(comparison.after.snapshot, change)
    restarted = [
        restart
        for restart in restarts(comparison.before, comparison.after)
        if restart.peer not in secrets.invalid_peers
    ]
    sessions = node_sessions(comparison.before, comparison.after)
    sources = check_sources(comparison.before, comparison.after)
    remarks = (
        *secrets.problems,
        *sources.problems,
        *(restart.as_cause() for restart in restarted),
        *map(_violation_cause, violations),
        *_unmet_requests(comparison),
        *_widened_advertisements(comparison),
    )
    found = dict.fromkeys((*change.problems, *_problems(comparison.after), *remarks))
    problems = [cause for cause in found if cause not in known and cause.code not in ignore]
    problems.sort(key=lambda problem: problem.severity is Severity.WARNING)
    unread = _read_failures(comparison.after)
    severity, code, verdict = _verdict(comparison, effects, problems, unread)
    if all_effects and code == "noChange":
        verdict = (
            f"Nothing would change, apart from {count_of(len(all_effects), 'ignored Service')}."
        )
    kept = len(comparison.keys) - len(all_effects)
    outlooks = {effect.key: outlook(comparison, effect) for effect in effects}
    worst = min(filter(None, outlooks.values()), key=ConnectionPrediction.rank, default=None)
    can_hand_over = code == EffectCode.ADDRESS_MOVED and not snapshot.installation.is_metallb
    answer = Answer(
        severity=severity,
        code=code,
        verdict=verdict,
        causes=tuple(problems),
        do=tuple(_hand_over(comparison.before, change, worst))
        if change.drained and can_hand_over
        else (),
        unknown=(
            *unread,
            *secrets.unknown(),
            *sources.unknown,
            *change.unknown,
            *_uncertainties(comparison, all_effects),
        ),
    )
    if output in {"text", "wide"}:
        footer = f"{count_of(kept, 'Service')} {'keeps' if kept == 1 else 'keep'} address and node."
        footer += f" {worst.sentence}" if worst else ""
        if output == "wide" and "ruleBroken" not in ignore:
            violation_lines = (
                Cause(str(key), f"breaks {violation.rule}")
                for violation in violations
                for key in violation.services
            )
            answer = replace(answer, causes=(*answer.causes, *violation_lines))
        answer = replace(answer, causes=(*answer.causes, *(one.as_cause() for one in sessions)))
        return _with_table(answer, effects, footer=footer, is_wide=output == "wide")
    details: JsonObject = {
        "changes": [_json(effect, outlooks[effect.key]) for effect in effects],
        "unchanged": kept,
        "brokenRules": [*map(_violation_json, violations)],
        "restartedSessions": [restart.as_json() for restart in restarted],
        "nodeSessions": [session.as_json() for session in sessions],
    }
    return replace(answer, details=details)


def _hand_over(
    state: Decisions, change: Change, connections: ConnectionPrediction | None
) -> Iterator[str]:
    nodes = sorted(change.drained)
    if Rules.CORDONS in state.rules:
        begin = ["cordon", *nodes]
        end = ["uncordon", *nodes]
    else:
        begin = ["annotate", "--overwrite", "node", *nodes, f"{MAINTENANCE_ANNOTATION}=true"]
        end = ["annotate", "node", *nodes, f"{MAINTENANCE_ANNOTATION}-"]
    yield command("kubectl", *begin)
    if connections and connections.outcome is ConnectionOutcome.KEPT:
        yield command(
            "kubectl",
            "wait",
            "-n",
            state.snapshot.installation.namespace,
            *(f"configurationstate/speaker-{node}" for node in nodes),
            f"--for=condition={DRAINED_CONDITION}",
            "--timeout=1h",
        )
    yield advice(f"afterwards: kubectl {' '.join(end)}")


def _problems(state: Decisions) -> Iterator[Cause]:
    errors = [*state.pools.errors, *state.advertisements.errors, *state.review.errors]
    errors += [error for node in sorted(state.snapshot.nodes) for error in state.bgp(node).errors]
    kept = state.served_by_earlier(errors) if errors else set()
    for error in {(error.object, error.path): error for error in errors}.values():
        subject = f"{error.object.kind}/{error.object.name}"
        text = error.line + (
            "; its last valid version stays in force" if error.object in kept else ""
        )
        yield Cause(subject, text, "invalidConfiguration", severity=Severity.ERROR)
    for remark in (*state.pools.remarks, *state.review.remarks):
        subject = f"{remark.object.kind}/{remark.object.name}"
        yield Cause(subject, remark.message, "configurationRemark", severity=Severity.WARNING)
    for finding in ineffective_annotations(state):
        for subject in finding.names(Kind.OBJECT):
            yield Cause(subject, finding.text, "annotationIgnored", severity=Severity.WARNING)


def _widened_advertisements(comparison: Comparison) -> Iterator[Cause]:
    """Warn of each advertisement that loses its last pool, since it then selects all of them."""
    before = _selects_every_pool(comparison.before)
    for ref, selects_all in _selects_every_pool(comparison.after).items():
        if selects_all and not before.get(ref, True):
            text = "it names no pool, so it advertises every pool; to advertise none, delete it"
            yield Cause(
                f"{ref.kind}/{ref.name}", text, "configurationRemark", severity=Severity.WARNING
            )


def _selects_every_pool(state: Decisions) -> dict[ObjectRef, bool]:
    kinds = state.in_force.layer2.l2, state.in_force.bgp.advertisements
    return {ref: kind[ref].selects_every_pool for kind in kinds for ref in kind}


def _new_violations(comparison: Comparison) -> list[RuleViolation]:
    """Return the pool restrictions that Services would newly violate by keeping their addresses.

    These are excluded addresses, retirement, classes, reservations and the limit per namespace.
    """
    known = {
        (violation.pool, violation.rule, violation.detail): set(violation.services)
        for violation in comparison.before.violations
    }
    return [
        replace(violation, services=services)
        for violation in comparison.after.violations
        if (
            services := tuple(
                sorted(
                    set(violation.services)
                    - known.get((violation.pool, violation.rule, violation.detail), set())
                )
            )
        )
    ]


def _violation_cause(violation: RuleViolation) -> Cause:
    """Return an output line on Services that would keep addresses which their pool now forbids."""
    subject = f"{POOL_KIND}/{violation.pool}"
    return Cause(
        subject, f"{violation.rule}: {violation.text}", "ruleBroken", severity=Severity.WARNING
    )


def _violation_json(violation: RuleViolation) -> JsonObject:
    """Return as JSON a pool restriction, such as an exclusion, and the Services that violate it."""
    services = [str(key) for key in violation.services]
    return {"pool": violation.pool, "rule": violation.rule.value, "services": [*services]}


def _unmet_requests(comparison: Comparison) -> Iterator[Cause]:
    """Yield output lines on address requests of planned Services that would fail or be ignored."""
    before, after = comparison.before.snapshot.services, comparison.after.snapshot.services
    for key, outcome in sorted(comparison.assignments.outcomes.items()):
        if key not in after:
            continue
        name = str(key)
        verdict = outcome.verdict
        if (missing := verdict.shortfall) and before.get(key) != after[key]:
            yield Cause(name, missing.explanation, "addressesMissing", severity=Severity.WARNING)
        if key not in comparison.assignments.applied:
            continue
        was_waiting = key in before and before[key].is_load_balancer and not before[key].ingress
        if verdict.reason is Reason.BAD_REQUEST and (verdict.is_assigned or was_waiting):
            yield Cause(name, verdict.explanation, "badRequest", severity=Severity.ERROR)
        elif was_waiting and verdict.text and not verdict.is_assigned:
            yield Cause(name, verdict.explanation, "stillWaiting", severity=Severity.WARNING)
        elif after[key].is_load_balancer and not comparison.after.view.announces(after[key]):
            classes = describe_classes([after[key].load_balancer_class or ""])
            text = f"this installation assigns no address to Services {classes}"
            yield Cause(name, text, "otherClass", severity=Severity.WARNING)
        for note in outcome.events:
            is_ignored = (
                note.reason == "AddressPoolNotFound" and verdict.reason is not Reason.POOL_DELETED
            )
            if is_ignored or note.reason == "AnnotationIgnored":
                yield Cause(name, note.message, "annotationIgnored", severity=Severity.WARNING)


def _read_failures(state: Decisions) -> list[str]:
    """Return the read failures that may make the plan incomplete."""
    kinds = ["files", "Node", "EndpointSlice", L2_ADVERTISEMENT_KIND, BGP_ADVERTISEMENT_KIND]
    if state.view.routed_pools:
        kinds += [PEER_KIND, "BFDProfile", "Community"]
    return [state.snapshot.unread[kind] for kind in kinds if kind in state.snapshot.unread]


def _uncertainties(comparison: Comparison, effects: Sequence[Effect]) -> Iterator[str]:
    before = comparison.before
    invalid = {cause.subject for cause in _problems(before) if cause.severity is Severity.ERROR}
    invalid -= {
        f"{ref.kind}/{ref.name}"
        for ref, by_node in before.earlier_versions.items()
        if all(earlier.version for earlier in by_node.values())
    }
    if earlier := sorted(
        f"{ref.kind}/{ref.name}"
        for ref in before.earlier_versions
        if before.snapshot.find(ref.kind, ref.name)
        == comparison.after.snapshot.find(ref.kind, ref.name)
    ):
        yield (
            f"what correcting {name_some(earlier)} would change: the last valid version is in force"
        )
    if invalid:
        yield f"which earlier version of the invalid {name_some(sorted(invalid))} is in force"
    if before.snapshot.installation.is_metallb:
        yield "where MetalLB would decide differently: these are FerroLB's rules"
    unread = before.snapshot.unread
    if "Pod" in unread:
        yield f"which speakers run: {unread['Pod']}"
    has_moves = any(
        effect.code is EffectCode.ADDRESS_MOVED and effect.now.layer2 for effect in effects
    )
    if has_moves and "ServiceL2Status" in unread:
        yield f"which node has each address now: {unread['ServiceL2Status']}"
    if names := comparison.announcers.unseen_interfaces():
        yield f"whether nodes have {name_some(sorted(names))} without an IP address (assumed not)"
    waiting = (effect.key for effect in effects if effect.code is EffectCode.NO_ADDRESS)
    if racing := [*filter(comparison.assignments.competitor_of, waiting)]:
        yield f"whether the request of {name_some(racing)} arrives in time after all"
    if len(comparison.assignments.chosen) > 1:
        yield "the exact order in which Services get free addresses"
    services = comparison.after.snapshot.services
    placed = (effect.key for effect in effects if effect.then.layer2 - effect.now.layer2)
    if any(comparison.announcers.is_spread(services[key]) for key in placed):
        yield "which of the nodes with the fewest addresses gets each"


def _verdict(
    comparison: Comparison,
    effects: Sequence[Effect],
    problems: Sequence[Cause],
    unread: Sequence[str],
) -> tuple[Severity, str, str]:
    found = [
        (
            cause.severity or Severity.ERROR,
            cause.code,
            f"{cause.subject} {_PROBLEMS[cause.code]}: {cause.text}",
        )
        for cause in problems[:1]
    ]
    if effects:
        severity, phrase = _MEANINGS[effects[0].code]
        alike = [effect for effect in effects if _MEANINGS[effect.code][1] == phrase]
        text = phrase.format("its" if len(alike) == 1 else "their")
        is_lost = effects[0].code is EffectCode.ANNOUNCEMENT_LOST
        if is_lost and all(effect.then.announced() for effect in alike):
            text = "would be announced only in part"
        writes = (comparison.assignments.writes.get(effect.key) for effect in alike)
        if phrase == _LOSE and all(write and write.is_delayed for write in writes):
            text += f" {TAKEAWAY_DELAY_S:g} s after this change"
        sentence = f"{len(alike)} of {count_of(len(comparison.keys), 'Service')} {text}."
        found.insert(0, (severity, effects[0].code, sentence))
    if unread:
        found.append((Severity.UNKNOWN, "notReadable", f"The plan is incomplete: {unread[0]}."))
    found.append((Severity.OK, "noChange", "No Service would change its address or its nodes."))
    order = (Severity.ERROR, Severity.UNKNOWN, Severity.WARNING, Severity.OK)
    return min(found, key=lambda verdict: order.index(verdict[0]))


def _with_table(answer: Answer, effects: Sequence[Effect], *, footer: str, is_wide: bool) -> Answer:
    causes = answer.causes[1:] if answer.code in _PROBLEMS and not is_wide else answer.causes
    if not effects:
        return replace(answer, causes=causes)
    answer = replace(answer, causes=causes, footer=footer)
    harmful = sum(_MEANINGS[effect.code][0] is not Severity.OK for effect in effects)
    room = MAX_LINES - 1 - len(render_text(answer))
    shown = effects if is_wide else effects[: max(room, harmful, 1)]
    if hidden := len(effects) - len(shown):
        footer = f"And {hidden} more: -o wide shows all. {footer}"
    rows = (
        (
            str(effect.key),
            _cell(effect.now, effect.then, is_wide=is_wide),
            _cell(effect.then, effect.now, is_wide=is_wide),
            f"{effect.why} [{effect.code}]" if is_wide else effect.why,
        )
        for effect in shown
    )
    return replace(answer, table=(("SERVICE", "NOW", "THEN", "WHY"), *rows), footer=footer)


def _cell(place: Placement, other: Placement, *, is_wide: bool) -> str:
    addresses = ",".join(_addresses(place)) or "none"
    nodes = _nodes(place)
    is_apart = len({*nodes.values()}) > 1
    if not place.addresses or not (is_wide or is_apart or place.addresses == other.addresses):
        return addresses
    ways = [f"on {','.join(nodes.values()) if is_apart else min(nodes.values())}"] if nodes else []
    if routes := place.bgp.peers:
        peers = sorted({peer for _, node_peers in routes for peer in node_peers})
        way = f"from {name_some(node for node, _ in routes)} to BGPPeer {name_some(peers)}"
        is_partial = families_of(place.addresses) == Family.DUAL and len(place.bgp.versions) == 1
        ways.append(f"{way} (only IPv{min(place.bgp.versions)})" if is_partial else way)
    return f"{addresses} {' and '.join(ways) or 'on no node'}"


def _addresses(place: Placement) -> list[str]:
    return sorted(map(str, place.addresses), key=lambda text: (":" in text, text))


def _nodes(place: Placement) -> dict[str, str]:
    """Return a Service's layer 2 node for each address, ordered like `_addresses`; or nothing."""
    nodes = {str(ip): node for ip, node in place.layer2}
    return {ip: nodes.get(ip, "none") for ip in _addresses(place)} if nodes else {}


def _json(effect: Effect, connections: ConnectionPrediction | None) -> JsonObject:
    return {
        "service": str(effect.key),
        "code": effect.code.value,
        "severity": _MEANINGS[effect.code][0].value,
        "now": _placement_json(effect.now),
        "then": _placement_json(effect.then),
        "why": effect.why,
        "connections": connections.outcome.value if connections else None,
    }


def _placement_json(place: Placement) -> JsonObject:
    addresses = _addresses(place)
    nodes: JsonObject = {str(ip): node for ip, node in sorted(place.layer2, key=str)}
    has_several = len(addresses) > len({":" in address for address in addresses})
    return {
        "addresses": [*addresses],
        "layer2": next((nodes[address] for address in addresses if address in nodes), None),
        **({"layer2ByAddress": nodes} if has_several else {}),
        "bgp": {node: [*peers] for node, peers in place.bgp.peers},
    }
