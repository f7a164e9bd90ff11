"""Released names of classes, functions and methods that were renamed; they keep working."""

from __future__ import annotations

from pkgutil import resolve_name
from typing import Final, TypeVar

_Class = TypeVar("_Class", bound=type)

OLD_NAMES: Final = {
    "ferrolb.decisions.announce.LateClaims": "ferrolb.decisions.succession:LateClaims",
    "ferrolb.decisions.announce.Rival": "ferrolb.decisions.succession:Rival",
    "ferrolb.decisions.announce.Silences": "ferrolb.decisions.announce:WarningDelays",
    "ferrolb.decisions.announce.Succession": "ferrolb.decisions.succession:Succession",
    "ferrolb.protocols.arp_ndp.Inquiry": "ferrolb.decisions.succession:AddressProbe",
    "ferrolb.platform.kube.L2StatusContent": "ferrolb.platform.kube:ServiceStatusContent",
    "ferrolb.platform.kube.L2StatusLabels": "ferrolb.platform.kube:ServiceStatusLabels",
    "ferrolb.platform.kube.L2StatusMeta": "ferrolb.platform.kube:ServiceStatusMeta",
    "ferrolb.platform.kube.L2StatusObject": "ferrolb.platform.kube:ServiceStatusObject",
    "ferrolb.platform.kube.L2StatusWriter": "ferrolb.platform.kube:ServiceStatusWriter",
    "ferrolb.platform.runtime.SilenceTeller": "ferrolb.platform.runtime:UnannouncedWarner",
    "ferrolb.platform.runtime.settle": "ferrolb.platform.runtime:freeze_loaded_objects",
}
"""Maps each renamed class or function's old dotted name to its current module and name."""

OLD_METHODS: Final = {
    "ferrolb.decisions.announce.unannounced.WarningDelays": {"judge": "update"},
    "ferrolb.decisions.assign.engine.Engine": {"settle": "on_status_written"},
    "ferrolb.decisions.ipam.allocator.Allocator": {"hold": "hold_frozen"},
    "ferrolb.platform.net.frames.FrameDriver": {
        "ask": "probe_held",
        "challenge": "probe_unicast",
        "search": "probe_unheld",
    },
    "ferrolb.protocols.arp_ndp.announcer.Announcer": {
        "challenges": "probes_unicast",
        "questions": "probes_held",
        "searches": "probes_unheld",
    },
}
"""For each class, the old and the current name of its renamed methods."""


def with_old_methods(cls: _Class) -> _Class:
    """Decorate a class so that it also has the method names that `OLD_METHODS` lists for it."""
    for old, new in OLD_METHODS[f"{cls.__module__}.{cls.__name__}"].items():
        setattr(cls, old, getattr(cls, new))
    return cls


def find_old_name(package: str, name: str) -> object:
    """Return a renamed class or function by its old name; for a package's `__getattr__`.

    Raises:
        AttributeError: the package never had that name.
    """
    new = OLD_NAMES.get(f"{package}.{name}")
    if new is None:
        raise AttributeError(f"module {package!r} has no attribute {name!r}")
    return resolve_name(new)
