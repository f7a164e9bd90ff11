"""Names that packages exported under another one before; they stay importable."""

from __future__ import annotations

from pkgutil import resolve_name
from typing import Final

OLD_NAMES: Final = {
    "ferrolb.decisions.announce.LateClaims": "ferrolb.decisions.succession:LateClaims",
    "ferrolb.decisions.announce.Rival": "ferrolb.decisions.succession:Rival",
    "ferrolb.decisions.announce.Silences": "ferrolb.decisions.announce:WarningDelays",
    "ferrolb.decisions.announce.Succession": "ferrolb.decisions.succession:Succession",
    "ferrolb.protocols.arp_ndp.Inquiry": "ferrolb.decisions.succession:AddressProbe",
    "ferrolb.platform.runtime.SilenceTeller": "ferrolb.platform.runtime:UnannouncedWarner",
    "ferrolb.platform.runtime.settle": "ferrolb.platform.runtime:freeze_loaded_objects",
}
"""The old name, with its package, and today's module and name."""


def find_old_name(package: str, name: str) -> object:
    """Return what an old name stands for; for the `__getattr__` of a package.

    Raises:
        AttributeError: the package never had that name.
    """
    new = OLD_NAMES.get(f"{package}.{name}")
    if new is None:
        raise AttributeError(f"module {package!r} has no attribute {name!r}")
    return resolve_name(new)
