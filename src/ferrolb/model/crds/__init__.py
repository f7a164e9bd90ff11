"""The CustomResourceDefinitions, as package data: one YAML file for each.

These files are the source; `deploy/crds/` holds generated copies of them. Nothing but the files
and their reading belongs here.

Field types, ranges, defaults, columns and validation rules are MetalLB's, so that every object that
MetalLB accepts is accepted here. We add no limits, not even to lower a CEL rule's estimated cost.
`decisions.config` reports the mistakes that the schema lets through.

AddressPool and BGPPeer have the conversion strategy `None`. Both versions of AddressPool have the
same fields. A BGPPeer keeps the fields that both of its versions have; converting the others would
need a webhook.
"""

from __future__ import annotations

from importlib.resources import files
from typing import Final

import yaml

from ferrolb.model.json import JsonObject

_SUFFIX: Final = ".yaml"


def crd_names() -> tuple[str, ...]:
    """Return the names of all definitions (`ipaddresspools.metallb.io`, ...), sorted."""
    entries = (entry.name for entry in files(__name__).iterdir())
    return tuple(sorted(name.removesuffix(_SUFFIX) for name in entries if name.endswith(_SUFFIX)))


def crd_text(name: str) -> str:
    """Return the YAML text of one definition.

    Raises:
        KeyError: there is no definition of that name.
    """
    if name not in crd_names():
        raise KeyError(name)
    return files(__name__).joinpath(name + _SUFFIX).read_text(encoding="utf-8")


def load_crds() -> tuple[JsonObject, ...]:
    """Return all definitions, in name order; the caller owns the objects."""
    return tuple(yaml.load(crd_text(name), Loader=yaml.CSafeLoader) for name in crd_names())


__all__ = ["JsonObject", "crd_names", "crd_text", "load_crds"]
