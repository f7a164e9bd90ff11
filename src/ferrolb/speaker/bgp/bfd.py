"""BFD for the routers whose BGPPeer names a profile (RFC 5882).

Without `ebgpMultiHop`, a session follows a router that sends the other kind of packets: an iBGP
router on the link that sends multihop ones, as BIRD does, or an adjacent one behind a gateway that
sends single-hop ones. A passive router sends nothing first, and so cannot cause that.

An adjacent router may send from another address than `peerAddress`, as with CARP or VRRP. Its
packets are recognized by their discriminator, except with multihop or `passiveMode`.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from time import monotonic
from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.platform.net import MAX_BFD_SESSIONS, BfdPath, BfdProcess, BfdStatus
from ferrolb.platform.telemetry import get_logger
from ferrolb.protocols.bgp import Cease

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ferrolb.model import BfdProfile
    from ferrolb.platform.net import BfdReport
    from ferrolb.speaker.bgp.router import Router

CEASE_S: Final = 0.05
"""How long BFD's AdminDown is delayed, so that BGP's Cease arrives first. BIRD 2.0 counts
AdminDown during a BGP session as an error, and then refuses the node for a minute."""

ADMIN_DOWN_S: Final = 0.3
"""How long a stopping speaker waits for routers to confirm AdminDown, once it has been sent."""

RESTART_S: Final = 2.0
"""Delay before a BFD process that has failed is started again."""

SETTLE_S: Final = 10.0
"""BFD that is not up for so long during a BGP session is reported. Routers start it only after
BGP, and send one packet a second until it is up."""


class Bfd:
    """Resets a BGP session when its BFD session fails. BGP never waits for BFD."""

    def __init__(
        self,
        *,
        faults_changed: Callable[[], None],
        has_frr_k8s: Callable[[], bool] = lambda: False,
        now: Callable[[], float] = monotonic,
    ) -> None:
        """Create the manager of this node's BFD sessions, with no sessions yet.

        `faults_changed` is called when `faults` changes. `has_frr_k8s` returns whether the CRDs of
        frr-k8s are installed.
        """
        self.faults: dict[str, str] = {}
        """Why BFD cannot run on this node, or stays down, by name of the BGPPeer."""
        self._now = now
        self._faults_changed = faults_changed
        self._has_frr_k8s = has_frr_k8s
        self._had_frr_k8s = False
        self._process = BfdProcess(self._on_reports)
        self._process_error = ""
        self._paths: dict[Router, BfdPath] = {}
        self._sessions: dict[BfdPath, BfdProfile] = {}
        self._reports: dict[BfdPath, BfdReport] = {}
        self._down_since: dict[BfdPath, float] = {}
        self._is_needed = asyncio.Event()
        self._has_reported = asyncio.Event()

    def watch(self, routers: Iterable[Router], profiles: Iterable[BfdProfile]) -> None:
        """Keep BFD sessions with exactly those routers whose BGPPeer names one of the `profiles`.

        BGPPeers with the same address and interface share a session, which uses the settings of the
        one whose name sorts first.
        """
        by_name = {profile.name: profile for profile in profiles}
        shared: dict[tuple[str, str], BfdPath] = {}
        self._paths = {}
        self._sessions = {}
        for router in sorted(routers, key=lambda router: router.peer.name):
            profile = by_name.get(router.peer.bfd_profile)
            if profile is not None and router.address is not None:
                path = _path_of(router)
                self._paths[router] = path = shared.setdefault((path.address, path.device), path)
                if len(self._sessions) < MAX_BFD_SESSIONS:
                    self._sessions.setdefault(path, profile)
        self._order()
        self._is_needed.set()
        self._update_faults()

    def on_frr_removed(self) -> None:
        """Bind BFD's UDP ports as soon as MetalLB's FRR frees them: it is not restarting."""
        self._process.on_frr_removed()

    async def run(self) -> None:
        """Keep the BFD process running while there are sessions, until cancelled."""
        while True:
            while not self._sessions:
                self._is_needed.clear()
                await self._is_needed.wait()
            self._had_frr_k8s = self._has_frr_k8s()
            try:
                await self._process.run()
            except OSError as error:
                text = f"the BFD process failed: {error}"
                if text != self._process_error:
                    get_logger().error("the BFD process failed", error=str(error))
                self._process_error = text
                self._reports = {}
                self._has_reported.set()
                self._update_faults()
                await asyncio.sleep(RESTART_S)

    async def shut_down(self) -> None:
        """Send AdminDown, so that routers do not count the speaker's shutdown as a failure.

        The wait for the BFD child process to send it has no timeout, so the caller must set one.
        Routers then get `ADMIN_DOWN_S` to confirm it.
        """
        self._sessions = {}
        self._paths = {}
        self._order()
        while any(report.status.state != "AdminDown" for report in self._reports.values()):
            await self._next_reports()
        with suppress(TimeoutError):
            async with asyncio.timeout(ADMIN_DOWN_S):
                while self._reports:
                    await self._next_reports()

    def status_of(self, router: Router) -> BfdStatus | None:
        """Return a router's BFD status, with counters up to a second old; None without BFD."""
        return self._status(self._paths[router]) if router in self._paths else None

    def has_lost_echo(self, router: Router, *, since: float) -> bool:
        """Return whether a router has reported lost BFD echo packets since the given time."""
        report = self._reports.get(self._paths[router]) if router in self._paths else None
        lost_at = report.peer_lost_echo_at if report else None
        return lost_at is not None and lost_at >= since

    def samples(self) -> dict[tuple[str, str], dict[str, int]]:
        """Return the values of the BFD metrics, by the labels `peer` and `vrf`."""
        found = {}
        for router, path in self._paths.items():
            status = self._status(path)
            counters = status.counters
            found[router.peer.interface or path.address, router.peer.vrf or "default"] = {
                **msgspec.structs.asdict(counters),
                "session_up": int(status.is_up),
                "zebra_notifications": counters.session_up_events + counters.session_down_events,
            }
        return found

    async def _next_reports(self) -> None:
        self._has_reported.clear()
        await self._has_reported.wait()

    def _order(self) -> None:
        def send() -> None:
            self._process.set_sessions(self._sessions)

        if self._reports:
            asyncio.get_running_loop().call_later(CEASE_S, send)
        else:
            send()

    def _status(self, path: BfdPath) -> BfdStatus:
        return self._reports[path].status if path in self._reports else BfdStatus()

    def _on_reports(self, reports: list[BfdReport]) -> None:
        had = self._had_frr_k8s
        self._had_frr_k8s = self._has_frr_k8s()
        if had and not self._had_frr_k8s:
            self.on_frr_removed()
        for report in reports:
            if report.status.is_up != self._status(report.path).is_up:
                _log_change(report)
        self._reports = {report.path: report for report in reports}
        down = (report.path for report in reports if not report.status.is_up)
        self._down_since = {path: self._down_since.get(path, self._now()) for path in down}
        self._process_error = ""
        for router, path in self._paths.items():
            if path in self._reports and _has_failed(self._reports[path], router):
                router.reset(Cease.BFD_DOWN)
        self._has_reported.set()
        self._update_faults()

    def _update_faults(self) -> None:
        found = (
            (router.peer.name, self._fault(path) or self._why_down(router, path))
            for router, path in self._paths.items()
        )
        faults = {name: fault for name, fault in found if fault}
        if faults != self.faults:
            self.faults = faults
            self._faults_changed()

    def _fault(self, path: BfdPath) -> str:
        if path not in self._sessions:
            return f"a node can have at most {MAX_BFD_SESSIONS} BFD sessions"
        return self._reports[path].fault if path in self._reports else self._process_error

    def _why_down(self, router: Router, path: BfdPath) -> str:
        """Return why BFD has stayed down during an established BGP session; else "".

        Routers discard unacceptable BFD packets silently (RFC 5880 section 6.8.6), so this may be
        the user's only hint at the cause.
        """
        if router.record.session is None or path not in self._down_since:
            return ""
        if self._now() - max(self._down_since[path], router.record.since) < SETTLE_S:
            return ""
        status = self._status(path)
        return "it stays down: " + (status.remark or f"the router reports {status.remote_state}")


def _path_of(router: Router) -> BfdPath:
    peer = router.peer
    return BfdPath(
        address=str(router.address),
        device=peer.interface or peer.vrf,
        source_address=str(peer.source_address or ""),
        is_multihop=peer.is_ebgp_multihop,
        is_internal=peer.is_internal,
        is_graceful_restart=peer.is_graceful_restart,
    )


def _has_failed(report: BfdReport, router: Router) -> bool:
    """Return whether BFD has worked and then failed during the current BGP session.

    Some routers silently stop BFD when a BGP session ends. The resulting BFD time-out must not
    reset the next BGP session.
    """
    record = router.record
    after = report.failed_after
    return record.session is not None and after is not None and after > record.since


def _log_change(report: BfdReport) -> None:
    status = report.status
    log = get_logger(peer=report.path.address)
    if status.is_up:
        log.info("BFD session up")
    elif "AdminDown" in (status.state, status.remote_state):
        log.info("BFD session shut down", state=status.state, remoteState=status.remote_state)
    else:
        cause = status.diagnostic.text
        remote = status.remote_diagnostic.text
        log.warning("BFD session down", diagnostic=cause, remoteDiagnostic=remote)
