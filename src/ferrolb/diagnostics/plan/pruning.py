"""Finds the objects that Helm, Flux or Argo CD would delete, because the new files lack them.

Rendered files do not say which release they are for. The live objects that they replace do.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.explain import Installer, installer_of
from ferrolb.diagnostics.forecast import Target
from ferrolb.diagnostics.report import Cause, Severity
from ferrolb.model import ServiceKey, array_at, text_at

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from ferrolb.diagnostics.snapshot import Snapshot
    from ferrolb.model import JsonObject

OMITTED: Final = "omitted"

_CONFIGURATION: Final = (
    *("L2Advertisement", "BGPAdvertisement", "IPAddressPool", "AddressPool"),
    *("BGPPeer", "BFDProfile", "Community"),
)
"""The kinds in an order in which the webhooks let them be deleted."""

type Release = tuple[Installer, str]
"""An installer and its namespace, as far as objects tell it. Names repeat across namespaces."""

_RELEASE_NAMESPACES: Final = (
    ("labels", "helm.toolkit.fluxcd.io/namespace"),
    ("labels", "kustomize.toolkit.fluxcd.io/namespace"),
    ("annotations", "meta.helm.sh/release-namespace"),
)


def releases_of(snapshot: Snapshot, targets: Collection[Target]) -> set[Release]:
    """Return the releases to which the live versions of these objects belong."""
    keys = (ServiceKey(*target[1:]) for target in targets if target.kind == "Service")
    live = [
        *(snapshot.service_objects[key] for key in keys if key in snapshot.services),
        *(
            obj
            for kind in (*_CONFIGURATION, "Deployment")
            for obj in snapshot.objects.get(kind, ())
            if Target.of(kind, obj) in targets
        ),
    ]
    return {*filter(None, map(_release_of, live))}


def omitted_from(
    snapshot: Snapshot, releases: Collection[Release], *, listed: Collection[Target]
) -> dict[Target, Installer]:
    """Return the releases' other objects that matter to a plan, except those marked to be kept."""
    if not releases:
        return {}
    services = (
        (Target("Service", *key), snapshot.service_objects[key])
        for key, service in sorted(snapshot.services.items())
        if service.is_load_balancer and Target("Service", *key) not in listed
    )
    others = ((Target.of(kind, obj), obj) for kind in _CONFIGURATION for obj in snapshot.own(kind))
    return {
        target: release[0]
        for found in (services, others)
        for target, obj in found
        if (release := _release_of(obj))
        and release in releases
        and target not in listed
        and release[0].may_delete(obj)
    }


def omission_warnings(omitted: Mapping[Target, Installer]) -> Iterator[Cause]:
    """Yield a warning for each release, for a plan that does not prune."""
    for installer in dict.fromkeys(omitted.values()):
        own = (target for target in omitted if omitted[target] == installer)
        names = ", ".join(map(str, sorted(own, key=lambda target: target.kind == "Service")))
        text = f"if these are all its files, use --prune. They lack {names}"
        yield Cause(str(installer).removeprefix("the "), text, OMITTED, severity=Severity.WARNING)


def _release_of(obj: JsonObject) -> Release | None:
    """A controller may copy its object's marks to a Service that it makes, as for a Gateway."""
    installer = installer_of(obj)
    if installer is None or array_at(obj, "metadata", "ownerReferences"):
        return None
    namespaces = (text_at(obj, "metadata", *path) for path in _RELEASE_NAMESPACES)
    return installer, next(filter(None, namespaces), "")
