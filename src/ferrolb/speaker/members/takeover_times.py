"""Times this node's takeovers for the metrics, and for the decision log."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.announce import Outages
from ferrolb.platform.telemetry import failover_histogram
from ferrolb.speaker.decision_log import Timing

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping

    from ferrolb.decisions.announce import Announce, Withhold
    from ferrolb.model import IPAddress, NodeName, ServiceKey
    from ferrolb.speaker.shared import Shared


class TakeoverTimes:
    """Measures each outage at its first frame, which may be long before the Service's pass."""

    def __init__(
        self, shared: Shared, unanswered_since: Callable[[NodeName], float | None]
    ) -> None:
        self._now = shared.now
        self._outages = Outages(unanswered_since)
        self._histogram = failover_histogram(shared.registry)
        self._ahead_of_pass: dict[ServiceKey, Timing] = {}
        self.on_answer = self._outages.on_answer

    def on_taken_along(self, taken: Mapping[ServiceKey, Announce]) -> None:
        """Note that these Services have just been announced, ahead of their passes."""
        counted: set[IPAddress] = set()
        for key, decision in taken.items():
            self._ahead_of_pass[key] = self._measure(key, decision, held=counted)
            counted.update(decision.addresses)

    def on_pass(
        self, key: ServiceKey, decision: Announce | Withhold, *, held: Collection[IPAddress]
    ) -> Timing:
        """Return the timing of a Service's decision. `held` are the addresses announced so far."""
        timing = self._measure(key, decision, held=held)
        return self._ahead_of_pass.pop(key, timing)

    def _measure(
        self, key: ServiceKey, decision: Announce | Withhold, *, held: Collection[IPAddress]
    ) -> Timing:
        now = self._now()
        outages = self._outages.on_decision(key, decision, held=held, now=now)
        for seconds in outages:
            self._histogram.observe(seconds)
        return Timing(now, max(outages, default=None))
