"""Whether admission would refuse the speakers' `NET_ADMIN`, judged by dry runs of their Pod."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.explain.catalogue import of_admission
from ferrolb.diagnostics.explain.refusal_texts import Refuser, read_refusal
from ferrolb.diagnostics.explain.settings import has_operator
from ferrolb.diagnostics.snapshot import program_of
from ferrolb.model import array_at, object_at, text_at

if TYPE_CHECKING:
    from ferrolb.diagnostics.explain.catalogue import Finding
    from ferrolb.diagnostics.snapshot import Snapshot
    from ferrolb.model import Json, JsonObject

_CAPABILITY: Final = "NET_ADMIN"
_TURNED_OFF: Final = ("--keep-connections=false", "--no-keep-connections")

_NOT_THE_CAUSE: Final = frozenset({Refuser.POD_SECURITY, Refuser.SCC})
"""No level of Pod Security admits a speaker but not the capability, and our SCC comes with it."""

_FIRST_TEMPLATE: Final[JsonObject] = {
    "metadata": {"labels": {"app": "metallb", "component": "speaker"}},
    "spec": {
        "hostNetwork": True,
        "containers": [
            {
                "name": "speaker",
                "image": "localhost/ferrolb:preflight",
                "resources": {
                    "requests": {"cpu": "100m", "memory": "64Mi"},
                    "limits": {"memory": "512Mi"},
                },
                "securityContext": {
                    "allowPrivilegeEscalation": False,
                    "readOnlyRootFilesystem": True,
                    "capabilities": {"drop": ["ALL"], "add": ["NET_RAW"]},
                },
            }
        ],
    },
}
"""Stands for the speaker before an installation, with the fields that policies usually judge."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NetAdminTrial:
    """The API server's answers to dry runs of a speaker's Pod; "" if it has admitted the Pod."""

    namespace: str
    with_it: str
    without_it: str = ""

    def finding(self) -> Finding | None:
        """Return a finding if the capability is a reason for the refusal."""
        refusal = read_refusal(self.with_it)
        is_named = _CAPABILITY in self.with_it and _CAPABILITY not in self.without_it
        if not self.with_it or refusal.by in _NOT_THE_CAUSE or (self.without_it and not is_named):
            return None
        return of_admission.NET_ADMIN_REFUSED(namespace=self.namespace, why=refusal.why)


def needs_trial(snapshot: Snapshot) -> bool:
    """Return whether an installation or upgrade would give the speakers a capability they lack."""
    template = _template(snapshot)
    if has_operator(snapshot) or (template is _FIRST_TEMPLATE and snapshot.installation.speakers):
        return False
    return not any(
        _CAPABILITY in _added(one) or any(flag in array_at(one, "args") for flag in _TURNED_OFF)
        for one in array_at(template, "spec", "containers")
        if _is_speaker(one)
    )


def trial_pod(snapshot: Snapshot, *, has_net_admin: bool) -> JsonObject:
    """Return a speaker's Pod, as like the installed ones as possible."""
    template = _template(snapshot)
    containers: list[Json] = [
        _with_net_admin(object_at(one)) if has_net_admin and _is_speaker(one) else one
        for one in array_at(template, "spec", "containers")
    ]
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": object_at(template, "metadata") | {"generateName": "speaker-"},
        "spec": object_at(template, "spec") | {"containers": containers},
    }


def _template(snapshot: Snapshot) -> JsonObject:
    workloads = (*snapshot.speaker_workloads, *snapshot.own("DaemonSet"))
    speakers = (one for one in workloads if program_of(one) == "speaker")
    return next((object_at(one, "spec", "template") for one in speakers), _FIRST_TEMPLATE)


def _is_speaker(container: Json) -> bool:
    return text_at(container, "name") == "speaker"


def _added(container: Json) -> list[Json]:
    return [*array_at(container, "securityContext", "capabilities", "add")]


def _with_net_admin(container: JsonObject) -> JsonObject:
    context = object_at(container, "securityContext")
    capabilities = object_at(context, "capabilities") | {"add": [*_added(container), _CAPABILITY]}
    return container | {"securityContext": context | {"capabilities": capabilities}}
