"""The commands that switch to FerroLB, and back."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.explain import kubectl
from ferrolb.diagnostics.explain.checks.check import may_use_layer2
from ferrolb.diagnostics.explain.migration import releases
from ferrolb.diagnostics.explain.migration.installed import STOP_LABEL, ref_to
from ferrolb.diagnostics.report import advice, command
from ferrolb.diagnostics.snapshot import Release, is_ferrolb, read_program_pod, release_of_image
from ferrolb.model import ObjectRef, array_at, object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.diagnostics.explain.migration.installed import Migration, Workload
    from ferrolb.model import Json

_OPERATOR: Final = "metallb-operator-controller-manager"
_OTHER_KEY: Final = "{} has another gossip key: replace all speakers, with a short outage"
_THEN_START: Final = advice(
    "repeat this check until it prints the command that starts the speakers"
)
_MAX_REVISION_DIGITS: Final = 18


def set_on(what: str, ref: ObjectRef, *words: str) -> str:
    """Return a `kubectl set` command for one object; `what` is the subcommand, such as `image`."""
    where = ("-n", ref.namespace) if ref.namespace else ()
    return command("kubectl", "set", what, *where, f"{ref.kind.lower()}/{ref.name}", *words)


def patch(ref: ObjectRef, content: Json) -> str:
    """Return a `kubectl patch`: a JSON patch for a list, a strategic merge for an object."""
    kind = ("--type=json",) if isinstance(content, list) else ()
    return kubectl.run("patch", ref, *kind, "-p", json.dumps(content, separators=(",", ":")))


def change(workload: Workload, line: str) -> str:
    """Return a command that changes a workload or, if an operator owns it, advice to edit there."""
    return kubectl.edit(workload.owner, "change it for the operator") if workload.owner else line


def to_one_replica(controller: Workload) -> str:
    """Return the command that scales the controller to one replica; "" unless it has several."""
    replicas = object_at(controller.content, "spec").get("replicas")
    has_more = isinstance(replicas, int) and replicas > 1
    return kubectl.run("scale", controller.ref, "--replicas=1") if has_more else ""


def all_at_once(speaker: Workload) -> str:
    """Return the command after which old and new speakers never run together.

    The operator would undo a change of the strategy, so it is told to stop the speakers.
    """
    if speaker.owner:
        return kubectl.patch_spec(speaker.owner, {"nodeSelector": {STOP_LABEL: "true"}})
    strategy: Json = {"rollingUpdate": {"maxUnavailable": "100%"}}
    return kubectl.patch_spec(speaker.ref, {"updateStrategy": strategy})


def start_commands(migration: Migration) -> list[str]:
    """Return the commands that start an operator's speakers, if `all_at_once` has stopped them."""
    return [
        kubectl.patch_spec(speaker.owner, {"nodeSelector": {STOP_LABEL: None}})
        for speaker in migration.speakers
        if speaker.owner and speaker.is_stopped
    ]


def switch_commands(migration: Migration) -> list[str]:
    """Return the commands that replace MetalLB's images."""
    if migration.has_operator:
        images = {program: migration.image_of(program) for program in ("controller", "speaker")}
        switch = _set_in_operator(migration, images)
        return [switch, _THEN_START] if start_commands(migration) else [switch]
    lines = []
    for workload in migration.workloads:
        # in the mode frr, init containers copy files out of the speaker's image
        same = (
            container
            for container in workload.containers
            if text_at(container, "image") == workload.pod.image
        )
        image = migration.image_of(workload.pod.component)
        if not is_ferrolb(workload.pod.image):
            if workload.is_replaced_at_once:
                lines.append(advice(f"all speakers stop at once: first pull {image} on every node"))
            lines.append(
                set_on(
                    "image",
                    workload.ref,
                    *(f"{text_at(container, 'name')}={image}" for container in same),
                )
            )
    return lines + _helm_advice(migration)


