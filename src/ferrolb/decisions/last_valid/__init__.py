"""Chooses the last valid version of each configuration object, and carries it beyond a process.

The controller saves the versions in a Secret, from which all programs start. Only it writes there,
so no node can forge configuration for the others. Each speaker reports the versions that it uses
in place of invalid objects, and whether it would find them again after a restart.

A version is written like the custom resource, and read by the same parser. So the stored form does
not depend on internal types, and nothing is restored that would not be valid as an object.
"""

from __future__ import annotations

__lazy_modules__ = [  # only for the controller
    "ferrolb.decisions.last_valid.keeper",
]

from ferrolb.decisions.last_valid.in_force import InForce
from ferrolb.decisions.last_valid.keeper import Keeper
from ferrolb.decisions.last_valid.reports import (
    EARLIER_CONDITION,
    UNSAVED_CONDITION,
    EarlierVersion,
    earlier_condition,
    earlier_versions,
    read_earlier_versions,
    read_unsaved,
    reported_accepted,
    unsaved_condition,
)
from ferrolb.decisions.last_valid.restoring import restore
from ferrolb.decisions.last_valid.store import Saved, pack, unpack
from ferrolb.decisions.last_valid.versions import Accepted

__all__ = [
    "EARLIER_CONDITION",
    "UNSAVED_CONDITION",
    "Accepted",
    "EarlierVersion",
    "InForce",
    "Keeper",
    "Saved",
    "earlier_condition",
    "earlier_versions",
    "pack",
    "read_earlier_versions",
    "read_unsaved",
    "reported_accepted",
    "restore",
    "unpack",
    "unsaved_condition",
]
