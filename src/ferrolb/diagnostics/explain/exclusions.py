"""Explains which labels, selectors or missing endpoints keep nodes from announcing a Service."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING, Final, cast

from ferrolb.decisions.announce import NodeRule
from ferrolb.decisions.config import L2_ADVERTISEMENT_KIND, PEER_KIND
from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.backends import about_backends
from ferrolb.diagnostics.explain.catalogue import (
    Entry,
    Finding,
    of_admission,
    of_bgp,
    of_node_values,
    of_nodes,
    of_pools,
    of_programs,
    of_services,
)
from ferrolb.diagnostics.explain.configuration import advertisements_for
from ferrolb.diagnostics.explain.edits import Edit, offer
from ferrolb.diagnostics.explain.finding import by_nodes
from ferrolb.diagnostics.explain.more_nodes import add_nodes, add_suited_nodes, would_draw_traffic
from ferrolb.diagnostics.explain.programs import speaker_problem
from ferrolb.diagnostics.report import command, name_some
from ferrolb.model import (
    EXCLUDE_LABEL,
    Endpoints,
    LabelSelector,
    NodeName,
    ObjectRef,
    PoolName,
    Service,
    ServiceKey,
)

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ferrolb.diagnostics.snapshot import Decisions, Snapshot

_FAULTS: Final = (
    of_programs.SPEAKER_STOPPED.code,
    of_admission.POD_REFUSED.code,
    of_admission.BY_POD_SECURITY.code,
    of_nodes.NETWORK_UNAVAILABLE.code,
)

_IF_NONE_IS_SELECTED: Final = {
    of_nodes.NOT_SELECTED: of_nodes.NONE_SELECTED,
    of_bgp.PEER_NOT_SELECTING: of_bgp.PEER_SELECTS_NONE,
}


def node_obstacle(decisions: Decisions, node: NodeName) -> Finding | None:
    """Return what keeps a node from announcing any Service."""
    rule = decisions.view.excluding_rule(node)
    if rule is NodeRule.EXCLUDED_BY_LABEL:
        return excluded_by_label(decisions, [node], of_nodes.EXCLUDED)
    if rule is NodeRule.NETWORK_UNAVAILABLE:
        return of_nodes.NETWORK_UNAVAILABLE(
            node=node, fix=kubectl.run("describe", ObjectRef("Node", "", node))
        )
    return speaker_problem(decisions, node)


def excluded_by_label(decisions: Decisions, nodes: Sequence[str], entry: Entry) -> Finding:
    """Return a finding for nodes with the exclude label, with a command that removes it."""
    snapshot = decisions.snapshot
    is_all = len(nodes) == len(snapshot.nodes)
    targets = ["nodes", "--all"] if is_all else [f"node/{node}" for node in nodes]
    # MetalLB's controller does not start with --ignore-exclude-lb
    programs = "the speakers" if snapshot.installation.is_metallb else "controller and speakers"
    fix = command("kubectl", "label", *targets, f"{EXCLUDE_LABEL}-")
    return entry(node=list(nodes), label=EXCLUDE_LABEL, programs=programs, fix=fix)


def not_selected(
    decisions: Decisions,
    nodes: Sequence[NodeName],
    ref: ObjectRef,
    entry: Entry = of_nodes.NOT_SELECTED,
) -> Finding:
    """Return the finding that nodeSelectors leave out nodes, with a command that adds them."""
    return entry(node=list(nodes), ref=ref, fix=add_nodes(decisions, ref, nodes))


def endpoint_obstacle(decisions: Decisions, service: Service, node: NodeName) -> Finding:
    """Return whose missing endpoint rules out a node: the Service's own, or a sharer's."""
    snapshot = decisions.snapshot
    own = snapshot.endpoints.get(service.key)
    if own and node in own.portless:
        return of_nodes.POD_WITHOUT_PORT()
    suits = not snapshot.services.get(service.key, service).is_local or (own and node in own.nodes)
    entry = of_nodes.NO_ENDPOINT_OF_SHARER if suits else of_nodes.NO_LOCAL_ENDPOINT
    return entry(service=service.key)


def no_endpoint(snapshot: Snapshot, service: Service) -> Finding:
    """Return the finding that the Service has no ready endpoint."""
    listed = snapshot.endpoints.get(service.key, Endpoints()).as_listed
    if listed and listed.has_usable:
        found = about_backends(snapshot, service)
        named = (each for each in found if each.entry is of_services.NO_TARGET_PORT)
        return next(named, of_services.NO_PORT_IN_SLICES(service=service.key))
    pods = snapshot.backends[service.key].pods if service.key in snapshot.backends else ()
    if unready := [pod for pod in pods if pod.is_unready]:
        pod = min(unready, key=lambda each: (not each.waiting, each.name))
        container, reason = next(iter(pod.waiting), ("", ""))
        ref = ObjectRef("Pod", service.key.namespace, pod.name)
        return of_services.NO_READY_POD(
            service=service.key,
            pod=pod.name,
            why=f" ({reason})" if reason else "",
            fix=kubectl.inspect_pod(ref, container=container, problem=reason),
        )
    selector = ",".join(f"{key}={value}" for key, value in service.selector)
    listing = ("kubectl", "get", "-n", service.key.namespace)
    if not selector:
        label = f"kubernetes.io/service-name={service.key.name}"
        fix = command(*listing, "endpointslices", "-l", label)
        return of_services.NO_SELECTOR(service=service.key, fix=fix)
    fix = command(*listing, "pods", "--show-labels")
    return of_services.NO_ENDPOINT(service=service.key, selector=selector, fix=fix)


def service_not_selected(
    decisions: Decisions,
    service: Service,
    *,
    pool: PoolName,
    ref: ObjectRef,
    selectors: Sequence[LabelSelector],
) -> Finding:
    """Return the finding that an advertisement's serviceSelectors leave out the Service."""
    edit = Edit(decisions.snapshot.services[service.key])
    edit = edit.labelled(kubectl.labels_to_add(selectors, service.labels))
    if len(advertisements_for(decisions, pool)) > 1:
        edit = edit.with_side_effect(
            f"exposes it through {ref.kind} {ref.name}, one of several advertisements for its pool"
        )
    return of_pools.SERVICE_NOT_SELECTED(
        service=service.key, ref=ref, selectors=selectors, fix=offer(decisions, edit)
    )


