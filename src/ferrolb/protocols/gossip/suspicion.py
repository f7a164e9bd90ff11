"""The timeout after which a suspected gossip member is declared dead, unless it refutes that.

The more members suspect it independently, the shorter the timeout.
"""

from __future__ import annotations

import math


def min_timeout_s(mult: int, member_count: int, probe_interval_s: float) -> float:
    """Return the minimum suspicion timeout in a cluster of this size."""
    scale = max(1.0, math.log10(max(1, member_count)))
    return mult * math.floor(scale * 1000) * probe_interval_s / 1000


def confirmations_expected(mult: int, member_count: int) -> int:
    """Return how many confirmations reduce the suspicion timeout to its minimum.

    The suspect and the first accuser cannot confirm.
    """
    expected = mult - 2
    return 0 if member_count - 2 < expected else max(0, expected)


def timeout_s(confirmations: int, expected: int, shortest_s: float, longest_s: float) -> float:
    """Return the seconds from first suspecting a gossip member until it is declared dead.

    They fall from `longest_s` to `shortest_s` as `confirmations`, the number of further members
    that suspect it, rises to `expected`.
    """
    if expected < 1:
        return shortest_s
    share = math.log(confirmations + 1) / math.log(expected + 1)
    length_ms = math.floor(1000 * (longest_s - share * (longest_s - shortest_s)))
    return max(shortest_s, length_ms / 1000)


class Suspicion:
    """The timeout of one member that is suspected dead; others' confirmations shorten it."""

    def __init__(self, sender: str, *, expected: int, shortest_s: float, max_mult: int) -> None:
        """Start the timeout of a suspected member; `sender`, the first accuser, cannot confirm."""
        self._expected = expected
        self._shortest_s = shortest_s
        self._longest_s = max_mult * shortest_s
        # The first suspecter and the members that have confirmed: never more than expected + 1.
        self._senders = {sender}

    @property
    def timeout_s(self) -> float:
        """The suspicion's total duration, given the confirmations so far."""
        confirmations = len(self._senders) - 1
        return timeout_s(confirmations, self._expected, self._shortest_s, self._longest_s)

    def confirm(self, sender: str) -> bool:
        """Record that `sender` also suspects the member of being dead; return whether it counts.

        It does not if `sender` was counted before, or if the timeout is already at its minimum.
        """
        if len(self._senders) > self._expected or sender in self._senders:
            return False
        self._senders.add(sender)
        return True
