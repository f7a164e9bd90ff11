"""Finds the workloads whose Pods the API server refuses, and the fix for each kind of refusal."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.catalogue import of_admission
from ferrolb.diagnostics.explain.finding import age_s
from ferrolb.diagnostics.explain.installers import InstallMethod, way_of
from ferrolb.diagnostics.explain.refusal_texts import (
    Refusal,
    Refuser,
    read_refusal,
    write_quantity,
)
from ferrolb.diagnostics.explain.settings import place_of_setting, retry_now
from ferrolb.diagnostics.report import advice, command, count_of
from ferrolb.diagnostics.snapshot import program_of
from ferrolb.model import ObjectRef, array_at, object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence
    from fractions import Fraction

    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.snapshot import Snapshot
    from ferrolb.model import Json, JsonObject

ENFORCED_LEVEL: Final = "pod-security.kubernetes.io/enforce"

_REQUIRED_SCC: Final = "openshift.io/required-scc"
_NET_ADMIN_SCC: Final = "ferrolb-net-admin"
_ADMITTING_SCC: Final = {"controller": "nonroot-v2", "speaker": "privileged"}
"""For each program, the narrowest of OpenShift's own SCCs that admits its Pod."""

_POLICIES: Final = frozenset({Refuser.WEBHOOK, Refuser.ADMISSION_POLICY, Refuser.OTHER})
"""The refusers that may object to `NET_ADMIN` alone."""

_FAILURES: Final = frozenset({("FailedCreate", "True"), ("ReplicaSetCreateError", "False")})
"""The reason and status of each condition of a Deployment that quotes a current refusal."""

_ROLLOUT_PAUSE_S: Final = 60.0
"""For how long a new or terminating speaker Pod shows that a rollout is going on."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Shortfall:
    """A Deployment or DaemonSet that lacks Pods, because it could not create them."""

    workload: JsonObject
    ref: ObjectRef
    program: str
    pod: str
    """The subject of the finding's sentence, without its article."""
    missing: int
    refusal: Refusal
    attempt: str
    """A value that differs after the next attempt to create the Pod."""

    @property
    def account(self) -> str:
        return text_at(self.workload, "spec", "template", "spec", "serviceAccountName") or "default"


def refused_pods(snapshot: Snapshot, program: str = "") -> list[Finding]:
    """Return a finding for each workload whose Pod is refused now; `program` selects one kind."""
    shortfalls = [*_of_controller(snapshot), *_of_speakers(snapshot)]
    return [
        _with_last_steps(_finding(one, shortfalls), one)
        for one in shortfalls
        if program in {"", one.program}
    ]


def count_missing_speakers(snapshot: Snapshot) -> int:
    """Return how many nodes should have a speaker's Pod, and could not get one."""
    return sum(one.missing for one in _of_speakers(snapshot))


def admit_privileged_pods(namespace: str) -> str:
    """Return the command that makes Pod Security admit the speakers."""
    ref = ObjectRef("Namespace", "", namespace)
    return kubectl.set_metadata("label", ref, {ENFORCED_LEVEL: "privileged"})


def _of_controller(snapshot: Snapshot) -> Iterator[_Shortfall]:
    for deployment in snapshot.own("Deployment"):
        wanted = _number(deployment, "spec", "replicas", default=1)
        failures = [
            condition
            for condition in array_at(deployment, "status", "conditions")
            if (text_at(condition, "reason"), text_at(condition, "status")) in _FAILURES
        ]
        if wanted and failures and program_of(deployment) == "controller":
            yield _Shortfall(
                workload=deployment,
                ref=_ref(deployment, "Deployment"),
                program="controller",
                pod="controller's Pod",
                missing=max(wanted - _number(deployment, "status", "replicas"), 1),
                refusal=read_refusal(_latest_message(snapshot, deployment, failures[0])),
                attempt=str(_number(deployment, "metadata", "generation")),
            )


def _latest_message(snapshot: Snapshot, deployment: JsonObject, failure: Json) -> str:
    """Return a Deployment's latest refusal. Its condition keeps quoting the first one."""
    name = text_at(deployment, "metadata", "name")
    event = _last_refusal(
        snapshot, "ReplicaSet", lambda about: text_at(about, "name").rpartition("-")[0] == name
    )
    is_later = text_at(event, "lastTimestamp") > text_at(failure, "lastTransitionTime")
    return text_at(event if is_later else failure, "message")


