"""The pool reconciler: loads the pools, passes them to the engine, and reports their errors."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ferrolb.controller.left_webhooks import left_webhook_remarks
from ferrolb.decisions.config import (
    AcceptedPools,
    PoolConfig,
)
from ferrolb.model import Namespace
from ferrolb.platform.kube import IP_ADDRESS_POOLS, contents
from ferrolb.platform.runtime import ConfigurationLog
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.controller.signals import Signals
    from ferrolb.controller.state import PoolReport
    from ferrolb.controller.watches import Watches
    from ferrolb.decisions.assign import Engine
    from ferrolb.model import PoolSet
    from ferrolb.platform.kube import RequeueAfter
    from ferrolb.platform.telemetry import ClientMetrics


class PoolReconciler:
    """Parses pools, communities and namespaces together, and hands the result to the engine.

    An invalid object keeps its last valid version, and the others apply (C-17). Errors are reported
    and not retried: the next change of any object loads the configuration again.
    """

    def __init__(
        self,
        *,
        watches: Watches,
        engine: Engine,
        report: PoolReport,
        metrics: ClientMetrics,
        signals: Signals,
        in_force: Callable[[PoolSet], None],
    ) -> None:
        self._watches = watches
        self._engine = engine
        self._report = report
        self._metrics = metrics
        self._signals = signals
        self._in_force = in_force
        self._accepted = AcceptedPools()
        self._said = ConfigurationLog(get_logger(controller="PoolReconciler"), metrics)

    async def reconcile(self, _key: str) -> RequeueAfter | None:
        """Load the pools and report their errors. Raises only if the report fails."""
        config = self.load()
        return await self._report.tell(
            config.errors, config.remarks, self._watches.definitions.lines()
        )

    def load(self) -> PoolConfig:
        """Parse the cached pools, pass them to the engine, and return the result."""
        self._metrics.updates.inc()
        config = self._watches.configuration_objects().load_pools(
            self._accepted,
            namespaces={
                Namespace(obj.metadata.name): obj.metadata.labels or {}
                for obj in self._watches.namespaces.values()
            },
            config_maps=contents(self._watches.former_configuration),
        )
        webhooks = left_webhook_remarks(
            contents(self._watches.left_webhooks),
            namespace=self._watches.namespace,
            services=self._watches.services,
        )
        config = replace(config, remarks=(*config.remarks, *webhooks))
        if self._watches.definitions.is_lost(IP_ADDRESS_POOLS):
            config = replace(config, pools=replace(config.pools, is_incomplete=True))
        self._accepted = config.accepted
        concerned = self._engine.set_pools(config.pools)
        self._signals.pools_touched(self._engine.pools_touched())
        self._signals.wake(sorted(concerned))
        self._in_force(config.pools)
        self._said.loaded(config.errors, config.remarks)
        return config
