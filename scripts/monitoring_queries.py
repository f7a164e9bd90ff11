"""Parts of queries that alerts and panels share."""

from typing import Final

_IN_EVERY_SCRAPE: Final = "metallb_k8s_client_config_loaded_bool"
"""A metric without labels that controllers and speakers have from their start."""


def growth(counter: str, window: str, *, labels: str) -> str:
    """Return `increase` of a counter whose series begin with their first event.

    `increase` misses that event, as it never sees a 0. So a new series counts with its whole value,
    unless `increase` has more because of a reset. A series is new if a scrape in the window lacked
    it; this is not so when only Prometheus has started. `labels` are the counter's own.
    """
    increase = f"increase({counter}[{window}])"
    new = (
        f"{counter} unless {counter} offset {window}"
        f" and count_over_time({counter}[{window}])"
        f" < ignoring ({labels}) group_left count_over_time({_IN_EVERY_SCRAPE}[{window}])"
    )
    return f"(({new} unless {increase} > {counter}) or {increase})"


CLAIMS: Final = growth("ferrolb_layer2_claims_total", "5m", labels="ip")
"""Other hosts' claims in 5 minutes, by speaker and address."""
