"""With `--drop-dead-endpoints`, tells the controllers which Ready nodes do not answer."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.dead_nodes import SilenceReport
from ferrolb.platform.kube import (
    IMPATIENT,
    ApiError,
    ConfigError,
    ConfigurationState,
    StateIdentity,
    connect,
    half_to_full,
)
from ferrolb.platform.reconcile import Backoff
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from ferrolb.speaker.members.failover import Failover
    from ferrolb.speaker.members.membership import Members
    from ferrolb.speaker.shared import Shared

NODES_S: Final = 2.0
"""Seconds between two updates of the nodes to watch."""

_MANAGER: Final = "silenceReporter"
_RETRIES: Final = Backoff(base_s=0.05, cap_s=30.0)


class SilenceReporter:
    """Has all nodes pinged, and names the silent ones in this speaker's ConfigurationState."""

    def __init__(self, shared: Shared, members: Members, failover: Failover) -> None:
        self._options = shared.options
        self._is_ready = shared.watches.is_node_ready
        self._members = members
        self._failover = failover
        self._identity = StateIdentity.for_speaker(shared.options.namespace, node=shared.node)
        self._report = SilenceReport()
        self._has_changed = asyncio.Event()

    def follow_pings(self) -> None:
        """Have the report written if it has changed.

        A report changes Pods, so it waits for the long time unless the user has asked for more.
        """
        is_asked = bool(self._options.keeps_connections)
        report = self._failover.machine.nodes.silence_report(has_flows=not is_asked)
        if report != self._report:
            self._report = report
            self._has_changed.set()

    async def run(self) -> None:
        """Run until cancelled. The first report replaces that of the previous speaker."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._follow_nodes(), name="watched nodes")
            while True:
                self._has_changed.clear()
                writing = group.create_task(self._write(self._report), name="silence report")
                await self._has_changed.wait()
                writing.cancel()  # a node that is back must not name those that it has missed

    async def _follow_nodes(self) -> None:
        while True:
            # a node that was never in the gossip may be behind a firewall
            met = self._members.names.union(self._members.former)
            self._failover.machine.nodes.watch_also(frozenset(filter(self._is_ready, met)))
            self._failover.act()
            await asyncio.sleep(NODES_S)

    async def _write(self, report: SilenceReport) -> None:
        """Use a new connection for each try: the speaker's own may lead to the dead node."""
        failures = 0
        while True:
            try:
                async with connect(self._options.kubeconfig, IMPATIENT) as client:
                    state = ConfigurationState(client, self._identity)
                    return await state.set_condition(_MANAGER, report.as_condition())
            except (ApiError, ConfigError) as error:
                if report.named and not failures:
                    get_logger().warning("silent nodes are not reported yet", error=str(error))
            failures += 1
            await asyncio.sleep(_RETRIES.delay_s(failures, half_to_full))
