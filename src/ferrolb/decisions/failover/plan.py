"""Plans which node should announce each address, where addresses are balanced over nodes.

This applies to the addresses of a Service that has several, and to those of an L2Advertisement with
`ferrolb.io/placement=spread`.

The plan depends only on the gossiped ownership records and on the nodes that are able to serve, so
all speakers compute the same one. If two plans differ for a moment, the recorded owner announces
the address, and the next plans agree.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass
from enum import Enum, auto
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.election import digest, share_out

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ferrolb.decisions.announce import NodeVerdicts, Placing
    from ferrolb.model import IPAddress, NodeName

    type _Loads = defaultdict[IPAddress | str, Counter[NodeName]]
    """Address counts per node, for each Service (by first address) and each L2Advertisement."""

    type _Batch = tuple[IPAddress | None, str, frozenset[NodeName]]
    """The Service, L2Advertisement and able nodes of addresses that are shared out together."""

QUIET_S: Final = 0.005
LONGEST_WAIT_S: Final = 0.1
"""Longest delay before addresses are rebalanced over the nodes while changes keep coming.

Normally that happens after `QUIET_S` without a change: one event affects many addresses.
"""

REST_S: Final = 50e-6
"""Seconds per address that must pass between two rebalancing runs.

This is several times what a run takes per address, which limits its share of the CPU.
"""


class SuccessorNeed(Enum):
    """Whether an address needs a node to replace its owner: no, now, or as a precaution."""

    NONE = auto()
    NOW = auto()
    IN_RESERVE = auto()
    """Pick a successor as a precaution: the owning node is up, but its speaker is absent.

    Speakers may disagree on which addresses are in this state. These are therefore planned last,
    where they cannot affect the nodes chosen for other addresses.
    """


@dataclass(frozen=True, slots=True, kw_only=True)
class Placed:
    """An address to balance over nodes, with its current owner and the nodes that may take it."""

    ip: IPAddress
    service: IPAddress | None
    """The Service's first address, as the key that groups addresses to be put on different nodes.

    None if the Service has no addresses to keep apart.
    """
    spread: str
    """The L2Advertisement that asks to spread its addresses, including this one, over nodes.

    Empty if there is none.
    """
    able: tuple[NodeName, ...]
    """The nodes that may take the address, the most preferred one first."""
    owner: NodeName | None
    """The node that has the address; None if there is none, or it cannot keep it."""
    urgency: SuccessorNeed = SuccessorNeed.NONE
    may_part: bool = False
    """Whether the address may leave a working node to spread its Service's addresses over nodes.

    It moves only to a node that has at least two fewer of those addresses than its current node.
    """
    may_even_out: bool = False
    """Whether the address may leave a working node to balance its L2Advertisement's addresses.

    It moves only to a node that has at least two fewer of those addresses than its current node.
    """


def placed(
    ip: IPAddress,
    order: Iterable[NodeName],
    placing: Placing,
    *,
    owner: NodeName | None,
    urgency: SuccessorNeed = SuccessorNeed.NONE,
) -> Placed:
    """Build the input for balancing one address over nodes, from its node ranking and owner."""
    return Placed(
        ip=ip,
        service=placing.first_sibling,
        spread=placing.spread,
        able=tuple(node for node in order if node in placing.able),
        owner=owner,
        urgency=SuccessorNeed.NONE if owner is None else urgency,
        may_part=placing.failback_s < inf,
        may_even_out=placing.failback_s < inf and placing.evens_out,
    )


def settle(
    addresses: Mapping[IPAddress, tuple[NodeVerdicts, NodeName | None]],
) -> dict[IPAddress, NodeName]:
    """Return the node of each address that is balanced over nodes, given its ranking and owner."""
    planned = []
    for ip, (verdict, owner) in addresses.items():
        placing = verdict.placing
        if placing is not None:
            keeper = owner if owner in placing.able else None
            planned.append(placed(ip, verdict.order, placing, owner=keeper))
    kept = {address.ip: address.owner for address in planned if address.owner}
    return kept | next_nodes(planned)


def next_nodes(addresses: Iterable[Placed]) -> dict[IPAddress, NodeName]:
    """Return the new node of each address that needs one, or that moves for a better balance."""
    ordered = sorted(addresses, key=lambda address: (address.ip.version, int(address.ip)))
    loads: _Loads = defaultdict(Counter)
    for address in ordered:
        _count(address, address.owner, loads, 1)
    chosen = _choose([address for address in ordered if address.owner is None], loads)
    working = [
        address for address in ordered if address.owner and address.urgency is SuccessorNeed.NONE
    ]
    # Addresses that are on their most preferred node are the last to move.
    for address in sorted(working, key=lambda address: address.able[0] == address.owner):
        node = _better_node(address, loads)
        if node is not None:
            chosen[address.ip] = node
            _count(address, address.owner, loads, -1)
            _count(address, node, loads, 1)
    for urgency in (SuccessorNeed.NOW, SuccessorNeed.IN_RESERVE):
        chosen |= _choose([address for address in ordered if address.urgency is urgency], loads)
    return chosen


def _count(address: Placed, node: NodeName | None, loads: _Loads, by: int) -> None:
    for group in (address.service, address.spread):
        if group and node is not None:
            loads[group][node] += by


def _batch_order(batch: _Batch) -> tuple[bool, int]:
    service, _, able = batch
    return service is None, len(able)


def _choose(addresses: Sequence[Placed], loads: _Loads) -> dict[IPAddress, NodeName]:
    """Share addresses out among nodes and update `loads`; those with fewer candidates go first."""
    batches: defaultdict[_Batch, list[Placed]] = defaultdict(list)
    for address in addresses:
        if address.able:
            batches[address.service, address.spread, frozenset(address.able)].append(address)
    chosen = {}
    for service, spread, able in sorted(batches, key=_batch_order):
        batch = batches[service, spread, able]
        orders = [address.able for address in batch]
        if spread:
            # One order for all: then no node takes more than its share, whichever it knows of.
            order = sorted(able, key=lambda node: digest(node, spread))
            if service is not None:
                order.sort(key=loads[spread].__getitem__)
            orders = [tuple(order)] * len(batch)
        nodes = share_out(orders, loads[service or spread].copy())
        for address, node in zip(batch, nodes, strict=True):
            chosen[address.ip] = node
            _count(address, node, loads, 1)
    return chosen


def _better_node(address: Placed, loads: _Loads) -> NodeName | None:
    """Return a node to move the address to for a better balance; None if it should stay.

    Balancing the addresses of its Service takes priority over balancing those of its
    L2Advertisement.
    """
    if address.owner is None or not (address.may_part or address.may_even_out):
        return None
    siblings = loads[address.service] if address.service else Counter({address.owner: 1})
    spread = loads[address.spread] if address.spread else Counter()
    best = min(address.able, key=lambda node: (siblings[node], spread[node]))
    sibling_gap = siblings[address.owner] - siblings[best]
    spread_gap = spread[address.owner] - spread[best]
    if address.may_part and sibling_gap > 1:
        return best
    if address.may_even_out and spread_gap > 1 and sibling_gap > 0:
        return best
    return None


class Plan:
    """Balances addresses over nodes after changes, and caches the result. `now` is monotonic."""

    def __init__(self) -> None:
        self._addresses: dict[IPAddress, Placed] = {}
        self._next: dict[IPAddress, NodeName] = {}
        self._stale_since = inf
        self._quiet_at = inf
        self._rests_until = -inf

    def put(self, address: Placed, *, now: float) -> NodeName | None:
        """Add or update an address to balance over nodes; return the node that should take it.

        Return None if it should stay on its node, or if no plan was computed since it changed.
        """
        if self._addresses.get(address.ip) != address:
            self._addresses[address.ip] = address
            self._next.pop(address.ip, None)
            self._outdate(now)
        return self._next.get(address.ip)

    def discard(self, ip: IPAddress, *, now: float) -> None:
        """Stop counting an address when balancing addresses over nodes."""
        if self._addresses.pop(ip, None) is not None:
            self._outdate(now)

    def next_deadline(self) -> float:
        """Return when the addresses are next rebalanced over nodes; infinity if nothing changed."""
        due = min(self._quiet_at, self._stale_since + LONGEST_WAIT_S)
        return max(due, self._rests_until)

    def take_changes(self, *, now: float) -> list[IPAddress]:
        """Rebalance addresses over nodes if that is due; return those whose next node changed."""
        if now < self.next_deadline():
            return []
        self._stale_since = inf
        self._quiet_at = inf
        self._rests_until = now + REST_S * len(self._addresses)
        before = self._next
        self._next = next_nodes(self._addresses.values())
        return [ip for ip in self._addresses if before.get(ip) != self._next.get(ip)]

    def _outdate(self, now: float) -> None:
        self._stale_since = min(self._stale_since, now)
        self._quiet_at = now + QUIET_S
