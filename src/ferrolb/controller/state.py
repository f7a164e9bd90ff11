"""What the controller reports of the pools: whether they are valid, and why not."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.decisions.config import (
    definitions_condition,
    field_condition,
    pool_condition,
    remark_condition,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ferrolb.controller.rule_reports import RuleReports
    from ferrolb.decisions.config import ConfigError, ConfigRemark
    from ferrolb.platform.kube import OwnState, RequeueAfter
    from ferrolb.platform.runtime import ObjectEvents


class PoolReport:
    """Reports the pools' errors in the ConfigurationState, and by events on the objects."""

    def __init__(
        self,
        state: OwnState,
        events: ObjectEvents,
        other_remarks: Callable[[], Sequence[ConfigRemark]],
        rules: RuleReports,
    ) -> None:
        """`other_remarks` returns remarks whose events are sent elsewhere."""
        self._other_remarks = other_remarks
        self._rules = rules
        self._state = state
        self._events = events

    async def tell(
        self,
        errors: Sequence[ConfigError],
        remarks: Sequence[ConfigRemark],
        missing: Sequence[str] = (),
    ) -> RequeueAfter | None:
        """Report the current state; return when to retry, if that failed.

        Raises:
            ApiError: the API failed; retry.
        """
        remarks = (*remarks, *self._rules.remarks())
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
