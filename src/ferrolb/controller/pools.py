"""The pool reconciler: loads the pools, passes them to the allocator, and reports their errors."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ferrolb.controller.left_webhooks import left_webhook_remarks
from ferrolb.decisions.config import (
    COMMUNITY_KIND,
    LEGACY_POOL_KIND,
    POOL_KIND,
    PoolConfig,
    definitions_condition,
    field_condition,
    pool_condition,
    remark_condition,
)
from ferrolb.decisions.last_valid import Accepted, InForce
from ferrolb.model import Namespace
from ferrolb.platform import clock
from ferrolb.platform.kube import (
    CUSTOM_RESOURCE_DEFINITIONS,
    IP_ADDRESS_POOLS,
    ApiError,
    ForbiddenError,
    allocated_from,
    contents,
    parse_object,
)
from ferrolb.platform.runtime import ConfigurationLog
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ferrolb.controller.rule_reports import RuleReports
    from ferrolb.controller.signals import Signals
    from ferrolb.controller.watches import Watches
    from ferrolb.decisions.assign import Engine
    from ferrolb.decisions.config import ConfigError, ConfigRemark
    from ferrolb.model import PoolSet
    from ferrolb.platform.kube import ApiClient, OwnState, RequeueAfter
    from ferrolb.platform.runtime import ObjectEvents
    from ferrolb.platform.telemetry import ClientMetrics


_DEFINITION_PATH: Final = CUSTOM_RESOURCE_DEFINITIONS.path(name="ipaddresspools.metallb.io")


class PoolReport:
    """Reports the pools' errors in the ConfigurationState, and by events on the objects."""

    def __init__(
        self,
        state: OwnState,
        events: ObjectEvents,
        other_remarks: Callable[[], Sequence[ConfigRemark]],
        rules: RuleReports,
    ) -> None:
        """Create the reporter of the pools' errors.

        `other_remarks` returns further warnings, which are listed in the ConfigurationState but
        cause no event here.
        """
        self._other_remarks = other_remarks
        self._rules = rules
        self._state = state
        self._events = events

    async def tell(
        self,
        errors: Sequence[ConfigError],
        remarks: Sequence[ConfigRemark],
        missing: Sequence[str] = (),
        *,
        rechecks_rules: bool = True,
    ) -> RequeueAfter | None:
        """Publish pool errors and warnings as events and conditions; return any retry delay.

        Raises:
            ApiError: the API failed; retry.
        """
        remarks = (*remarks, *self._rules.remarks(rechecks=rechecks_rules))
        self._events.tell((*errors, *remarks))
        return await self._state.report(
            [
                pool_condition(errors),
                field_condition(errors),
                remark_condition((*remarks, *self._other_remarks())),
                definitions_condition(missing),
                *self._rules.conditions(),
            ]
        )


class PoolReconciler:
    """Parses pools, Communities and Namespaces, and passes the pools to the address allocator.

    An invalid object keeps its last valid version, and the others apply. Errors are reported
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
        self._config: PoolConfig | None = None
        self._versions = InForce(POOL_KIND, LEGACY_POOL_KIND, COMMUNITY_KIND)
        self._said = ConfigurationLog(get_logger(controller="PoolReconciler"), metrics)

    async def reconcile(self, *, reloads: bool) -> RequeueAfter | None:
        """Report the pools' errors, after loading them again. Raises only if the report fails."""
        config = self.load() if reloads or self._config is None else self._config
        return await self._report.tell(
            config.errors, config.remarks, self._watches.definitions.lines(), rechecks_rules=reloads
        )

    def load(self) -> PoolConfig:
        """Parse the cached pools, pass them to the allocator, and return the result."""
        self._metrics.updates.inc()
        objects = self._watches.configuration_objects()
        config = objects.load_pools(
            self._versions.prepare(objects.by_ref(), self._watches.saved_versions()).pools,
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
        self._versions.commit(Accepted(pools=config.accepted))
        concerned = self._engine.set_pools(config.pools, now=clock.now())
        self._signals.pools_touched(self._engine.pools_touched())
        self._signals.wake(sorted(concerned))
        self._in_force(config.pools)
        self._said.loaded(config.errors, config.remarks)
        self._config = config
        return config


async def check_pool_definition(client: ApiClient, watches: Watches) -> None:
    """Detect that the pools were lost because their CRD was deleted and installed again.

    That is assumed if no IPAddressPool exists, and a Service with an address from one is older than
    the CRD.
    """
    if watches.pools:
        return
    created = [
        obj.metadata.creationTimestamp or ""
        for obj in watches.services.values()
        if obj.ingress
        and (pool := allocated_from(obj))
        and (watches.namespace, pool) not in watches.legacy_pools
    ]
    if created and await _is_newer(client, min(created)) and not watches.pools.known():
        watches.definitions[IP_ADDRESS_POOLS].on_replaced()


async def _is_newer(client: ApiClient, timestamp: str) -> bool:
    try:
        metadata = parse_object(await client.get(_DEFINITION_PATH)).get("metadata")
    except ForbiddenError:
        return False
    except ApiError:
        return True  # a failed request must not cost every Service its address
    # the API writes all times in one format, in UTC
    return isinstance(metadata, dict) and str(metadata.get("creationTimestamp", "")) > timestamp
