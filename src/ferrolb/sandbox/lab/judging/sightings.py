"""What was seen on the wire, in values that tests, measurements and invariants share."""

from __future__ import annotations

import asyncio
from collections import deque
from dataclasses import dataclass, field
from ipaddress import ip_address
from typing import TYPE_CHECKING, Final, Self

from ferrolb.model import IPAddress, IPNetwork, Json, JsonObject, MacAddress, NodeName
from ferrolb.sandbox.lab.judging.frames import Kind, Statement

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

SIGHTINGS_KEPT: Final = 200_000
"""About 30 MB; an address that is asked every 10 ms fills it in half an hour."""


@dataclass(frozen=True, slots=True)
class Sighting:
    """A frame about a service address that came out of a node."""

    t: float
    """Monotonic seconds at which the kernel received the frame at the switch."""
    node: NodeName
    """Whose port it came in through; of an answer, the node that it names, if it names one."""
    kind: Kind
    ip: IPAddress
    mac: MacAddress
    stand_in: NodeName | None = None
    """Whose port an answer came in through, if it names another node."""

    def to_json(self) -> JsonObject:
        """Return it as a JSON object."""
        return {
            "t": self.t,
            "node": self.node,
            "kind": str(self.kind),
            "ip": str(self.ip),
            "mac": self.mac.hex(":"),
            "stand_in": self.stand_in,
        }

    @classmethod
    def from_json(cls, value: Mapping[str, object]) -> Self:
        """Read what `to_json` returned."""
        return cls(
            t=float(str(value["t"])),
            node=NodeName(str(value["node"])),
            kind=Kind(str(value["kind"])),
            ip=ip_address(str(value["ip"])),
            mac=MacAddress(bytes.fromhex(str(value["mac"]).replace(":", ""))),
            stand_in=NodeName(str(value["stand_in"])) if value.get("stand_in") else None,
        )


@dataclass(slots=True, kw_only=True)
class SightingLog:
    """The newest sightings of service addresses, oldest first."""

    prefixes: tuple[IPNetwork, ...]
    """Only addresses in these are kept."""
    nodes: Mapping[MacAddress, NodeName] = field(default_factory=dict)
    """An answer counts for the node that it names: a speaker may stand in for another."""
    limit: int = SIGHTINGS_KEPT
    whole_since: float = 0.0
    """Earlier sightings were dropped to make room, or not seen at all."""
    _kept: deque[Sighting] = field(default_factory=deque)

    def add(self, node: NodeName, statements: Iterable[Statement], *, now: float) -> None:
        """Take what a frame from the node says."""
        for statement in statements:
            if not any(
                statement.ip.version == prefix.version and statement.ip in prefix
                for prefix in self.prefixes
            ):
                continue
            named = self.nodes.get(statement.mac, node) if statement.kind.is_answer else node
            stand_in = None if named == node else node
            self._kept.append(
                Sighting(now, named, statement.kind, statement.ip, statement.mac, stand_in)
            )
            if len(self._kept) > self.limit:
                self.blind_until(self._kept.popleft().t)

    def blind_until(self, t: float) -> None:
        """Nothing is known of the time before `t`."""
        self.whole_since = max(self.whole_since, t)

    def since(self, t: float, ip: IPAddress | None = None) -> list[Sighting]:
        """Return what was seen from `t` on, of one address or of all."""
        newest_first = []
        for sighting in reversed(self._kept):
            if sighting.t < t - _DISORDER_S:
                break
            if sighting.t >= t and ip in (None, sighting.ip):
                newest_first.append(sighting)
        return newest_first[::-1]


async def to_json_in_batches(sightings: Sequence[Sighting]) -> list[Json]:
    """Convert sightings, and let the prober run meanwhile.

    A pause of the prober next to one late reply would count as a silence of the nodes.
    """
    converted: list[Json] = []
    for start in range(0, len(sightings), _BATCH):
        converted += [sighting.to_json() for sighting in sightings[start : start + _BATCH]]
        await asyncio.sleep(0)
    return converted


_BATCH: Final = 200
_DISORDER_S: Final = 1.0
"""Frames of several ports are read one port after the other; none lags by so much."""
