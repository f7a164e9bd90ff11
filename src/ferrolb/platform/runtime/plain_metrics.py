"""Asks the program's own Pod whether metrics must be served by plain HTTP.

With a `metricsPort` of the user's choice, MetalLB's charts 0.15 and 0.16 give the speaker the same
flags and variables. Yet the first probes that port by plain HTTP, and the second expects HTTPS.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from typing import Final

from ferrolb.model import array_at, expects_plain_metrics
from ferrolb.platform.kube import PODS, ApiClient, ApiError, parse_object
from ferrolb.platform.telemetry import get_logger

_PATIENCE_S: Final = 10.0
"""How long to wait for the Pod. MetalLB's liveness probe ends a program after 30 s of silence."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PlainMetrics:
    """Plain HTTP in place of HTTPS, in case the program's Pod expects that."""

    host: str
    """The address to serve on then; empty: all."""
    namespace: str
    pod_name: str
    is_likely: bool
    """What to assume if the Pod cannot be read."""

    async def is_expected(self, client: ApiClient, port: int) -> bool:
        """Return whether the Pod expects plain HTTP on the metrics port."""
        try:
            async with asyncio.timeout(_PATIENCE_S):
                pod = parse_object(await client.get(PODS.path(self.namespace, self.pod_name)))
        except (ApiError, TimeoutError) as error:
            get_logger().warning(
                "own pod not read, so the flags decide how metrics are served",
                scheme="http" if self.is_likely else "https",
                error=str(error) or "no answer",
            )
            return self.is_likely
        containers = array_at(pod, "spec", "containers")
        return any(expects_plain_metrics(container, port) for container in containers)