def _last_refusal(
    snapshot: Snapshot, kind: str, is_meant: Callable[[JsonObject], bool]
) -> JsonObject | None:
    """Return the newest `FailedCreate` event whose `involvedObject` passes a test."""
    events = (
        event
        for event in snapshot.warnings.get(kind, ())
        if text_at(event, "reason") == "FailedCreate"
        and is_meant(object_at(event, "involvedObject"))
    )
    return max(events, key=lambda event: text_at(event, "lastTimestamp"), default=None)


def _is_about(workload: JsonObject, about: JsonObject) -> bool:
    """Return whether an event's object is this workload, and not an earlier one of its name."""
    metadata = object_at(workload, "metadata")
    has_its_uid = text_at(about, "uid") in {"", text_at(metadata, "uid")}
    return has_its_uid and text_at(about, "name") == text_at(metadata, "name")


def _of_speakers(snapshot: Snapshot) -> Iterator[_Shortfall]:
    """Yield the DaemonSets that lack Pods outside an ordinary rollout.

    Their status says only how many are missing. The reason is in an event, which may outlive the
    refusal by an hour, or expire during it.
    """
    for daemon_set in snapshot.speaker_workloads:
        ref = _ref(daemon_set, "DaemonSet")
        event = _last_refusal(snapshot, ref.kind, partial(_is_about, daemon_set))
        wanted = _number(daemon_set, "status", "desiredNumberScheduled")
        missing = wanted - _number(daemon_set, "status", "currentNumberScheduled")
        pod = f"speaker's Pod for {missing} of {count_of(wanted, 'node')}"
        # Older versions of Kubernetes write no status until they have created a Pod.
        is_unobserved = not (wanted or _number(daemon_set, "status", "observedGeneration"))
        if event and is_unobserved and not snapshot.installation.speakers:
            missing, pod = len(snapshot.nodes) or 1, "speaker's Pod"
        refused_at = text_at(event, "lastTimestamp")
        if missing > 0 and not _is_rolling_out(snapshot, since=refused_at):
            yield _Shortfall(
                workload=daemon_set,
                ref=ref,
                program="speaker",
                pod=pod,
                missing=missing,
                refusal=read_refusal(text_at(event, "message")),
                attempt=refused_at or "now",
            )


def _is_rolling_out(snapshot: Snapshot, *, since: str) -> bool:
    """Return whether a speaker's Pod has come or gone just now, and later than `since`."""
    pods = snapshot.installation.speakers.values()
    newest = max((pod.replaced_at for pod in pods), default="")
    age = age_s(snapshot, newest)
    return newest > since and age is not None and age < _ROLLOUT_PAUSE_S


def _finding(shortfall: _Shortfall, shortfalls: Sequence[_Shortfall]) -> Finding:
    pod, why, name = shortfall.pod, shortfall.refusal.why, shortfall.refusal.name
    namespace = shortfall.ref.namespace
    match shortfall.refusal.by:
        case Refuser.SCC:
            return _by_scc(shortfall)
        case Refuser.QUOTA | Refuser.QUOTA_WITHOUT_AMOUNT | Refuser.QUOTA_SCOPE:
            return _by_quota(shortfall, shortfalls)
        case Refuser.POD_SECURITY:
            found = of_admission.BY_POD_SECURITY(
                pod=pod, why=why, fix=admit_privileged_pods(namespace)
            )
        case Refuser.LIMIT_RANGE:
            fix = command("kubectl", "describe", "-n", namespace, "limitranges")
            found = of_admission.BY_LIMIT_RANGE(
                pod=pod, why=why, namespace=namespace, place=_resources_of(shortfall), fix=fix
            )
        case Refuser.ACCOUNT:
            fix = command("kubectl", "create", "-n", namespace, "serviceaccount", name)
            found = of_admission.ACCOUNT_MISSING(pod=pod, account=name, fix=fix)
        case Refuser.WEBHOOK | Refuser.SILENT_WEBHOOK:
            kinds = "validatingwebhookconfigurations,mutatingwebhookconfigurations"
            columns = "-o=custom-columns=KIND:.kind,NAME:.metadata.name,WEBHOOKS:.webhooks[*].name"
            is_denied = shortfall.refusal.by is Refuser.WEBHOOK
            found = (of_admission.BY_WEBHOOK if is_denied else of_admission.WEBHOOK_FAILS)(
                pod=pod,
                why=why,
                namespace=namespace,
                name=name,
                fix=command("kubectl", "get", kinds, columns),
            )
        case Refuser.ADMISSION_POLICY:
            binding = ObjectRef("ValidatingAdmissionPolicyBinding", "", name)
            found = of_admission.BY_ADMISSION_POLICY(
                pod=pod, why=why, namespace=namespace, ref=binding
            )
        case Refuser.OTHER:
            fix = kubectl.run("describe", shortfall.ref)
            found = of_admission.POD_REFUSED(pod=pod, why=why, fix=fix)
        case Refuser.UNKNOWN:
            found = of_admission.REASON_EXPIRED(pod=pod)
    return found


