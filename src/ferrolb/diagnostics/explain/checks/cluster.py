"""Checks for Kubernetes settings and other software that hinder FerroLB, installed or not."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import NodeRule, addresses_of
from ferrolb.decisions.config import PEER_KIND
from ferrolb.diagnostics.explain import segment, texts
from ferrolb.diagnostics.explain.catalogue import Finding, of_bgp, of_cluster, of_layer2, of_nodes
from ferrolb.diagnostics.explain.checks.check import Check, may_use_layer2
from ferrolb.diagnostics.explain.events import contested_status
from ferrolb.diagnostics.explain.exclusions import excluded_by_label, node_obstacle
from ferrolb.diagnostics.explain.finding import group_by_nodes, on_nodes
from ferrolb.diagnostics.explain.refused_pods import (
    ENFORCED_LEVEL,
    admit_privileged_pods,
    refused_pods,
)
from ferrolb.diagnostics.report import Severity, name_some
from ferrolb.diagnostics.snapshot import read_program_pod
from ferrolb.model import Namespace, array_at, is_served, object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.snapshot import Decisions, Snapshot
    from ferrolb.model import Json

_SPEAKER_PORTS: Final = (7946, 9120, 17472)
"""The speakers' host ports in FerroLB's manifest: gossip, metrics and probes."""

_IPVS: Final = re.compile(r"""\bmode["']?:\s*["']?ipvs\b""")
_STRICT_ARP: Final = re.compile(r"""\bstrictARP["']?:\s*(?i:true|yes|on)\b""")
_COMMENT: Final = re.compile(r"#.*")


def _strict_arp(decisions: Decisions) -> Iterator[Finding]:
    """Yield a finding if speakers or kube-proxy's ConfigMap show IPVS without strictARP."""
    if not may_use_layer2(decisions):
        return
    if found := segment.no_strict_arp(decisions, decisions.facts):
        yield found.rated(Severity.ERROR)
    if any(facts.has_ipvs for facts in decisions.facts.values()):
        return
    maps = decisions.snapshot.objects.get("ConfigMap", ())
    files = (
        text_at(value) for config_map in maps for value in object_at(config_map, "data").values()
    )
    text = _COMMENT.sub("", "\n".join(files))
    if _IPVS.search(text) and not _STRICT_ARP.search(text):
        yield of_layer2.NO_STRICT_ARP_CONFIGURED(ref=segment.KUBE_PROXY)


def _nodes(decisions: Decisions) -> Iterator[Finding]:
    """Yield findings for nodes without a network, or if all nodes are excluded.

    The exclude label on some nodes is normal: kubeadm sets it on the control plane.
    """
    faults = (NodeRule.NETWORK_UNAVAILABLE, NodeRule.EXCLUDED_BY_LABEL)
    rules = {node: decisions.view.excluding_rule(node) for node in sorted(decisions.snapshot.nodes)}
    if all(rule in faults for rule in rules.values()):
        for nodes, finding in group_by_nodes(
            (node, node_obstacle(decisions, node)) for node in rules
        ):
            is_label = finding.entry is of_nodes.EXCLUDED and len(nodes) == len(rules)
            found = (
                excluded_by_label(decisions, nodes, of_nodes.ALL_EXCLUDED) if is_label else finding
            )
            yield found.after(f"no node may announce: on {name_some(nodes)}")
        return
    cut_off = (node for node, rule in rules.items() if rule is NodeRule.NETWORK_UNAVAILABLE)
    for finding in on_nodes((node, node_obstacle(decisions, node)) for node in cut_off):
        yield finding.rated(Severity.WARNING)


def _pod_security(decisions: Decisions) -> Iterator[Finding]:
    """Yield a finding if the namespace's Pod Security level rejects the speakers.

    Without a label the API server's default applies, which shows only in a rejected Pod.
    """
    if decisions.has_no_speakers:
        return
    snapshot = decisions.snapshot
    name = snapshot.installation.namespace
    level = _enforced_level(snapshot)
    if not level and not snapshot.installation.speakers:
        messages = (
            text_at(event, "message")
            for event in snapshot.own("Event")
            if text_at(event, "involvedObject", "name").endswith("speaker")
        )
        level = next(filter(None, map(texts.violated_level_in, messages)), "")
    is_told = any(found.code == of_cluster.POD_SECURITY.code for found in refused_pods(snapshot))
    if level not in {"", "privileged"} and not is_told:
        yield of_cluster.POD_SECURITY(namespace=name, level=level, fix=admit_privileged_pods(name))


def unknown_pod_security(snapshot: Snapshot) -> str:
    """Return a note that the Pod Security level is unknown; "" if a label or Pod shows it."""
    if _enforced_level(snapshot) or snapshot.installation.speakers:
        return ""
    return (
        "whether the cluster's default for Pod Security admits speakers; the label "
        f"{ENFORCED_LEVEL}=privileged on their namespace admits them"
    )


def _enforced_level(snapshot: Snapshot) -> str:
    labels = snapshot.namespaces.get(Namespace(snapshot.installation.namespace), {})
    return labels.get(ENFORCED_LEVEL, "")


def _host_ports(decisions: Decisions) -> Iterator[Finding]:
    speakers = decisions.snapshot.installation.speakers.values()
    if speakers and all(pod.is_ready for pod in speakers):
        return
    for name, pod, container in _daemons(decisions):
        field = "containerPort" if object_at(pod).get("hostNetwork") else "hostPort"
        used = [object_at(port).get(field) for port in array_at(container, "ports")]
        if ports := [port for port in _SPEAKER_PORTS if port in used]:
            yield of_cluster.HOST_PORT_IN_USE(name=name, ports=ports)


def running_load_balancer(decisions: Decisions) -> Finding | None:
    """Return a finding if a DaemonSet of ServiceLB or kube-vip serves Services without a class."""
    for name, _, container in _daemons(decisions):
        image = text_at(container, "image")
        variables = {
            text_at(variable, "name"): text_at(variable, "value")
            for variable in array_at(container, "env")
        }
        serves_all = (
            variables.get("svc_enable") == "true" and variables.get("lb_class_only") != "true"
        )
        if "klipper-lb" in image:
            return of_cluster.SERVICE_LB()
        if "kube-vip" in image and serves_all:
            return of_cluster.KUBE_VIP(name=name)
    return None


def _other_load_balancer(decisions: Decisions) -> Iterator[Finding]:
    if not is_served(None, decisions.snapshot.installation.lb_class):
        return
    if found := running_load_balancer(decisions):
        yield found
        return
    foreign = [
        key
        for key, service in decisions.snapshot.services.items()
        if service.ingress
        and service.is_load_balancer
        and decisions.view.handles(service)
        and not (service.allocated_from or service.legacy_pool_mark)
        and not contested_status(decisions.snapshot, service)
        and not ((ips := addresses_of(service)) and decisions.view.index.pool_of(ips))
    ]
    if foreign:
        yield of_cluster.FOREIGN_ADDRESSES(service=sorted(foreign))


def _other_bgp_program(decisions: Decisions) -> Iterator[Finding]:
    """Yield a finding if another BGP program may be the reason why sessions are not up."""
    nodes = [
        node
        for node, facts in decisions.facts.items()
        if facts.has_other_bgp_listener
        and any(session.failure and not session.has_rival for session in facts.sessions)
    ]
    suspects = [f"a program on {node}" for node in nodes]
    if not decisions.facts and decisions.snapshot.own(PEER_KIND):
        suspects = [
            f"DaemonSet {name}"
            for name, _, container in _daemons(decisions)
            if "-bird-ready" in array_at(container, "readinessProbe", "exec", "command")
            or "--run-router=true" in array_at(container, "args")
        ]
    if suspects:
        yield of_bgp.OTHER_BGP_PROGRAM(program=suspects[0], node=nodes)


def _daemons(decisions: Decisions) -> Iterator[tuple[str, Json, Json]]:
    """Yield (DaemonSet's name, Pod spec, container) for all containers but the speakers'."""
    for obj in decisions.snapshot.objects.get("DaemonSet", ()):
        template = object_at(obj, "spec", "template")
        own = read_program_pod(template, is_running=False)
        if own is None or own.component != "speaker":
            name = f"{text_at(obj, 'metadata', 'namespace')}/{text_at(obj, 'metadata', 'name')}"
            for container in array_at(template, "spec", "containers"):
                yield name, template["spec"], container


STRICT_ARP: Final = Check("strictARP", _strict_arp)

CLUSTER: Final = (
    Check("nodes", _nodes, ("Node",)),
    Check("Pod Security", _pod_security, ("Namespace",)),
    Check("host ports", _host_ports, ("DaemonSet",)),
    Check("other load balancers", _other_load_balancer),
    Check("other BGP programs", _other_bgp_program, (PEER_KIND,), needs_installation=True),
)
