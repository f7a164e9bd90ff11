"""Detects FerroLB annotations that are misspelt or set on the wrong kind of object."""

from __future__ import annotations

from difflib import get_close_matches
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.errors import Issue
from ferrolb.decisions.config.failback import FAILBACK
from ferrolb.decisions.config.path_annotations import MED, PREPEND
from ferrolb.decisions.config.peer_annotations import ASN_FROM_LABEL, SOURCE_FROM
from ferrolb.decisions.config.placement import NODES, PLACEMENT
from ferrolb.decisions.config.pool_rules import rule_path
from ferrolb.decisions.config.reply_annotations import ANSWER_PING, REPLY_VIA
from ferrolb.model import (
    ADDRESS_COUNT_ANNOTATION,
    ADDRESSES_ANNOTATION,
    MAINTENANCE_ANNOTATION,
    OTHER_PODS_ANNOTATION,
    PROBES_ANNOTATION,
    PoolRule,
    quote,
    quote_short,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

ANNOTATED_KINDS: Final[Mapping[str, str]] = {
    **dict.fromkeys((ADDRESS_COUNT_ANNOTATION, ADDRESSES_ANNOTATION, PROBES_ANNOTATION), "Service"),
    OTHER_PODS_ANNOTATION: "Service",
    **dict.fromkeys(PoolRule, "IPAddressPool"),
    **dict.fromkeys((FAILBACK, PLACEMENT, NODES, REPLY_VIA), "L2Advertisement"),
    **dict.fromkeys((MED, PREPEND), "BGPAdvertisement"),
    **dict.fromkeys((ASN_FROM_LABEL, SOURCE_FROM), "BGPPeer"),
    ANSWER_PING: "L2Advertisement or BGPAdvertisement",
    MAINTENANCE_ANNOTATION: "Node",
}
"""For each annotation that users set, the kind on which it is read; `or` joins several."""


def stray_annotations(kind: str, names: Iterable[str]) -> list[Issue]:
    """Return a remark for each annotation that is meant for us but not read on this kind."""
    return [
        Issue(rule_path(name), text) for name in names if (text := explain_annotation(kind, name))
    ]


def explain_annotation(kind: str, name: str) -> str:
    """Return why an annotation has no effect on this kind; "" if it has, or may not be ours."""
    opening = f"annotation {quote_short(name)}"
    readable = [known for known, kinds in ANNOTATED_KINDS.items() if kind in kinds.split(" or ")]
    if home := ANNOTATED_KINDS.get(name):
        return "" if name in readable else f"{opening} has no effect here: set it on the {home}"
    if meant := _most_similar(name, readable):
        return f"{opening} is unknown; did you mean {quote(meant)}?"
    if not name.lower().startswith("ferrolb."):
        return ""
    if meant := _most_similar(name, ANNOTATED_KINDS):
        return f"{opening} is unknown; did you mean {quote(meant)} on the {ANNOTATED_KINDS[meant]}?"
    others = f", or write one of {', '.join(readable)}" if readable else ""
    return f"{opening} is unknown and has no effect: remove it{others}"


def _most_similar(name: str, known: Iterable[str]) -> str:
    by_word = {full.partition("/")[2]: full for full in known}
    found = get_close_matches(name.partition("/")[2].lower(), by_word, n=1)
    return by_word[found[0]] if found else ""
