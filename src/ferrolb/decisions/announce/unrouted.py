"""Why the configuration lets no node announce a Service to a router."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.announce.reasons import NodeRule
from ferrolb.model import EXCLUDE_LABEL, quote, quote_some

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ferrolb.decisions.announce.view import View
    from ferrolb.decisions.config import BgpReach


def explain_unrouted(
    reach: Sequence[BgpReach], view: View, labels: Mapping[str, str] | None
) -> str | None:
    """Return why none of a pool's BGPAdvertisements works for a Service with these labels.

    None if one may work. Without `labels`, None means that one may work for every Service.
    """
    found = []
    for entry in reach:
        why = (
            entry.obstacle
            or _explain_service_selectors(entry, labels)
            or _explain_exclude_label(entry, view)
        )
        if not why:
            return None
        found.append(f"BGPAdvertisement {quote(entry.advertisement.name)} reaches no router: {why}")
    return "; ".join(found)


def _explain_service_selectors(reach: BgpReach, labels: Mapping[str, str] | None) -> str:
    selectors = reach.advertisement.service_selectors
    if not selectors or (
        labels is not None and any(selector.matches(labels) for selector in selectors)
    ):
        return ""
    return f"the Service needs labels that match its serviceSelectors ({quote_some(selectors)})"


def _explain_exclude_label(reach: BgpReach, view: View) -> str:
    rules = map(view.excluding_rule, reach.nodes)
    if not reach.nodes or any(rule is not NodeRule.EXCLUDED_BY_LABEL for rule in rules):
        return ""
    return (
        f"all of its nodes have the label {EXCLUDE_LABEL}; remove the label, or start controller "
        "and speakers with --ignore-exclude-lb"
    )
