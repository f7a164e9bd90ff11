"""Counts ARP and NDP frames in metrics, and reports missing sockets to the readiness probe."""

from __future__ import annotations

import asyncio
from collections import Counter
from typing import TYPE_CHECKING, Final

from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.model import IPAddress, MacAddress
    from ferrolb.platform.net import FrameDriver
    from ferrolb.platform.runtime import Health
    from ferrolb.platform.telemetry import SpeakerMetrics
    from ferrolb.protocols.arp_ndp import Claimed, DropReason

_FRAMES: Final = "packet sockets"
_HEALTH_S: Final = 5.0
"""Seconds between two updates of readiness from the packet sockets; kubelet asks every 10 s."""

MAX_REPORTED: Final = 1024
"""For at most so many addresses, another host's claim is logged, once each. So a host that
claims thousands does not fill the log."""

SUCCESSION_S: Final = 2.0
"""A claim counts only if this node still announces the address so much later.

Otherwise it came from the next owner, whose frame can overtake the news of its election.
"""


class FrameObserver:
    """Counts received and sent ARP and NDP frames in metrics.

    Its methods must be fast: they run while frames are handled, and so delay the replies.
    """

    def __init__(
        self,
        metrics: SpeakerMetrics,
        *,
        claimed: Callable[[Claimed], bool],
        is_announced: Callable[[IPAddress], bool] = lambda _: True,
    ) -> None:
        self._metrics = metrics
        self._claimed = claimed
        self._is_announced = is_announced
        self._waiting_claims: Counter[IPAddress] = Counter()
        self._reported: set[IPAddress] = set()
        self.request_received = metrics.request_received
        self.answered = metrics.answered
        self.probed = metrics.probed
        self.gratuitous_sent = metrics.gratuitous_sent

    def dropped(self, reason: DropReason) -> None:
        """Count an ARP or NDP frame that was not answered, by reason."""
        self._metrics.frame_dropped(reason.value)

    def stalled(self) -> None:
        """Do nothing when this process was frozen so long that its addresses may have moved.

        If other nodes have taken them over, their speakers tell this one.
        """

    def send_failed(self, ip: IPAddress) -> None:
        """Count and log an ARP or NDP frame that could not be sent."""
        self._metrics.send_errors.inc()
        get_logger().debug("frame not sent", ip=str(ip))

    def yields(self, claim: Claimed) -> bool:
        """Return whether this node gives an address up to another host that announces it."""
        return self._claimed(claim)

    def claimed(self, ip: IPAddress, mac: MacAddress) -> None:
        """Count another host's claim and warn of it once, unless the address is moving there."""
        if ip not in self._waiting_claims:  # a flood of frames must not become one of timers
            asyncio.get_running_loop().call_later(SUCCESSION_S, self._report_claims, ip, mac)
        self._waiting_claims[ip] += 1

    def _report_claims(self, ip: IPAddress, mac: MacAddress) -> None:
        count = self._waiting_claims.pop(ip)
        if not self._is_announced(ip):
            return
        self._metrics.claimed(ip, count)
        if ip not in self._reported and len(self._reported) < MAX_REPORTED:
            self._reported.add(ip)
            get_logger().warning(
                "another host claims an address announced here", ip=str(ip), mac=mac.hex(":")
            )


async def report_frames(frames: FrameDriver, health: Health) -> None:
    """Report failed ARP and NDP sockets and multicast joins to the readiness probe.

    Run until cancelled, and clear the report when they work again.
    """
    while True:
        status = frames.health
        if status.is_ok:
            health.recovered(_FRAMES)
        else:
            failures = [
                f"{failure.interface} {failure.kind.value}: {failure.error}"
                for failure in status.sockets
            ]
            if status.groups:
                failures.append(f"{status.groups} multicast groups not joined")
            health.failing(_FRAMES, "; ".join(failures))
        await asyncio.sleep(_HEALTH_S)
