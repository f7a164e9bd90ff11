"""A speaker's Prometheus metrics: announced Services, ARP and NDP counters, and gossip.

Series by address are kept and written by hand. A counter costs one look-up on the path of an ARP
reply, a scrape of thousands of them some milliseconds, and MetalLB's counters keep their names,
which lack the `_total` that the client library would add.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from prometheus_client import Counter

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from ferrolb.model import IPAddress, NodeName, ServiceKey
    from ferrolb.platform.telemetry.metrics import Registry

_LAYER2: Final = "layer2"
"""The value of the label `protocol` for which counters are kept per address."""

MIN_FORMER: Final = 128
"""How many addresses keep their counters after this node has stopped announcing them.

The counters stay, as in MetalLB, so that rates remain right if an address moves away and back. A
node that has announced more addresses at once keeps as many, since all may leave together. The
address that was withdrawn longest ago is dropped first: each costs five series.
"""


@dataclass(slots=True)
class _Cell:
    """The ARP and NDP counters of one announced address."""

    labels: str
    requests: int = 0
    responses: int = 0
    probes: int = 0
    """How many answered ARP or NDP requests only probed whether the address is in use."""
    gratuitous: int = 0
    claims: int = 0
    moves: int = 0


_BY_ADDRESS: Final[tuple[tuple[str, str, Callable[[_Cell], int]], ...]] = (
    (
        "metallb_layer2_requests_received",
        "ARP and neighbor requests for an address announced here",
        lambda cell: cell.requests,
    ),
    (
        "metallb_layer2_responses_sent",
        "ARP and neighbor requests answered",
        lambda cell: cell.responses,
    ),
    (
        "metallb_layer2_gratuitous_sent",
        "Frames sent unasked to claim an address",
        lambda cell: cell.gratuitous,
    ),
    (
        "ferrolb_layer2_claims_total",
        "Number of frames in which another host claimed an address announced here",
        lambda cell: cell.claims,
    ),
    (
        "ferrolb_layer2_address_moves_total",
        "Number of times that an address came to this node or left it",
        lambda cell: cell.moves,
    ),
)


class SpeakerMetrics:
    """The metrics of one speaker. IPv6 addresses in labels are in compressed form."""

    def __init__(self, registry: Registry, *, node: NodeName) -> None:
        self._node = node
        # one line for each of (service, protocol, address) that is announced
        self._announced: dict[tuple[ServiceKey, str, IPAddress], str] = {}
        self._uses: dict[IPAddress, int] = {}
        self._cells: dict[IPAddress, _Cell] = {}
        # each key has a cell and no use; in the order in which they were given up
        self._former: dict[IPAddress, None] = {}
        self._max_former = MIN_FORMER
        self._frame_drops: dict[str, int] = {}
        self._gossip_members: Callable[[], int] = lambda: 0
        self._gossip_drops: Callable[[], Mapping[str, int]] = dict
        self.send_errors = Counter(
            "ferrolb_layer2_send_errors_total",
            "Number of frames that could not be sent",
            registry=registry,
        )
        registry.add_text(self._write)

    def announced(self, service: ServiceKey, protocol: str, ip: IPAddress) -> None:
        """Record that this node announces a Service's address; repeating it has no effect."""
        key = (service, protocol, ip)
        if key in self._announced:
            return
        self._announced[key] = (
            f'metallb_speaker_announced{{ip="{ip}",node="{self._node}",protocol="{protocol}",'
            f'service="{service}"}} 1.0\n'
        )
        if protocol != _LAYER2:
            return
        uses = self._uses.get(ip, 0)
        self._uses[ip] = uses + 1
        self._max_former = max(self._max_former, len(self._uses))
        self._former.pop(ip, None)
        if not uses:
            self._cell(ip).moves += 1

    def not_announced(self, service: ServiceKey, protocol: str, ip: IPAddress) -> None:
        """Remove the series which says that this node announces a Service's address."""
        if self._announced.pop((service, protocol, ip), None) is None or protocol != _LAYER2:
            return
        self._uses[ip] -= 1
        if not self._uses[ip]:
            del self._uses[ip]
            self._cell(ip).moves += 1
            self._give_up(ip)

    def request_received(self, ip: IPAddress) -> None:
        """Count an unanswered ARP or NDP request for an address announced here."""
        self._cell(ip).requests += 1

    def answered(self, ip: IPAddress) -> None:
        """Count an ARP or NDP request for an address announced here, and its reply."""
        cell = self._cell(ip)
        cell.requests += 1
        cell.responses += 1

    def probed(self, ip: IPAddress) -> None:
        """Count an answered ARP or NDP request as a probe whether the address is in use."""
        self._cell(ip).probes += 1

    def questions(self) -> Iterator[tuple[str, int, int]]:
        """Yield each announced address that got ARP or NDP requests, with request and reply counts.

        Probes for duplicate addresses are not counted: other speakers send them, so they do not
        show that clients can find the address.
        """
        for ip, cell in self._cells.items():
            if cell.requests > cell.probes and ip in self._uses:
                yield str(ip), cell.requests - cell.probes, cell.responses - cell.probes

    def gratuitous_sent(self, ip: IPAddress) -> None:
        """Count a gratuitous ARP frame or an unsolicited Neighbor Advertisement."""
        self._cell(ip).gratuitous += 1

    def claimed(self, ip: IPAddress, count: int = 1) -> None:
        """Count ARP or NDP frames in which another host claims an address announced here."""
        self._cell(ip).claims += count

    def frame_dropped(self, reason: str) -> None:
        """Count an unanswered ARP or NDP frame; `reason` must come from a small fixed set."""
        self._frame_drops[reason] = self._frame_drops.get(reason, 0) + 1

    def follow_gossip(
        self, *, members: Callable[[], int], drops: Callable[[], Mapping[str, int]]
    ) -> None:
        """Set the functions that a scrape calls for the gossip's member and drop counts."""
        self._gossip_members = members
        self._gossip_drops = drops

    def _cell(self, ip: IPAddress) -> _Cell:
        try:
            return self._cells[ip]
        except KeyError:
            cell = self._cells[ip] = _Cell(f'{{ip="{ip}"}}')
            if ip not in self._uses:
                self._give_up(ip)
            return cell

    def _give_up(self, ip: IPAddress) -> None:
        self._former[ip] = None
        if len(self._former) > self._max_former:
            oldest = next(iter(self._former))
            del self._former[oldest], self._cells[oldest]

    def _write(self) -> Iterator[str]:
        cells = self._cells.values()
        for name, text, read in _BY_ADDRESS:
            yield from _head(name, text, "counter")
            for cell in cells:
                yield f"{name}{cell.labels} {read(cell)}.0\n"
        yield from _head(
            "metallb_speaker_announced",
            "Services being announced from this node. "
            "This is desired state, it does not guarantee that the protocol delivers",
            "gauge",
        )
        yield from self._announced.values()
        yield from _counter_lines_by_reason(
            "ferrolb_layer2_dropped_total",
            "Number of frames received and not answered, by reason",
            self._frame_drops,
        )
        yield from _counter_lines_by_reason(
            "ferrolb_gossip_dropped_total",
            "Number of gossip messages received and dropped, by reason",
            self._gossip_drops(),
        )
        name = "ferrolb_gossip_members"
        yield from _head(name, "Number of members of the gossip, alive or suspect", "gauge")
        yield f"{name} {self._gossip_members()}.0\n"


def _head(name: str, text: str, kind: str) -> tuple[str, str]:
    return f"# HELP {name} {text}\n", f"# TYPE {name} {kind}\n"


def _counter_lines_by_reason(name: str, text: str, counts: Mapping[str, int]) -> Iterator[str]:
    yield from _head(name, text, "counter")
    for reason, count in counts.items():
        yield f'{name}{{reason="{reason}"}} {count}.0\n'
