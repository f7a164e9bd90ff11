"""The import hook that gives modules and classes the names that they had in earlier releases."""

from __future__ import annotations

from functools import partial
from importlib.machinery import PathFinder, SourceFileLoader
from pkgutil import resolve_name
from typing import TYPE_CHECKING, Final, override

if TYPE_CHECKING:
    from collections.abc import Sequence
    from importlib.machinery import ModuleSpec
    from types import ModuleType

OLD_NAMES: Final = {
    "ferrolb.decisions.announce.LateClaims": "ferrolb._compat.succession:LateClaims",
    "ferrolb.decisions.announce.Rival": "ferrolb._compat.succession:Rival",
    "ferrolb.decisions.announce.Silences": "ferrolb.decisions.announce:WarningDelays",
    "ferrolb.decisions.announce.Standing": "ferrolb.decisions.announce:Eligibility",
    "ferrolb.decisions.announce.Succession": "ferrolb._compat.succession:Succession",
    "ferrolb.decisions.config.handler_condition": "ferrolb._compat.conditions:handler_condition",
    "ferrolb.decisions.config.unknown_condition": "ferrolb._compat.conditions:unknown_condition",
    "ferrolb.model.find_old_name": "ferrolb._compat.names:find_old_name",
    "ferrolb.protocols.arp_ndp.Inquiry": "ferrolb._compat.succession:AddressProbe",
    "ferrolb.platform.kube.L2StatusContent": "ferrolb.platform.kube:ServiceStatusContent",
    "ferrolb.platform.kube.L2StatusLabels": "ferrolb.platform.kube:ServiceStatusLabels",
    "ferrolb.platform.kube.L2StatusMeta": "ferrolb.platform.kube:ServiceStatusMeta",
    "ferrolb.platform.kube.L2StatusObject": "ferrolb.platform.kube:ServiceStatusObject",
    "ferrolb.platform.kube.L2StatusWriter": "ferrolb.platform.kube:ServiceStatusWriter",
    "ferrolb.platform.net.Link": "ferrolb.platform.net:KernelInterface",
    "ferrolb.platform.net.LinkMonitor": "ferrolb.platform.net:InterfaceMonitor",
    "ferrolb.platform.runtime.SilenceTeller": "ferrolb.platform.runtime:UnannouncedWarner",
    "ferrolb.platform.runtime.settle": "ferrolb.platform.runtime:freeze_loaded_objects",
    **{
        f"ferrolb.{path}": f"ferrolb._compat.functions:{path.rpartition('.')[2]}"
        for path in (
            "decisions.announce.explain_unannounced",
            "decisions.announce.merge_routes",
            "decisions.election.MARK_WATCHING",
            "decisions.election.is_watching",
            "decisions.election.without_interfaces",
            "platform.kube.find_owner",
        )
    },
}
"""Maps each renamed class or function's old dotted name to its current module and name."""

OLD_METHODS: Final = {
    "ferrolb.decisions.announce.former.Former": {"beside": "with_deletions", "says": "matches"},
    "ferrolb.decisions.announce.unannounced.WarningDelays": {"judge": "update"},
    "ferrolb.decisions.announce.view.View": {
        "refuses_shared": "ferrolb._compat.methods:refuses_shared",
        "standing": "eligibility",
    },
    "ferrolb.decisions.assign.engine.Engine": {"settle": "on_status_written"},
    "ferrolb.decisions.ipam.allocator.Allocator": {
        "allocate_additional": "ferrolb._compat.methods:allocate_additional",
        "hold": "hold_frozen",
    },
    "ferrolb.protocols.gossip.membership.Membership": {"attend": "ferrolb._compat.methods:attend"},
    "ferrolb.platform.net.frames.FrameDriver": {
        name: f"ferrolb._compat.probes:{name}" for name in ("ask", "challenge", "probe", "search")
    },
    "ferrolb.platform.net.monitor.InterfaceMonitor": {"links": "by_index"},
    "ferrolb.protocols.arp_ndp.announcer.Announcer": {
        name: f"ferrolb._compat.probes:{name}"
        for name in (
            "await_owner",
            "challenges",
            "forget_owner",
            "probes",
            "questions",
            "searches",
            "seek",
        )
    },
}
"""For each class, the old and the current name of its renamed methods, or a function's path."""

OLD_FIELDS: Final = {"ferrolb.decisions.announce.view.View": "ferrolb._compat.view:add_is_mixed"}
"""For each class that has lost a field, the function that adds a substitute to it."""

_MODULES: Final = frozenset(
    path.rpartition(".")[0] for path in (*OLD_NAMES, *OLD_METHODS, *OLD_FIELDS)
)


def find_old_name(package: str, name: str) -> object:
    """Return a renamed class or function by its old name; for a package's `__getattr__`.

    Raises:
        AttributeError: the package never had that name.
    """
    new = OLD_NAMES.get(f"{package}.{name}")
    if new is None:
        raise AttributeError(f"module {package!r} has no attribute {name!r}")
    return resolve_name(new)


class _OldNamesLoader(SourceFileLoader):
    """Loads a module as usual, and then adds its old names and its classes' old methods."""

    @override
    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        vars(module).setdefault("__getattr__", partial(find_old_name, self.name))
        for path, methods in OLD_METHODS.items():
            parent, _, name = path.rpartition(".")
            if parent == self.name:
                cls = getattr(module, name)
                for old, new in methods.items():
                    setattr(cls, old, resolve_name(new) if ":" in new else getattr(cls, new))
        for path, function in OLD_FIELDS.items():
            parent, _, name = path.rpartition(".")
            if parent == self.name:
                resolve_name(function)(getattr(module, name))


class OldNamesFinder:
    """Finds the modules that have old names, and leaves all others to the usual finders."""

    def find_spec(
        self, name: str, path: Sequence[str] | None, _target: object = None
    ) -> ModuleSpec | None:
        """Return the module's usual spec, with a loader that adds the old names."""
        spec = PathFinder.find_spec(name, path) if name in _MODULES else None
        if spec is not None and isinstance(spec.loader, SourceFileLoader):
            spec.loader = _OldNamesLoader(name, spec.loader.path)
        return spec