def _by_scc(shortfall: _Shortfall) -> Finding:
    pod, why, account = shortfall.pod, shortfall.refusal.why, shortfall.account
    namespace = shortfall.ref.namespace
    annotations = object_at(shortfall.workload, "spec", "template", "metadata", "annotations")
    if scc := shortfall.refusal.name or text_at(annotations, _REQUIRED_SCC):
        place = place_of_setting(shortfall.workload, "podAnnotations", by_operator="annotations")
        if scc == _NET_ADMIN_SCC:
            fix = command("kubectl", "apply", "-f", "deploy/operator-net-admin.yaml")
            return of_admission.BY_NET_ADMIN_SCC(pod=pod, why=why, place=place, fix=fix)
        return of_admission.BY_REQUIRED_SCC(
            pod=pod, why=why, scc=scc, account=account, namespace=namespace, place=place
        )
    scc = _ADMITTING_SCC[shortfall.program]
    fix = command(
        *("kubectl", "create", "-n", namespace, "rolebinding", f"{shortfall.program}-{scc}"),
        f"--clusterrole=system:openshift:scc:{scc}",
        f"--serviceaccount={namespace}:{account}",
    )
    by_way = {
        InstallMethod.CHART: of_admission.BY_SCC_WITH_CHART,
        InstallMethod.MANIFEST: of_admission.BY_SCC_WITH_MANIFEST,
    }
    entry = by_way.get(way_of(shortfall.workload), of_admission.BY_SCC)
    return entry(pod=pod, why=why, scc=scc, account=account, fix=fix)


def _by_quota(shortfall: _Shortfall, shortfalls: Sequence[_Shortfall]) -> Finding:
    refusal = shortfall.refusal
    pod, why, namespace = shortfall.pod, refusal.why, shortfall.ref.namespace
    quota = ObjectRef("ResourceQuota", namespace, refusal.name)
    if refusal.by is Refuser.QUOTA_SCOPE:
        return of_admission.QUOTA_MISSING(pod=pod, why=why, namespace=namespace)
    if refusal.by is Refuser.QUOTA_WITHOUT_AMOUNT:
        return of_admission.QUOTA_NEEDS_RESOURCES(
            pod=pod,
            why=why,
            namespace=namespace,
            resources=" and ".join(refusal.unspecified),
            place=_resources_of(shortfall),
            fix=kubectl.patch_spec(quota, {"hard": dict.fromkeys(refusal.unspecified)}),
        )
    # One command makes room for both programs, or the second would undo the first.
    needed: dict[str, Fraction] = {}
    for one in (one for one in shortfalls if one.refusal.name == refusal.name):
        for resource, (requested, used) in one.refusal.amounts.items():
            needed[resource] = needed.get(resource, used) + requested * one.missing
    hard: JsonObject = {resource: write_quantity(amount) for resource, amount in needed.items()}
    fix = kubectl.patch_spec(quota, {"hard": hard})
    return of_admission.QUOTA_EXCEEDED(pod=pod, why=why, namespace=namespace, fix=fix)


def _resources_of(shortfall: _Shortfall) -> str:
    return place_of_setting(shortfall.workload, "resources", by_operator="resources")


def _with_last_steps(finding: Finding, shortfall: _Shortfall) -> Finding:
    refusal = shortfall.refusal
    is_net_admin = "NET_ADMIN" in refusal.why and refusal.by in _POLICIES
    otherwise = (advice(of_admission.WITHOUT_NET_ADMIN),) if is_net_admin else ()
    retry = retry_now(shortfall.ref, shortfall.attempt)
    return replace(finding, do=(*finding.do, *otherwise, *retry))


def _ref(workload: JsonObject, kind: str) -> ObjectRef:
    metadata = object_at(workload, "metadata")
    return ObjectRef(kind, text_at(metadata, "namespace"), text_at(metadata, "name"))


def _number(workload: JsonObject, part: str, name: str, *, default: int = 0) -> int:
    value = object_at(workload, part).get(name)
    return value if isinstance(value, int) else default
