"""Numbers the next hops of replies; a number selects a firewall mark and a routing table."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ferrolb.decisions.replies.routes import NextHop

DEFAULT_MARK_MASK: Final = 0xF
"""Cilium uses 0xf00, Kubernetes 0xc000 and Calico 0xffff0000."""

MAX_MARK_BITS: Final = 8
"""Bounds the range of routing tables that the speaker regards as its own."""


@dataclass(frozen=True, slots=True)
class MarkMask:
    """The bits of the packet mark and the connection mark that the speaker may use."""

    bits: int

    @property
    def is_valid(self) -> bool:
        """Whether these are 1 to `MAX_MARK_BITS` adjacent bits of the 32."""
        fits = 0 < self.bits < 2**32 and self.bits.bit_count() <= MAX_MARK_BITS
        return fits and self.capacity * self._lowest == self.bits

    @property
    def capacity(self) -> int:
        """How many next hops of each IP version the bits can tell apart."""
        return (1 << self.bits.bit_count()) - 1

    def mark(self, number: int) -> int:
        """Return a next hop's mark. Marks count down, since hand-written rules count up from 1."""
        return self.bits - number * self._lowest

    @property
    def _lowest(self) -> int:
        return self.bits & -self.bits


def number_hops(
    hops: Collection[NextHop], before: Mapping[NextHop, int], *, capacity: int
) -> dict[NextHop, int]:
    """Number the hops of each IP version from 0; those beyond the capacity are left out.

    A hop keeps its number, because open connections bear its mark. The result also has former hops,
    which may return with their interface, until their numbers are needed.
    """
    numbers = {hop: number for hop, number in before.items() if number < capacity}
    for hop in sorted((hop for hop in hops if hop not in numbers), key=str):
        family = {other: n for other, n in numbers.items() if other.version == hop.version}
        if free := set(range(capacity)).difference(family.values()):
            numbers[hop] = min(free)
        elif former := [other for other in family if other not in hops]:
            numbers[hop] = numbers.pop(former[0])
    return numbers
