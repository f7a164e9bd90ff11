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
        return fits and self.capacity * self._lowest_bit == self.bits

    @property
    def capacity(self) -> int:
        """How many next hops of each IP version the bits can tell apart."""
        return (1 << self.bits.bit_count()) - 1

    def mark(self, number: int) -> int:
        """Return a next hop's mark. Marks count down, since hand-written rules count up from 1."""
        return self.bits - number * self._lowest_bit

    def colliding(self, mark: int, mask: int, *, is_earlier: bool) -> set[int]:
        """Return the numbers that another program's routing rule `fwmark mark/mask` rules out.

        Its packets must not match a rule of ours. If it comes first, ours must not match it.
        """
        return {
            number
            for number in range(self.capacity if mark else 0)
            if self.mark(number) == mark & self.bits
            or (is_earlier and self.mark(number) & mask == mark)
        }

    @property
    def _lowest_bit(self) -> int:
        return self.bits & -self.bits


def number_hops(
    hops: Collection[NextHop],
    before: Mapping[NextHop, int],
    *,
    capacity: int,
    taken: Collection[int] = (),
) -> dict[NextHop, int]:
    """Number the hops of each IP version from 0; those beyond the capacity are left out.

    A hop keeps its number, because open connections bear its mark. The result also has former hops,
    which may return with their interface, until their numbers are needed.
    No hop has one of the numbers whose marks other programs have `taken`.
    """
    usable = set(range(capacity)).difference(taken)
    numbers = {hop: number for hop, number in before.items() if number in usable}
    for hop in sorted((hop for hop in hops if hop not in numbers), key=str):
        family = {other: n for other, n in numbers.items() if other.version == hop.version}
        if free := usable.difference(family.values()):
            numbers[hop] = min(free)
        elif former := [other for other in family if other not in hops]:
            numbers[hop] = numbers.pop(former[0])
    return numbers
