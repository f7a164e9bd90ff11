"""Warns of the errors that a valid pool or Community would cause in BGPAdvertisements.

They are no reason to refuse it: the advertisement may be the next object of the same commit.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import (
    BGP_ADVERTISEMENT_KIND,
    AcceptedBgp,
    ConfigurationObjects,
    label_map,
)
from ferrolb.model import NodeName, text_at

if TYPE_CHECKING:
    from ferrolb.decisions.admission.rules import Existing
    from ferrolb.decisions.config import ConfigError

_MAX_WARNINGS: Final = 5
"""The API server cuts warnings short when they have over 4,096 characters in all."""


def harm_warnings(before: Existing, after: Existing) -> list[str]:
    """Return a warning for each BGPAdvertisement that has a new error after a change."""
    if not before.get(BGP_ADVERTISEMENT_KIND):
        return []
    accepted, errors = _load(before, AcceptedBgp())
    known = {(error.object, error.message) for error in errors}
    harmed = {
        error.object: " ".join(error.text.split())
        for error in _load(after, accepted)[1]
        if (error.object, error.message) not in known
    }
    lines = [f"this makes {ref.kind} {ref.name} invalid: {text}" for ref, text in harmed.items()]
    if more := lines[_MAX_WARNINGS:]:
        lines[_MAX_WARNINGS:] = [f"and {len(more)} more; `ferrolb plan` lists them"]
    return lines


def _load(existing: Existing, accepted: AcceptedBgp) -> tuple[AcceptedBgp, tuple[ConfigError, ...]]:
    objects = ConfigurationObjects.by_kind(lambda kind: existing.get(kind, ()))
    nodes = {
        NodeName(text_at(node, "metadata", "name")): label_map(node)
        for node in existing.get("Node", ())
    }
    return objects.load_cluster_bgp(accepted, pools=objects.load_pools(), nodes=nodes)