def last_metallb(migration: Migration, workload: Workload) -> tuple[int, str] | None:
    """Return the newest revision with MetalLB and its image, if Kubernetes still has one."""
    is_deployment = workload.ref.kind == "Deployment"
    found = []
    for revision in migration.snapshot.own("ReplicaSet" if is_deployment else "ControllerRevision"):
        meta = object_at(revision, "metadata")
        if is_deployment:
            number = text_at(meta, "annotations", "deployment.kubernetes.io/revision")
        else:
            number = str(revision.get("revision"))
        template = object_at(revision.get("data", revision), "spec", "template")
        pod = read_program_pod(template, is_running=True)
        owners = [text_at(owner, "name") for owner in array_at(meta, "ownerReferences")]
        if workload.ref.name in owners and pod and not is_ferrolb(pod.image) and number.isdecimal():
            found.append((int(number[:_MAX_REVISION_DIGITS]), pod.image))
    return max(found, default=None)


def back_commands(
    migration: Migration, former: list[tuple[Workload, tuple[int, str]]]
) -> list[str]:
    """Return the commands that roll controller and speakers back to their MetalLB revisions."""
    if migration.has_operator:
        images = {workload.pod.component: image for workload, (_, image) in former}
        return _operator_rollback_commands(migration, images)
    lines = list(filter(None, map(to_one_replica, migration.controllers)))
    for workload, (number, image) in former:
        release = release_of_image(image)
        if has_other_key(migration, workload, release):
            lines += [advice(_OTHER_KEY.format(release)), all_at_once(workload)]
        target = ("-n", workload.ref.namespace, f"{workload.ref.kind.lower()}/{workload.ref.name}")
        lines.append(command("kubectl", "rollout", "undo", *target, f"--to-revision={number}"))
    return lines + _helm_advice(migration)


def has_other_key(migration: Migration, speaker: Workload, release: Release) -> bool:
    """Return whether a rollout from or to this release would let two nodes answer."""
    return (
        release.lacks(releases.LONG_GOSSIP_KEY)
        and speaker.gossips_during_rollout
        and may_use_layer2(migration.decisions)
    )


def _operator_rollback_commands(migration: Migration, images: Mapping[str, str]) -> list[str]:
    if migration.olm_owner:
        # an image in the Subscription would override those of all later releases
        release = migration.release
        restore = _edit_subscription(migration, "remove CONTROLLER_IMAGE and SPEAKER_IMAGE from")
    else:
        release = release_of_image(images.get("speaker", ""))
        restore = _set_in_operator(migration, images)
    for speaker in migration.speakers:
        if speaker.is_stopped:
            return [restore, _THEN_START]
        if has_other_key(migration, speaker, release):
            stop = f"# {all_at_once(speaker)}"  # not to be pasted by accident
            return [advice(_OTHER_KEY.format(release)), stop, restore, _THEN_START]
    return [restore]


def _edit_subscription(migration: Migration, what: str) -> str:
    namespace = migration.snapshot.installation.namespace
    edit = command("kubectl", "edit", "-n", namespace, "subscriptions.operators.coreos.com")
    return advice(f"{what} spec.config.env: {edit}")


def _helm_advice(migration: Migration) -> list[str]:
    names = {
        text_at(workload.marks, "meta.helm.sh/release-name") for workload in migration.workloads
    }
    return [
        advice(f"before upgrading the Helm release {name}, set the same images in its values")
        for name in sorted(names - {""})
    ]


def _set_in_operator(migration: Migration, images: Mapping[str, str]) -> str:
    variables = [f"{program.upper()}_IMAGE={image}" for program, image in images.items()]
    namespace = migration.snapshot.installation.namespace
    if migration.olm_owner:
        return _edit_subscription(migration, f"set {' and '.join(variables)} in")
    name = ref_to("Deployment", migration.operator).name or _OPERATOR
    return set_on("env", ObjectRef("Deployment", namespace, name), *variables)
