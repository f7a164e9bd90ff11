"""Parses and validates BFDProfiles."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.reading import Reader, object_name
from ferrolb.model import BfdProfile, Json

if TYPE_CHECKING:
    from ferrolb.decisions.config.errors import Issue

BFD_PROFILE_KIND: Final = "BFDProfile"

_RANGES: Final = {
    "detectMultiplier": (2, 255, "detect multiplier"),
    "receiveInterval": (10, 60_000, "receive interval"),
    "transmitInterval": (10, 60_000, "transmit interval"),
    "minimumTtl": (1, 254, "minimum ttl"),
    "echoInterval": (10, 60_000, "echo interval"),
}
"""For each numeric BFDProfile field: minimum, maximum, and its name in MetalLB's error messages.

The fields are in the order in which MetalLB validates them.
"""


def read_bfd_profile(raw: Json) -> tuple[BfdProfile, list[Issue]]:
    """Parse one BFDProfile; return its valid parts and the issues."""
    reader = Reader()
    spec = reader.mapping(reader.mapping(raw, "").get("spec"), "spec")
    name = object_name(raw)[1]
    if not name:
        reader.report("metadata.name", "missing bfd profile name")
    values: dict[str, int] = {}
    for key, (low, high, words) in _RANGES.items():
        path = f"spec.{key}"
        value = reader.integer(spec.get(key), path, default=low)
        if not low <= value <= high:
            text = f"invalid value {value}, must be in {low}-{high} range"
            reader.report(path, f"{text}\ninvalid {words} value")
        elif spec.get(key) is not None:
            values[key] = value
    profile = BfdProfile(
        name=name,
        receive_interval_ms=values.get("receiveInterval"),
        transmit_interval_ms=values.get("transmitInterval"),
        detect_multiplier=values.get("detectMultiplier"),
        echo_interval_ms=values.get("echoInterval"),
        minimum_ttl=values.get("minimumTtl"),
        is_echo=reader.switch(spec, "echoMode"),
        is_passive=reader.switch(spec, "passiveMode"),
    )
    return profile, reader.issues
