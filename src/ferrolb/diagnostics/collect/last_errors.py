"""Finds the last error in a controller's or speaker's log, for faults that no object explains."""

from __future__ import annotations

import asyncio
from contextlib import aclosing, suppress
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.collect.pod_logs import log_lines
from ferrolb.diagnostics.snapshot import error_in
from ferrolb.platform.kube import ApiClient, ApiError

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.diagnostics.snapshot import ProgramPod

_PATIENCE_S: Final = 1.5
"""The time limit for reading all logs. The API server would wait 30 s for a dead node."""

_TAIL: Final = {"tailLines": "200"}

_RECENT: Final = {"sinceSeconds": "600"}
"""Query parameters for only the recent log of a running Pod: older errors are probably fixed."""


async def read_last_errors(client: ApiClient, pods: Iterable[ProgramPod]) -> dict[str, str]:
    """Return the last logged error by Pod name; unreadable logs are skipped."""
    found: dict[str, str] = {}

    async def read(pod: ProgramPod) -> None:
        params = _TAIL | (_RECENT if pod.is_running else {})
        if pod.problem == "CrashLoopBackOff":
            params["previous"] = "true"
        with suppress(ApiError):
            async with aclosing(log_lines(client, pod, params, silence_s=_PATIENCE_S)) as lines:
                async for line in lines:
                    if error := error_in(line, has_ended=not pod.is_running):
                        found[pod.name] = error

    with suppress(TimeoutError):
        async with asyncio.timeout(_PATIENCE_S):
            await asyncio.gather(*map(read, pods))
    return found