def no_node(
    decisions: Decisions, excluded: Mapping[NodeName, Finding], pod_nodes: frozenset[NodeName]
) -> Finding:
    """Return the main reason why no node may announce; `pod_nodes` are the nodes with endpoints."""
    if not excluded:
        return of_nodes.NO_NODE()
    counts = Counter(finding.code for finding in excluded.values())
    # faults come before what an administrator may have chosen
    order = {
        of_bgp.NO_PEER.code: 2,
        of_node_values.MISSING.code: 2,
        of_nodes.NO_LOCAL_ENDPOINT.code: 1,
        of_nodes.NOT_SELECTED.code: -1,
    }
    faults = dict.fromkeys(_FAULTS, 1)
    if any(excluded[node].code in faults for node in pod_nodes & excluded.keys()):
        order = faults
    code = max(counts, key=lambda code: (order.get(code, 0), counts[code]))
    nodes = sorted(node for node, finding in excluded.items() if finding.code == code)
    found = excluded[min(nodes, key=lambda node: node not in pod_nodes)]
    if found.entry is of_nodes.NO_LOCAL_ENDPOINT:
        service = decisions.snapshot.services[cast("ServiceKey", found.values["service"])]
        fix = offer(decisions, Edit(service).without_local())
        found = of_nodes.NO_LOCAL_ENDPOINTS(service=service.key, fix=fix)
    else:
        is_only_cause = counts.keys() <= {code, of_nodes.NOT_SELECTED.code}
        found = _extend_to_nodes(decisions, found, nodes, is_only_cause=is_only_cause)
        found = found.after(f"no node may announce it: on {name_some(nodes)}")
    return replace(found, causes=by_nodes(excluded)) if len(counts) > 1 else found


def _extend_to_nodes(
    decisions: Decisions, found: Finding, nodes: list[NodeName], *, is_only_cause: bool
) -> Finding:
    """Extend a finding on why one node may not announce, so that its fix covers all `nodes`.

    If a label or selector rules out every node, that cannot be intended, so the suggested fix
    carries a warning only if it also affects other pools or routers.
    """
    if found.entry is of_nodes.EXCLUDED:
        is_harmless = is_only_cause and not would_draw_traffic(decisions, nodes)
        entry = of_nodes.ALL_EXCLUDED if is_harmless else of_nodes.EXCLUDED
        return excluded_by_label(decisions, nodes, entry)
    if found.entry not in _IF_NONE_IS_SELECTED:
        return found
    ref = cast("ObjectRef", found.values["ref"])
    if _selects_a_node(decisions, ref):
        return not_selected(decisions, nodes, ref, found.entry)
    speakers = sorted(decisions.running_speakers) or nodes
    fix = add_suited_nodes(decisions, ref, speakers)
    return _IF_NONE_IS_SELECTED[found.entry](node=speakers, ref=ref, fix=fix)


def _selects_a_node(decisions: Decisions, ref: ObjectRef) -> bool:
    if ref.kind == L2_ADVERTISEMENT_KIND:
        advertisements = (
            advertisement
            for of_pool in decisions.view.advertisements.values()
            for advertisement in of_pool
        )
        return any(
            advertisement.name == ref.name and advertisement.nodes
            for advertisement in advertisements
        )
    configs = map(decisions.bgp, decisions.snapshot.nodes)
    if ref.kind == PEER_KIND:
        return any(peer.name == ref.name for config in configs for peer in config.wanted_peers)
    return any(
        advertisement.name == ref.name
        for config in configs
        for of_pool in config.by_pool.values()
        for advertisement in of_pool
    )
