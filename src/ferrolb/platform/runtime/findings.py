"""Delays warnings about the configuration that the rest of a `kubectl apply` may resolve."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import ConfigError, ConfigRemark
from ferrolb.platform import clock

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ferrolb.model import ObjectRef

type Finding = ConfigError | ConfigRemark

BATCH_S: Final = 0.5
"""Seconds from a configuration change until it is checked for faults; changes come in bursts."""

LASTING_S: Final = 5.0
"""Seconds that a possibly transient configuration fault must last before it is reported.

An example is a reference to an object that the same `kubectl apply` has yet to create.
"""


async def report_lasting(
    changed: asyncio.Event,
    *,
    find: Callable[[], Sequence[Finding]],
    report: Callable[[Sequence[Finding]], None],
) -> None:
    """Look for configuration faults after each change; report lasting ones, until cancelled."""
    due: dict[tuple[ObjectRef, str], float] = {}
    while True:
        await asyncio.sleep(BATCH_S)
        changed.clear()
        found = find()
        now = clock.now()
        due = {_key(finding): due.get(_key(finding), now + _delay_s(finding)) for finding in found}
        report([finding for finding in found if due[_key(finding)] <= now])
        deadline = min((at for at in due.values() if at > now), default=None)
        with suppress(TimeoutError):
            async with asyncio.timeout_at(deadline):
                await changed.wait()


def _key(finding: Finding) -> tuple[ObjectRef, str]:
    return finding.object, finding.path


def _delay_s(finding: Finding) -> float:
    return 0.0 if isinstance(finding, ConfigError) and not finding.transient else LASTING_S
